import { crc32 } from "node:zlib";
import { type NodeId, nodeId, type ReplicaSetId, replicaId, replicaSetId } from "../../../src/base/ids.ts";
import { KIB, timing } from "../../../src/base/limits.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import type { Configuration } from "../../../src/core/consensus/types.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import type { ReplicaManagerOptions } from "../../../src/core/replica/replica-manager-options.ts";
import type { Committed, Proposal, ReplicaEnvelope } from "../../../src/core/replica/replica-ports.ts";
import type { LogSettings } from "../../../src/core/storage/log.ts";
import { installedModules } from "../../../src/installed/state.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { MemoryMetrics } from "../../support/memory-metrics.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { wallTime } from "../../support/wall-time.ts";
import { MemoryLog } from "../storage/memory-log.ts";

type LogFactory = ReplicaManagerOptions["logs"];

export const SET = replicaSetId(1);
const LOG: LogSettings = { segmentBytes: 4 * KIB, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1_000 };

/** Brokers with the replicas of one replica set, on one fake clock and with links in memory. */
export class ReplicaCluster {
  readonly clock = new FakeClock();
  /** Shared by all brokers. */
  readonly metrics = new MemoryMetrics();
  /** The entries of the first release have the time 0. */
  datesEntries = true;
  readonly managers = new Map<NodeId, LocalReplicaManager>();
  readonly stores = new Map<NodeId, MemoryStore>();
  readonly #cut = new Set<NodeId>();
  #sentCount = 0;
  /** Whether a message is lost without a notice to its sender. */
  isLost: (from: NodeId, to: NodeId, envelope: ReplicaEnvelope) => boolean = () => false;
  readonly #initial: Configuration;

  readonly #logsOf: ((id: NodeId, shared: { clock: FakeClock; store: MemoryStore }) => LogFactory) | undefined;

  /** @param logsOf the logs of a broker, which survive its process; by default a log ends with the process */
  constructor(
    nodes: number,
    quorum: { w: number; r: number },
    logsOf?: (id: NodeId, shared: { clock: FakeClock; store: MemoryStore }) => LogFactory,
  ) {
    this.#logsOf = logsOf;
    const voters = Array.from({ length: nodes }, (_, at) => ({ replicaId: replicaId(at + 1), nodeId: nodeId(at + 1) }));
    this.#initial = { voters, learners: [], ...quorum };
  }

  async start(id: number): Promise<LocalReplica> {
    const self = nodeId(id);
    const store = this.stores.getOrInsertComputed(self, () => new MemoryStore());
    let seed = id;
    const below = (bound: number): number => {
      seed = (seed * 48_271) % 2_147_483_647;
      return seed % bound;
    };
    const manager: LocalReplicaManager = new LocalReplicaManager({
      self,
      store,
      logs: this.#logsOf?.(self, { clock: this.clock, store }) ?? {
        open: async (_record, settings, callbacks) =>
          new MemoryLog({
            clock: this.clock,
            time: wallTime({ wallMs: () => (this.datesEntries ? this.clock.wallMs() : 0) }),
            settings,
            callbacks,
          }),
        setAside: async () => "",
        delete: async () => undefined,
      },
      peers: {
        send: (to, envelope) => this.managers.get(self) === manager && this.#send(self, to, envelope),
        queuedBytes: (to) => (this.managers.has(to) ? 0 : Number.POSITIVE_INFINITY),
        takesRecords: () => true,
      },
      clock: this.clock,
      lane: new Scheduler(this.clock).replication,
      random: { below, uuid: () => "" },
      logger: silentLogger,
      metrics: this.metrics,
      tickMs: timing.tickMs,
      takesRecords: () => true,
      time: wallTime({ wallMs: () => (this.datesEntries ? this.clock.wallMs() : 0) }),
      core: { ...timing, inflightMessagesMax: 16, inflightBytesMax: 64 * KIB },
      machineFor: () => ({ machine: new PartitionState(installedModules), cutPolicy: "records" }),
      leadershipChanged: () => undefined,
    });
    this.managers.set(self, manager);
    for (const [other, otherManager] of this.managers) if (other !== self) otherManager.peerUp(self);
    return manager.start({ replicaSetId: SET, replicaId: replicaId(id), initial: this.#initial, logSettings: LOG });
  }

  /** Opens a further replica set on a running broker. */
  startSet(id: number, set: ReplicaSetId): Promise<LocalReplica> {
    const spec = { replicaSetId: set, replicaId: replicaId(id), initial: this.#initial, logSettings: LOG };
    return this.manager(id).start(spec);
  }

  manager(id: number): LocalReplicaManager {
    const manager = this.managers.get(nodeId(id));
    if (manager === undefined) throw new Error(`broker ${id} is not running`);
    return manager;
  }

  /** Ends the broker's process. Its links break at once. */
  kill(id: number): void {
    this.managers.delete(nodeId(id));
    for (const manager of this.managers.values()) manager.peerDown(nodeId(id));
  }

  /** Loses all messages from and to this broker. Its links stay up. */
  cut(id: number): void {
    this.#cut.add(nodeId(id));
  }

  heal(): void {
    this.#cut.clear();
  }

  replica(id: number, set = SET): LocalReplica {
    const replica = this.managers.get(nodeId(id))?.get(set);
    if (replica === undefined) throw new Error(`broker ${id} is not running`);
    return replica;
  }

  replicas(): LocalReplica[] {
    return [...this.managers.keys()].map((id) => this.replica(id));
  }

  /** Waits until no more messages are sent, without moving the clock. */
  async untilQuiet(): Promise<void> {
    for (let before = -1; before < this.#sentCount; await settle()) before = this.#sentCount;
  }

  /** Advances the clock until the condition holds. */
  async until(what: string, condition: () => boolean, msMax = 20_000): Promise<void> {
    for (let ms = 0; ms < msMax; ms += timing.tickMs) {
      await settle();
      if (condition()) return;
      this.clock.advance(timing.tickMs);
    }
    throw new Error(`after ${msMax} ms it is still not true that ${what}`);
  }

  async leader(): Promise<LocalReplica> {
    const serving = (): LocalReplica | undefined =>
      this.replicas().find((replica) => replica.serving && !this.#cut.has(nodeId(replica.replicaId)));
    await this.until("a leader serves", () => serving() !== undefined);
    const leader = serving();
    if (leader === undefined) throw new Error("no leader serves any more");
    return leader;
  }

  #send(from: NodeId, to: NodeId, envelope: ReplicaEnvelope): boolean {
    this.#sentCount += 1;
    if (this.#cut.has(from) || this.#cut.has(to) || this.isLost(from, to, envelope)) return true;
    this.clock.soon(() => this.managers.get(to)?.receive(from, envelope));
    return this.managers.has(to);
  }
}

/** A batch of `count` records whose body is not valid: brokers never decode it. */
export function batchOf(text: string, count = 1): Proposal {
  const body = Buffer.from(text);
  return {
    kind: EntryKind.records,
    body,
    batch: {
      recordCount: count,
      compression: 0,
      baseTimestampMs: 1,
      maxTimestampMs: 1,
      producerId: 0,
      producerEpoch: 0,
      baseSequence: 0,
      priority: 0,
      crc32: crc32(body),
      uncompressedBytes: body.length,
    },
  };
}

/** The outcome of a proposal, as a promise. */
export const proposeTo = (replica: Pick<LocalReplica, "propose">, proposal: Proposal): Promise<Committed> =>
  new Promise((resolve, reject) =>
    replica.propose(proposal, (outcome) => (outcome instanceof Error ? reject(outcome) : resolve(outcome))),
  );

/** The bodies of all batches below the high watermark, which readers may see. */
export async function visible(replica: LocalReplica): Promise<string[]> {
  const first = (replica.log.logStart.index + 1) as typeof replica.log.lastIndex;
  const frames = [];
  for (let next = first; next <= replica.appliedIndex;) {
    const read = await replica.log.read(next, replica.appliedIndex, 64 * KIB);
    frames.push(...read);
    next = (next + read.length) as typeof next;
  }
  return frames.filter((frame) => frame.kind === EntryKind.records).map((frame) => frame.body.toString());
}
