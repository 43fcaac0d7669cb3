/**
 * Brokers with the real control plane and fake replica sets. The replicas of a set share one log, and an entry commits
 * if W voters are up (in both sets of a joint configuration). Tests elect the leaders.
 */
import assert from "node:assert/strict";
import type { QuireError } from "../../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaId, type ReplicaSetId } from "../../../src/base/ids.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import { type Controller, createController } from "../../../src/core/cluster/controller/controller.ts";
import { type FoundingRecord, metadataInitial } from "../../../src/core/cluster/formation/cluster-membership.ts";
import { LocalView } from "../../../src/core/cluster/local-view.ts";
import { MetadataMachine } from "../../../src/core/cluster/metadata/metadata-machine.ts";
import { MoveJob } from "../../../src/core/cluster/moves/move-job.ts";
import { MoveReporter, type ReportMoves } from "../../../src/core/cluster/moves/move-report.ts";
import { OwnLeaderships } from "../../../src/core/cluster/own-leaderships.ts";
import { Reconciler } from "../../../src/core/cluster/reconciler.ts";
import type { BrokerInfo } from "../../../src/core/cluster/view.ts";
import type { Frame, Member, QuorumSet, ReplicaRecord } from "../../../src/core/replica/replica-ports.ts";
import { EntryKind } from "../../../src/core/replica/replica-ports.ts";
import { seededRandom, settings } from "./examples.ts";
import { FakeHost, FakeSet } from "./fake-replicas.ts";
import { ManualClock } from "./manual-clock.ts";

/** The disk of a broker, which outlives the process. */
export interface Disk {
  readonly incarnation: string;
  readonly replicas: Map<ReplicaSetId, ReplicaId>;
}

export class FakeCluster {
  /** The replica sets for which other brokers wait while a broker starts. */
  readonly awaited: ReplicaSetId[] = [];
  readonly clock = new ManualClock();
  readonly founding: FoundingRecord;
  readonly sets = new Map<ReplicaSetId, FakeSet>();
  readonly brokers = new Map<NodeId, FakeBroker>();

  /** The brokers whose disks have no room. */
  readonly full = new Set<NodeId>();
  /** The feature levels of brokers that do not support the newest one. */
  readonly featureLevels = new Map<NodeId, number>();

  constructor(founding: FoundingRecord) {
    this.founding = founding;
    this.sets.set(
      METADATA_REPLICA_SET,
      new FakeSet(METADATA_REPLICA_SET, { ...metadataInitial(founding), learners: [] }),
    );
  }

  #supportedBy(nodeId: NodeId): number {
    return this.featureLevels.get(nodeId) ?? NEWEST_FEATURE_LEVEL;
  }

  set(id: ReplicaSetId): FakeSet {
    const set = this.sets.get(id);
    assert.ok(set, `replica set ${id} exists`);
    return set;
  }

  /** Starts a broker process and connects it to the others. */
  async boot(
    info: BrokerInfo,
    metadataReplicaId: ReplicaId,
    disk: Disk = { incarnation: info.incarnation, replicas: new Map() },
  ): Promise<FakeBroker> {
    const broker = new FakeBroker(this, info, metadataReplicaId, disk);
    for (const other of this.brokers.values()) {
      other.view.onPeerUp(info.nodeId, info.incarnation, this.#supportedBy(info.nodeId));
      broker.view.onPeerUp(other.info.nodeId, other.info.incarnation, this.#supportedBy(other.info.nodeId));
      broker.view.onLeaderships(other.info.nodeId, other.leaderships.all(), true);
    }
    this.brokers.set(info.nodeId, broker);
    await broker.start();
    await this.clock.settle();
    return broker;
  }

  /** Ends a broker process and returns its disk. */
  async stop(nodeId: NodeId): Promise<Disk> {
    const broker = this.brokers.get(nodeId);
    assert.ok(broker);
    this.brokers.delete(nodeId);
    for (const set of this.sets.values()) if (set.leader?.nodeId === nodeId) set.leader = null;
    for (const other of this.brokers.values()) other.view.onPeerDown(nodeId);
    broker.moveJob.stop();
    await broker.reconciler.stop();
    return broker.disk;
  }

  async elect(id: ReplicaSetId, nodeId: NodeId): Promise<void> {
    const set = this.set(id);
    const member = set.configuration.voters.find((voter) => voter.nodeId === nodeId);
    assert.ok(member, `broker ${nodeId} votes in set ${id}`);
    set.leader = member;
    set.term += 1;
    this.append(set, EntryKind.noOp);
    for (const broker of this.brokers.values()) broker.leadershipChanged(id);
    await this.clock.settle();
  }

  /** Whether enough voters are running to commit an entry. */
  canCommit({ configuration }: FakeSet): boolean {
    const reached = ({ voters, w }: QuorumSet): boolean => voters.filter((voter) => this.runs(voter)).length >= w;
    return reached(configuration) && (configuration.incoming === undefined || reached(configuration.incoming));
  }

  runs(member: Member): boolean {
    return [...(this.brokers.get(member.nodeId)?.host.all() ?? [])].some(
      (replica) => replica.replicaId === member.replicaId,
    );
  }

  append(set: FakeSet, kind: Frame["kind"]): void {
    set.push(kind, Buffer.alloc(0));
    this.deliver(set);
  }

  deliver(set: FakeSet): void {
    for (const broker of this.brokers.values()) broker.host.get(set.id)?.catchUp();
  }
}

export class FakeBroker {
  readonly cluster: FakeCluster;
  readonly info: BrokerInfo;
  readonly disk: Disk;
  readonly machine: MetadataMachine;
  readonly view: LocalView;
  readonly host: FakeHost;
  readonly scheduler: Scheduler;
  readonly leaderships: OwnLeaderships;
  readonly reconciler: Reconciler;
  readonly controller: Controller;
  readonly moveReporter: MoveReporter;
  readonly moveJob: MoveJob;
  readonly replaced: QuireError[] = [];
  readonly metadataReplicaId: ReplicaId;

  constructor(cluster: FakeCluster, info: BrokerInfo, metadataReplicaId: ReplicaId, disk: Disk) {
    const { clock, founding } = cluster;
    this.cluster = cluster;
    this.info = info;
    this.disk = disk;
    this.metadataReplicaId = metadataReplicaId;
    const { nodeId: self, incarnation } = info;
    const machine = new MetadataMachine(founding);
    const host = new FakeHost(this);
    this.machine = machine;
    this.host = host;
    this.scheduler = new Scheduler(clock);
    this.view = new LocalView({ self, incarnation, machine, clock });
    this.leaderships = new OwnLeaderships(clock, (changes) => {
      for (const other of cluster.brokers.values()) if (other !== this) other.view.onLeaderships(self, changes, false);
    });
    this.reconciler = new Reconciler({
      self,
      incarnation,
      machine,
      host,
      stored: async () =>
        [...disk.replicas].map(([replicaSetId, replicaId]): ReplicaRecord => ({ replicaSetId, replicaId })),
      takeAwaited: () => cluster.awaited.shift(),
      logSettings: settings,
      clock,
      scheduler: this.scheduler,
      logger: silentLogger,
      onRemoved: (id) => this.leaderships.removed(id),
      onReplaced: (why) => this.replaced.push(why),
    });
    this.moveReporter = new MoveReporter(host, clock);
    const reportMoves: ReportMoves = async (from, ids) => cluster.brokers.get(from)?.moveReporter.report(ids) ?? [];
    const options = {
      view: this.view,
      machine,
      host,
      reportMoves,
      hasRoom: (id: NodeId) => !cluster.full.has(id),
      clock,
      scheduler: this.scheduler,
      logger: silentLogger,
    };
    this.controller = createController({ ...options, topicDefaults: settings, random: seededRandom(self) });
    this.moveJob = new MoveJob({ ...options, admin: this.controller });
  }

  async start(): Promise<void> {
    const initial = { ...metadataInitial(this.cluster.founding), learners: [] };
    const metadata = await this.host.start({
      replicaSetId: METADATA_REPLICA_SET,
      replicaId: this.metadataReplicaId,
      initial,
      logSettings: settings,
    });
    this.view.attachMetadata(metadata);
    await this.reconciler.start();
    this.leadershipChanged(METADATA_REPLICA_SET);
  }

  leadershipChanged(id: ReplicaSetId): void {
    const replica = this.host.get(id);
    if (replica === undefined) return;
    this.view.onOwnReplica(replica);
    this.leaderships.changed(replica);
    this.reconciler.leadershipChanged(replica);
  }
}

/** Three running founders, with broker 1 as the controller. */
export async function clusterOfThree(founding: FoundingRecord): Promise<FakeCluster> {
  const cluster = new FakeCluster(founding);
  for (const { replicaId, ...info } of founding.founders) await cluster.boot(info, replicaId);
  const [first] = founding.founders;
  assert.ok(first);
  await cluster.elect(METADATA_REPLICA_SET, first.nodeId);
  return cluster;
}
