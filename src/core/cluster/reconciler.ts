import { QuireError, toQuireError } from "../../base/errors.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaId, type ReplicaSetId } from "../../base/ids.ts";
import type { Clock, Logger } from "../../base/ports.ts";
import type { Scheduler } from "../../base/scheduler/scheduler.ts";
import { limitedSegmentAgeOf } from "../../base/topics/cleanup.ts";
import { isInternalTopic, staggeredShare } from "../../base/topics/coordinator-topic.ts";
import type {
  Configuration,
  LogSettings,
  Member,
  QuorumSet,
  Replica,
  ReplicaManager,
  ReplicaRecord,
} from "../replica/replica-ports.ts";
import { handOver } from "./controller/transfer-leader.ts";
import { LearnerCatchUp } from "./learner-catch-up.ts";
import { isLost } from "./lost-broker.ts";
import type { MetadataChange } from "./metadata/metadata-change.ts";
import type { MetadataMachine } from "./metadata/metadata-machine.ts";
import type { TargetConfiguration } from "./metadata/metadata-state.ts";
import { everyReplica } from "./metadata/partition-move.ts";
import { ownsTopic } from "./queue-info.ts";
import { planConfiguration, planExit, planReplica } from "./reconcile-plan.ts";
import { ReplicaRemovals } from "./replica-removals.ts";
import { WorkQueue } from "./work-queue.ts";

export interface ReconcilerOptions {
  readonly self: NodeId;
  readonly incarnation: string;
  readonly machine: MetadataMachine;
  readonly host: ReplicaManager;
  /** Returns all replicas on this broker's disk. */
  readonly stored: () => Promise<readonly ReplicaRecord[]>;
  /** Whether a replica must be neither started nor removed yet. */
  readonly isHeld?: (id: ReplicaSetId) => boolean;
  /** Returns a replica set for which other brokers wait, and each only once. `start` opens these first. */
  readonly takeAwaited?: () => ReplicaSetId | undefined;
  /**
   * The log settings for replicas whose topic is not in the local metadata yet. Such replicas sync every batch,
   * whatever `flush` says.
   */
  readonly logSettings: LogSettings;
  readonly clock: Clock;
  readonly scheduler: Pick<Scheduler, "replication" | "background">;
  readonly logger: Logger;
  /** Called when a replica has stopped for good. Its data is deleted later. */
  readonly onRemoved: (id: ReplicaSetId) => void;
  /** Called when the metadata shows that another disk has replaced this broker's disk. The process must then end. */
  readonly onReplaced: (why: QuireError) => void;
}

/** The maximum number of concurrent starts. They share their write to the database and its sync. */
const STARTS_MAX = 64;
const RECONFIGURATIONS_MAX = 24;
/**
 * `Reconciler.start` opens one in this many replicas concurrently, at least `RESUMES_MIN` and at most `STARTS_MAX`. A
 * few replicas may each have a large snapshot and log tail to read. Thousands are mostly small: they wait for several
 * turns of the event loop each, and concurrent ones share those turns.
 */
const REPLICAS_PER_RESUME = 64;
const RESUMES_MIN = 8;
const RETRY_MS_MIN = 50;
/** Half of the time limit of a round of `LearnerCatchUp`. */
const RETRY_MS_MAX = 1_000;
/**
 * A placeholder for the initial configuration of a replica on disk whose topic is not in the local metadata yet. Such a
 * replica reads its configuration from its snapshot and its log.
 */
const NOBODY: Configuration = { voters: [], learners: [], w: 1, r: 1 };
const withoutLearners = ({ voters, w, r }: QuorumSet): Configuration => ({ voters, learners: [], w, r });

/**
 * Starts, updates and removes the replicas of this broker according to the metadata. Also changes the configurations of
 * the replica sets that this broker leads. Examines all replica sets after a start or a restored snapshot, and
 * otherwise only those that have changed. Sets no timer when there is no work.
 *
 * Starts, configurations and removals have separate queues, because a client waits for a start, a configuration may
 * wait for a quorum, and nobody waits for a removal.
 */
export class Reconciler {
  readonly #options: ReconcilerOptions;
  /** Starts and halts replicas. The key of the metadata's own set stands for the wait until the metadata is fresh. */
  readonly #replicas: WorkQueue<ReplicaSetId>;
  readonly #configurations: WorkQueue<ReplicaSetId>;
  readonly #removals: ReplicaRemovals;
  /** See `recreate`. */
  readonly #discarded = new Set<ReplicaSetId>();
  /** The number of changes whose replica sets are not all queued yet. */
  #scans = 0;
  readonly #catchUp = new LearnerCatchUp();
  readonly #stored = new Map<ReplicaSetId, ReplicaId>();
  /** Whether `start` has filled `#stored`. It would overwrite the id of a replica that was started earlier. */
  #knowsDisk = false;
  /** The log settings with which each replica was started or last updated. */
  readonly #settings = new Map<ReplicaSetId, LogSettings>();
  /**
   * The last local replica of the metadata that has caught up. After a damaged replica was replaced, the new replica
   * has to catch up too.
   */
  #freshMetadata: Pick<Replica, "current"> | undefined;
  #unwatch: () => void = () => undefined;
  /** The last logged failure of each replica set. The next attempt does not log the same failure again. */
  readonly #failures = new Map<ReplicaSetId, string>();
  #replaced = false;
  readonly #stopping = Promise.withResolvers<void>();

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    const { clock, scheduler, host } = options;
    const pace = { clock, lane: scheduler.replication, retryMsMin: RETRY_MS_MIN, retryMsMax: RETRY_MS_MAX };
    this.#replicas = new WorkQueue({
      ...pace,
      concurrency: STARTS_MAX,
      run: (id) => this.#attempt(id, () => this.#reconcileReplica(id)),
    });
    this.#configurations = new WorkQueue({
      ...pace,
      concurrency: RECONFIGURATIONS_MAX,
      run: (id) => this.#attempt(id, () => this.#reconcileConfiguration(id)),
    });
    this.#removals = new ReplicaRemovals({
      clock,
      lane: scheduler.background("deletion"),
      remove: (id) => host.remove(id),
      removed: (id) => this.#removed(id),
      failed: (id, error) => this.#failed(id, error),
    });
  }

  /** An upper bound for the number of replica sets that still have to be reconciled. 0 if there are none. */
  get pending(): number {
    return this.#scans + this.#replicas.size + this.#configurations.size + this.#removals.size;
  }

  /**
   * Opens the replicas on disk of all partitions that were not deleted, and begins to follow changes to the metadata.
   * Does not wait for current metadata first, because elections need these replicas. Resolves when all of them that can
   * be opened are running. The replica of the metadata itself is started elsewhere.
   */
  async start(): Promise<void> {
    for (const { replicaSetId, replicaId } of await this.#options.stored()) {
      if (replicaSetId !== METADATA_REPLICA_SET) this.#stored.set(replicaSetId, replicaId);
    }
    this.#knowsDisk = true;
    this.#unwatch = this.#options.machine.watch((change) => this.#metadataChanged(change));
    this.#options.host.parked?.watch((id) => this.#settings.delete(id));
    const unparked = [...this.#stored.keys()].filter((id) => !this.#isParked(id));
    const resumes = Math.min(STARTS_MAX, Math.max(RESUMES_MIN, Math.ceil(unparked.length / REPLICAS_PER_RESUME)));
    const ids = this.#busyFirst(unparked);
    await Promise.all(Array.from({ length: resumes }, () => this.#resume(ids)));
    this.#metadataChanged({ all: true, brokers: true, replicaSets: [], topics: [], groups: [] });
  }

  /**
   * Queues the replica set for a check of its configuration if `replica` leads and is `serving`. Also remembers the
   * local replica of the cluster metadata once that replica has caught up. Must be called when the role, `serving` or
   * `current` of a replica has changed.
   */
  leadershipChanged(replica: Pick<Replica, "replicaSetId" | "role" | "serving" | "current">): void {
    if (replica.replicaSetId === METADATA_REPLICA_SET) this.#noteFreshness(replica);
    if (replica.role === "leader" && replica.serving) this.#configurations.add(replica.replicaSetId);
  }

  /** Leaves a replica alone while another part removes it, and creates it again afterwards if it is assigned. */
  async recreate(id: ReplicaSetId, removal: Promise<void>): Promise<void> {
    this.#discarded.add(id);
    await removal;
    this.#discarded.delete(id);
    this.#removed(id);
  }

  /** Opens a parked replica. After a failure, it is started again like any replica that does not run. */
  async unpark(id: ReplicaSetId): Promise<void> {
    const row = this.#options.host.parked?.get(id);
    if (row === undefined || this.#removals.has(id) || this.#discarded.has(id)) return;
    if (this.#options.isHeld?.(id) === true || this.#stored.get(id) !== row.replicaId) return;
    await this.#start(id, row.replicaId).catch((error: unknown) => this.#failed(id, error));
    // The metadata may have changed during the opening.
    this.#replicas.add(id);
  }

  async stop(): Promise<void> {
    this.#unwatch();
    this.#stopping.resolve();
    await Promise.all([this.#replicas.stop(), this.#configurations.stop(), this.#removals.stop()]);
  }

  /** Yields each id once. The leaders of busy partitions send messages as soon as they have a link to this broker. */
  *#busyFirst(ids: ReplicaSetId[]): Generator<ReplicaSetId> {
    const closed = new Set(ids);
    while (closed.size > 0) {
      const id = this.#options.takeAwaited?.() ?? ids.pop();
      if (id !== undefined && closed.delete(id)) yield id;
    }
  }

  async #resume(ids: Iterable<ReplicaSetId>): Promise<void> {
    for (const id of ids) {
      const replicaId = this.#stored.get(id);
      if (replicaId === undefined || this.#isObsolete(id)) continue;
      await this.#start(id, replicaId).catch((error: unknown) => this.#failed(id, error));
    }
  }

  #metadataChanged(change: MetadataChange): void {
    const { machine, self, incarnation, onReplaced } = this.#options;
    if (change.brokers && !this.#replaced && machine.state.sections.brokers.isRetired(incarnation)) {
      this.#replaced = true;
      onReplaced(
        new QuireError(
          "CLUSTER_MISMATCH",
          `another disk has replaced the disk of broker ${self}; ` +
            "empty this data folder before the broker starts with it again",
          {
            details: { nodeId: self, incarnation },
          },
        ),
      );
    }
    if (change.all) this.#scan(this.#all());
    else if (change.replicaSets.length > 0) this.#scan(change.replicaSets);
  }

  /** Queues those sets that concern this broker. Scans take turns, so a large topic does not delay the next one. */
  #scan(ids: Iterable<ReplicaSetId>): void {
    this.#scans += 1;
    const visit = (id: ReplicaSetId): void => {
      if (id === METADATA_REPLICA_SET) this.#configurations.add(id, ids);
      else if (this.#staysParked(id)) return;
      else if (this.#stored.has(id) || this.#assignedReplica(id) !== undefined) this.#replicas.add(id, ids);
    };
    void this.#options.scheduler.replication.each(ids, visit).then(() => {
      this.#scans -= 1;
    });
  }

  *#all(): Iterable<ReplicaSetId> {
    yield METADATA_REPLICA_SET;
    yield* this.#stored.keys();
    for (const topic of this.#options.machine.state.sections.topics.all.values())
      for (const partition of topic.assignments) yield partition.replicaSetId;
  }

  async #attempt(id: ReplicaSetId, step: () => Promise<"done" | "again">): Promise<"done" | "again"> {
    if (this.#replaced) return "done";
    try {
      const outcome = await step();
      if (outcome === "done" && !this.#removals.has(id)) this.#failures.delete(id);
      return outcome;
    } catch (error) {
      // A halt fails the change of a configuration.
      if (!this.#removals.has(id)) this.#failed(id, error);
      return "again";
    }
  }

  async #reconcileReplica(id: ReplicaSetId): Promise<"done" | "again"> {
    if (id === METADATA_REPLICA_SET) return this.#isFresh() ? "done" : "again";
    if (this.#removals.has(id) || this.#discarded.has(id)) return "done";
    const { host, onRemoved, isHeld } = this.#options;
    if (isHeld?.(id) === true) return "again";
    const assigned = this.#assignedReplica(id);
    const running = host.get(id) !== undefined;
    const action = planReplica({
      assigned,
      stored: this.#stored.get(id),
      running: running || this.#isParked(id),
      deleted: this.#isObsolete(id),
      fresh: this.#isFresh(),
    });
    if (action === "wait") {
      this.#replicas.add(METADATA_REPLICA_SET);
    } else if (action === "remove") {
      host.halt(id);
      onRemoved(id);
      this.#catchUp.forget(id);
      this.#removals.add(id);
    } else if (action === "start" && assigned !== undefined) {
      if (this.#options.machine.state.sections.store.seeds.get(id) === null) return "again";
      await this.#start(id, assigned);
    } else if (running) {
      this.#updateSettings(id);
    }
    if (host.get(id)?.role === "leader") this.#configurations.add(id);
    return "done";
  }

  #staysParked(id: ReplicaSetId): boolean {
    const row = this.#options.host.parked?.get(id);
    return row !== undefined && row.replicaId === this.#assignedReplica(id) && !this.#isObsolete(id);
  }

  #isParked(id: ReplicaSetId): boolean {
    return this.#options.host.parked?.get(id) !== undefined;
  }

  #removed(id: ReplicaSetId): void {
    this.#stored.delete(id);
    this.#settings.delete(id);
    this.#failures.delete(id);
    // A replica that was being opened during the halt may have led meanwhile.
    this.#options.onRemoved(id);
    // The partition may have moved away and back.
    if (this.#assignedReplica(id) !== undefined) this.#replicas.add(id);
  }

  /**
   * Returns the replica that the metadata assigns to this broker. Returns undefined while the metadata lacks this
   * disk's incarnation, because the assigned replicas are then those of the former disk.
   */
  #assignedReplica(id: ReplicaSetId): ReplicaId | undefined {
    const { machine, self, incarnation } = this.#options;
    if (machine.state.sections.brokers.all.get(self)?.incarnation !== incarnation) return undefined;
    const partition = machine.state.sections.topics.partitionOf(id)?.partition;
    return partition && everyReplica(partition).find((replica) => replica.nodeId === self)?.replicaId;
  }

  /** Whether the metadata proves that this broker's replica is not needed any more. */
  #isObsolete(id: ReplicaSetId): boolean {
    const { state } = this.#options.machine;
    const stored = this.#stored.get(id);
    return state.isDeleted(id) || (stored !== undefined && state.isMovedAway(id, stored));
  }

  #isFresh(): boolean {
    const metadata = this.#options.host.get(METADATA_REPLICA_SET);
    if (metadata === undefined) return false;
    this.#noteFreshness(metadata);
    return metadata === this.#freshMetadata;
  }

  /**
   * When the metadata has caught up, blank replicas may be created, and the logs of stored ones may use the `flush` of
   * their topics.
   */
  #noteFreshness(metadata: Pick<Replica, "current">): void {
    if (!metadata.current || metadata === this.#freshMetadata) return;
    this.#freshMetadata = metadata;
    if (this.#knowsDisk) this.#scan(this.#all());
  }

  async #start(id: ReplicaSetId, replicaId: ReplicaId): Promise<void> {
    const found = this.#options.machine.state.sections.topics.partitionOf(id);
    const logSettings = this.#settingsOf(id) ?? { ...this.#options.logSettings, flush: "batch" };
    const initial: Configuration = found === undefined ? NOBODY : withoutLearners(found.partition.initial);
    // `#stored` is updated before the start, because even a failed start may have written data that must be removed
    // later.
    this.#stored.set(id, replicaId);
    const seed = this.#options.machine.state.sections.store.seeds.get(id);
    await this.#options.host.start({ replicaSetId: id, replicaId, initial, logSettings, ...(seed && { seed }) });
    this.#settings.set(id, logSettings);
  }

  #updateSettings(id: ReplicaSetId): void {
    const settings = this.#settingsOf(id);
    const present = this.#settings.get(id);
    if (settings === undefined || (present !== undefined && sameSettings(settings, present))) return;
    this.#options.host.update(id, settings);
    this.#settings.set(id, settings);
  }

  #settingsOf(id: ReplicaSetId): LogSettings | undefined {
    const { topics, queues } = this.#options.machine.state.sections;
    const topic = topics.partitionOf(id)?.topic;
    if (topic === undefined) return undefined;
    const { flush, flushIntervalMs } = topic.settings;
    const share = isInternalTopic(topic.name) ? staggeredShare(id, this.#options.self) : 1;
    const segmentBytes = Math.ceil(topic.settings.segmentBytes * share);
    // An AMQP stream keeps its newest segment whatever its age, as in RabbitMQ.
    const isLimited = !queues.groupsOf(topic.name).some(ownsTopic);
    const segmentAgeMs = isLimited ? limitedSegmentAgeOf(topic.settings) : topic.settings.segmentAgeMs;
    // Old metadata may still say `interval` for a topic that now promises a sync before each acknowledgement.
    return { segmentBytes, segmentAgeMs, flush: this.#isFresh() ? flush : "batch", flushIntervalMs };
  }

  async #reconcileConfiguration(id: ReplicaSetId): Promise<"done" | "again"> {
    // Watchers are called while an entry is applied, and `appliedIndex` includes it only afterwards.
    await Promise.resolve();
    const { host, machine, clock, logger } = this.#options;
    const replica = host.get(id);
    const target = machine.state.targetOf(id);
    if (replica === undefined || target === undefined || replica.role !== "leader" || !replica.serving) {
      this.#catchUp.forget(id);
      return "done";
    }
    // The present configuration may be based on newer metadata than this broker has applied. In that case, a change now
    // could restore an older configuration.
    const basis = host.get(METADATA_REPLICA_SET)?.appliedIndex ?? 0;
    if ((replica.configuration.basis ?? 0) > basis) return "again";
    const isCaughtUp = (learner: ReplicaId): boolean => this.#catchUp.isCaughtUp(replica, learner, clock.monotonicMs());
    const hasNoDisk = (nodeId: NodeId): boolean => isLost(machine.state.sections.brokers.all.get(nodeId));
    const plan = planExit(
      planConfiguration(replica.configuration, target, isCaughtUp, hasNoDisk),
      replica.configuration,
      replica.replicaId,
    );
    if (plan.kind === "wait") return "again";
    this.#catchUp.forget(id);
    if (plan.kind === "done") return "done";
    if (plan.kind === "hand-over") return await this.#handOver(replica, plan.candidates);
    const change = { replicaSetId: id, from: describe(replica.configuration), to: describe(plan.target) };
    logger.info(change, "changing the members of a replica set");
    // `stop` does not wait for the change, because a change without a quorum may take a long time to fail. The next
    // leader completes or repeats the change.
    const changed = replica.reconfigure({ ...plan.target, basis }).then(() => true);
    if (await Promise.race([changed, this.#stopping.promise]))
      logger.info(change, "changed the members of a replica set");
    this.#configurations.add(id);
    return "done";
  }

  /** Transfers the leadership to the first of the candidates that can take it. */
  async #handOver(leader: Replica, candidates: readonly Member[]): Promise<"done" | "again"> {
    for (const { nodeId } of candidates) {
      const moved = handOver(leader, nodeId, `replica set ${leader.replicaSetId}`).then(
        () => true,
        () => false,
      );
      if ((await Promise.race([moved, this.#stopping.promise])) !== false) return "done";
    }
    return "again";
  }

  #failed(id: ReplicaSetId, error: unknown): void {
    const { reason, message } = toQuireError(error);
    if (this.#failures.get(id) === message) return;
    this.#failures.set(id, message);
    this.#options.logger.warn(
      { replicaSetId: id, reason, why: message },
      "could not reconcile a replica set yet; trying again",
    );
  }
}

const sameSettings = (a: LogSettings, b: LogSettings): boolean =>
  a.segmentBytes === b.segmentBytes &&
  a.segmentAgeMs === b.segmentAgeMs &&
  a.flush === b.flush &&
  a.flushIntervalMs === b.flushIntervalMs;

const describe = ({ voters, learners, w, r }: TargetConfiguration): string => {
  const names = (members: typeof voters): string =>
    members.map(({ replicaId, nodeId }) => `${replicaId}@${nodeId}`).join(" ");
  return `voters ${names(voters)}, learners ${names(learners) || "none"}, W=${w} R=${r}`;
};
