import { type NodeId, nodeId, replicaId, replicaSetId } from "../../../src/base/ids.ts";
import { KIB, timing } from "../../../src/base/limits.ts";
import { noOpMetrics, silentLogger } from "../../../src/base/ports.ts";
import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import type { Configuration } from "../../../src/core/consensus/types.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import type { ReplicaEnvelope } from "../../../src/core/replica/replica-ports.ts";
import type { CutPolicy } from "../../../src/core/replica/snapshot-plan.ts";
import type { LogSettings } from "../../../src/core/storage/log.ts";
import { SegmentedLogs } from "../../../src/core/storage/segmented-logs.ts";
import type { Below } from "../../../src/testing/disk/inode.ts";
import { ClusterChecker } from "../../simulation/checkers/cluster-checker.ts";
import { finalReplica } from "../../simulation/checkers/final-replica.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { FaultyFiles } from "../../support/faulty-files.ts";
import { FaultyStore } from "../../support/faulty-store.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { wallTime } from "../../support/wall-time.ts";
import type { SeededRandom } from "../consensus/seeded-random.ts";
import { Witness } from "./witness.ts";

export const SET = replicaSetId(1);

/** The parts of a broker that end with its process. */
interface Process {
  readonly manager: LocalReplicaManager;
  readonly clock: FakeClock;
  readonly store: FaultyStore;
}

/** A broker. Its disk survives its processes. */
export interface Broker {
  readonly id: NodeId;
  files: FaultyFiles;
  disk: MemoryStore;
  process: Process | undefined;
  /** Its process is stopping. */
  isStopping: boolean;
  powerCuts: number;
}

/** The folder of the broker's log. */
export const folderOf = ({ id }: Broker): string => `/data/logs/${SET}-${id}/`;

interface Flying {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly envelope: ReplicaEnvelope;
}

export interface FaultyClusterOptions {
  readonly random: SeededRandom;
  readonly nodes: number;
  /** The first configuration. Its voters are the first of the brokers. */
  readonly initial: Configuration;
  readonly cutPolicy: CutPolicy;
  readonly cacheBytes: number;
  readonly logSettings: LogSettings;
  /** A process has one state machine for all replicas that it opens, as for the cluster metadata. */
  readonly isMachineShared?: boolean;
}

const CORE = {
  heartbeatTicks: 2,
  electionTicks: 12,
  suspicionTicks: 3,
  quiesceTicks: 20,
  quiesceTicksMin: 1,
  inflightMessagesMax: 3,
  inflightBytesMax: 4 * KIB,
};
/** Messages in flight. Beyond this number the oldest is lost. */
const FLYING_MAX = 400;

/**
 * Replica managers with real segmented logs, on disks that lose unsynced data. The test controls the messages between
 * them.
 */
export class FaultyCluster {
  readonly brokers: readonly Broker[];
  readonly witness = new Witness();
  /** Checks the invariants of the replica set. */
  readonly checker: ClusterChecker;
  readonly flying: Flying[] = [];
  /** Pairs `from>to` of brokers whose messages are lost. */
  readonly blocked = new Set<string>();
  readonly #options: FaultyClusterOptions;

  constructor(options: FaultyClusterOptions) {
    this.#options = options;
    const replicaSet = { name: () => "the replica set", cutPolicy: options.cutPolicy, isSyncDeferred: false };
    this.checker = new ClusterChecker({
      now: () => 0,
      replicaSet: () => replicaSet,
      syncedBy: "log",
      observesHardStates: true,
    });
    this.brokers = Array.from({ length: options.nodes }, (_, at) => ({
      id: nodeId(at + 1),
      files: new FaultyFiles(),
      disk: this.#disk(nodeId(at + 1)),
      process: undefined,
      isStopping: false,
      powerCuts: 0,
    }));
  }

  /** A disk that reports its hard states and snapshots to the checker. */
  #disk(id: NodeId): MemoryStore {
    const disk = new MemoryStore();
    const { saveHardState, saveSnapshot } = disk;
    disk.saveHardState = (set, hardState) => {
      this.checker.hardStateSaved(id, set, hardState);
      return saveHardState.call(disk, set, hardState);
    };
    disk.saveSnapshot = async (set, snapshot, keep) => {
      await saveSnapshot.call(disk, set, snapshot, keep);
      const kept = await disk.snapshots(set);
      this.checker.snapshotsSaved(
        id,
        set,
        kept.map(({ index }) => index),
      );
    };
    return disk;
  }

  /**
   * Starts the broker's process and its replica. Resolves when the replica runs; never, if the process crashes before.
   */
  async start(broker: Broker): Promise<void> {
    const { cacheBytes, initial, logSettings, random } = this.#options;
    const clock = new FakeClock();
    // With a slow disk, many other events happen during each write.
    const turnsMax = random.oneIn(3) ? 60 : 4;
    const store = new FaultyStore(broker.disk, () => random.below(turnsMax));
    broker.files.bootId = `boot ${broker.powerCuts}`;
    const logs = new SegmentedLogs({
      files: broker.files,
      clock,
      time: wallTime(clock),
      metrics: noOpMetrics,
      folder: "/data/logs",
      store,
      cacheBytes,
    });
    const process = { manager: this.#manager(broker, { clock, store, logs }), clock, store };
    broker.process = process;
    for (const other of this.running()) {
      if (other === broker) continue;
      other.process?.manager.peerUp(broker.id);
      process.manager.peerUp(other.id);
    }
    const member = initial.voters.some((voter) => voter.nodeId === broker.id);
    const blank: Configuration = { voters: [], learners: [], w: 1, r: 1 };
    const spec = { replicaSetId: SET, replicaId: replicaId(broker.id), initial: member ? initial : blank, logSettings };
    await process.manager.start(spec);
  }

  #manager(
    broker: Broker,
    { clock, store, logs }: { clock: FakeClock; store: FaultyStore; logs: SegmentedLogs },
  ): LocalReplicaManager {
    const { random, cutPolicy, isMachineShared } = this.#options;
    const shared = isMachineShared ? this.witness.machine() : undefined;
    const below = (bound: number): number => random.below(bound);
    const manager: LocalReplicaManager = new LocalReplicaManager({
      self: broker.id,
      store,
      logs,
      peers: {
        send: (to, envelope) => {
          if (broker.process?.manager !== manager) return false;
          this.checker.sent(broker.id, envelope);
          return this.#send({ from: broker.id, to, envelope });
        },
        queuedBytes: () => 0,
        takesRecords: () => true,
      },
      clock,
      lane: new Scheduler(clock).replication,
      random: { below, uuid: () => "" },
      logger: silentLogger,
      metrics: noOpMetrics,
      tickMs: timing.tickMs,
      takesRecords: () => true,
      time: wallTime(clock),
      core: CORE,
      machineFor: () => ({ machine: shared ?? this.witness.machine(), cutPolicy }),
      leadershipChanged: () => undefined,
    });
    return manager;
  }

  /**
   * Ends the process without warning. With a power loss, unsynced data is lost too: a random part, unless `keeps`
   * chooses it.
   */
  async crash(broker: Broker, { power, keeps }: { power: boolean; keeps?: Below }): Promise<void> {
    const { process, files } = broker;
    if (process === undefined) return;
    const below = (bound: number): number => this.#options.random.below(bound);
    const replica = process.manager.get(SET);
    if (replica !== undefined) this.witness.died(replica);
    this.checker.stopped(broker.id);
    broker.process = undefined;
    broker.isStopping = false;
    files.diesAfter = -1;
    await process.store.die(below);
    if (power) broker.powerCuts += 1;
    broker.files = power ? files.crash(keeps ?? below) : files.restart();
    for (const other of this.running()) other.process?.manager.peerDown(broker.id);
  }

  /** Stops the process. */
  async stop(broker: Broker): Promise<void> {
    const { process } = broker;
    if (process === undefined) return;
    broker.isStopping = true;
    await process.manager.stop();
    await process.store.close();
    if (broker.process !== process) return;
    this.checker.stopped(broker.id);
    broker.process = undefined;
    broker.isStopping = false;
    broker.files = broker.files.restart();
    for (const other of this.running()) other.process?.manager.peerDown(broker.id);
  }

  running(): Broker[] {
    return this.brokers.filter((broker) => broker.process !== undefined);
  }

  replicas(): LocalReplica[] {
    return this.running().flatMap((broker) => broker.process?.manager.get(SET) ?? []);
  }

  leaders(): LocalReplica[] {
    return this.replicas().filter((replica) => replica.role === "leader" && replica.failure === undefined);
  }

  /** Advances the broker's clock by one tick. */
  tick({ process }: Broker): void {
    process?.clock.advance(timing.tickMs);
  }

  deliver(at: number, { keep = false } = {}): void {
    const [message] = keep ? this.flying.slice(at, at + 1) : this.flying.splice(at, 1);
    if (message === undefined || this.blocked.has(`${message.from}>${message.to}`)) return;
    const to = this.brokers.find((broker) => broker.id === message.to);
    if (to === undefined) return;
    // The checker must see a new replica before its first event.
    this.#lookAt(to);
    to.process?.manager.receive(message.from, message.envelope);
  }

  look(): void {
    for (const broker of this.running()) this.#lookAt(broker);
    this.#throwViolation();
  }

  /** Checks at the end that all replicas are byte-identical. */
  async concludes(): Promise<void> {
    const replicas = await Promise.all(this.replicas().map(finalReplica));
    this.checker.checkers.get(SET)?.checkFinalState(replicas, []);
    this.#throwViolation();
  }

  #throwViolation(): void {
    const { violation } = this.checker;
    if (violation !== undefined) throw new Error(violation.report());
  }

  #lookAt(broker: Broker): void {
    const replica = broker.process?.manager.get(SET);
    if (replica !== undefined) this.checker.observe(broker.id, replica);
  }

  #send(message: Flying): boolean {
    if (this.flying.length >= FLYING_MAX) this.flying.shift();
    this.flying.push(message);
    return true;
  }
}

export const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
