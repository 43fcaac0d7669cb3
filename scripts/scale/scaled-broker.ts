/**
 * The controller of a large cluster, with the real control plane. Its replicas have no logs, a command commits at once,
 * and the other brokers exist only as their registrations, links and announcements.
 */
import { NEWEST_FEATURE_LEVEL } from "../../src/base/feature-level.ts";
import { logIndex, METADATA_REPLICA_SET, type NodeId, nodeId, type ReplicaSetId, term } from "../../src/base/ids.ts";
import { silentLogger } from "../../src/base/ports.ts";
import { Scheduler } from "../../src/base/scheduler/scheduler.ts";
import { systemClock as clock, systemRandom as random } from "../../src/base/system-ports.ts";
import { createController } from "../../src/core/cluster/controller/controller.ts";
import { makeFoundingRecord } from "../../src/core/cluster/formation/cluster-membership.ts";
import { LocalView } from "../../src/core/cluster/local-view.ts";
import { Reconciler } from "../../src/core/cluster/reconciler.ts";
import type { BrokerInfo, Leadership, TopicSettings } from "../../src/core/cluster/view.ts";
import type { Frame, Replica, ReplicaManager } from "../../src/core/replica/replica-ports.ts";
import { createMetadata } from "../../src/node/state-machines.ts";

export const SETTINGS: TopicSettings = {
  retentionMs: 604_800_000,
  retentionBytes: 0,
  segmentBytes: 2 ** 27,
  segmentAgeMs: 86_400_000,
  flush: "batch",
  flushIntervalMs: 1_000,
  batchBytesMax: 2 ** 21,
};

const infoOf = (id: number): BrokerInfo => ({
  nodeId: nodeId(id),
  incarnation: `disk-${id}`,
  address: `broker-${id}:9701`,
  peerAddress: `broker-${id}:9801`,
  rack: `rack-${id % 3}`,
});

export class ScaledBroker {
  readonly scheduler = new Scheduler(clock);
  readonly machine = createMetadata(
    makeFoundingRecord("scale", "", [1, 2, 3].map(infoOf), NEWEST_FEATURE_LEVEL),
    this.scheduler,
  );
  readonly view = new LocalView({
    self: nodeId(1),
    incarnation: "disk-1",
    machine: this.machine,
    clock,
    lane: this.scheduler.replication,
  });
  readonly replicas = new Map<ReplicaSetId, Replica>([[METADATA_REPLICA_SET, this.#metadataReplica()]]);
  readonly #host: ReplicaManager = {
    get: (id) => this.replicas.get(id),
    all: () => this.replicas.values(),
    start: async ({ replicaSetId, replicaId }) => {
      const replica = { replicaSetId, replicaId, role: "follower", serving: false } as Replica;
      this.replicas.set(replicaSetId, replica);
      return replica;
    },
    update() {},
    halt: (id) => void this.replicas.delete(id),
    async remove() {},
  };
  readonly #parts = { machine: this.machine, host: this.#host, scheduler: this.scheduler, clock, logger: silentLogger };
  readonly reconciler = new Reconciler({
    ...this.#parts,
    self: this.view.self,
    incarnation: "disk-1",
    stored: async () => [],
    logSettings: SETTINGS,
    onRemoved() {},
    onReplaced() {},
  });
  readonly controller = createController({
    ...this.#parts,
    view: this.view,
    topicDefaults: SETTINGS,
    reportMoves: async () => [],
    hasRoom: () => true,
    random,
  });
  #lastIndex = 0;

  async start(brokers: number): Promise<void> {
    await this.reconciler.start();
    for (let id = 2; id <= brokers; id++) this.connect(nodeId(id));
    for (let id = 4; id <= brokers; id++) await this.controller.registerBroker(infoOf(id), NEWEST_FEATURE_LEVEL);
  }

  connect(id: NodeId): void {
    this.view.onPeerUp(id, `disk-${id}`, NEWEST_FEATURE_LEVEL);
  }

  /** Announces that a broker leads replica sets. */
  elect(leader: NodeId, ids: readonly ReplicaSetId[], inTerm: number, isComplete = false): void {
    const list = ids.map((replicaSetId): Leadership => ({ replicaSetId, term: term(inTerm), leads: true }));
    if (leader !== this.view.self) return this.view.onLeaderships(leader, list, isComplete);
    for (const line of list)
      this.view.onOwnReplica({ ...line, role: "leader", serving: true, leader: null, failure: undefined });
  }

  /** It has no members, so the reconciler leaves its configuration alone. */
  #metadataReplica(): Replica {
    const propose: Replica["propose"] = ({ kind, body }, done, options) => {
      const at = { index: logIndex(++this.#lastIndex), term: term(1) } as never;
      options?.placed?.(at);
      this.machine.apply({ index: this.#lastIndex, version: 2, acceptedTimeMs: clock.wallMs(), kind, body } as Frame);
      done(at);
    };
    const configuration = { voters: [], learners: [], w: 1, r: 1 };
    const replica = { role: "leader", serving: true, current: true, configuration, propose };
    return { ...replica, async readIndex() {}, reconfigure: () => new Promise(() => {}) } as unknown as Replica;
  }
}
