import { QuireError } from "../../../base/errors.ts";
import { METADATA_REPLICA_SET, type NodeId, type Offset, offset, type ReplicaSetId } from "../../../base/ids.ts";
import { MIB } from "../../../base/limits.ts";
import { periodically } from "../../../base/periodically.ts";
import type { Timer } from "../../../base/ports.ts";
import { hasTenantLimits, isLimited } from "../../../base/queues/queue-settings.ts";
import { describeQueue, describeQueueGroup, type ServedQueue } from "../../../base/queues/served-queue.ts";
import { metadataNotRead } from "../../../base/refusals.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import type { Sliced } from "../../../base/scheduler/sliced.ts";
import { isCompanionGroup } from "../../../base/topics/companion-topic.ts";
import { ownsTopic, type QueueGroupInfo, type QueuesView } from "../../cluster/queue-info.ts";
import type { TopicPartition, ViewChange } from "../../cluster/view.ts";
import type { Leadership, ParkedRows, Replica } from "../../replica/replica-ports.ts";
import type { SegmentInfo } from "../../storage/log.ts";
import type { ProduceRequest } from "../data-plane-port.ts";
import { confirm } from "../partition/confirm-read.ts";
import type { Deadlines } from "../partition/deadlines.ts";
import { PartitionState } from "../partition/partition-state.ts";
import type { TrafficCounters } from "../partition/partition-traffic.ts";
import type { ServedPartitions } from "../partition/served-partitions.ts";
import { Allocators } from "./allocators.ts";
import type { Dispatcher } from "./dispatch/dispatcher.ts";
import { answerFlows } from "./flows/flow-requests.ts";
import type { FlowAnswer, FlowKind, FlowRequest } from "./flows/flows-port.ts";
import { BatchCache } from "./leader/batch-cache.ts";
import { carryForCompaction, carryForward } from "./leader/carry-forward.ts";
import type { JobIntake } from "./leader/job-intake.ts";
import { QueuePartition, type QueuePartitionOwner } from "./leader/queue-partition.ts";
import { LocalQueue } from "./local-queue.ts";
import { ParkedQueues } from "./parked-queues.ts";
import { policyMissing, type QueuePolicies, type QueuePolicy, unservedPolicyOf } from "./queue-policy.ts";
import { type QueueOptions, type QueueServices, queueTime } from "./queue-services.ts";
import { queuesModule } from "./queues-module.ts";
import type { HeldSchedule, Reservation } from "./queues-port.ts";
import { Pollers } from "./receipts/pollers.ts";

export interface LocalQueuesOptions
  extends QueueOptions,
    Pick<QueueServices, "checkRoom" | "checkFence" | "proposeWaiting"> {
  readonly queuePolicies: QueuePolicies;
  readonly replicaOf: (id: ReplicaSetId) => Replica | undefined;
  readonly parked?: ParkedRows;
  readonly partitions: ServedPartitions;
  readonly chunks: QueueServices["chunks"];
  readonly deadlines: Deadlines;
  readonly traffic: TrafficCounters;
}

const FLOWS_CONFIRM_MS = 2_000;
const CACHE_BYTES = 32 * MIB;
const EXCERPT_CACHE_BYTES = 16 * MIB;
const TICK_MS = 1_000;

/** The queue groups and schedules of the partitions that this broker leads. Other partitions cost nothing here. */
export class LocalQueues implements QueuePartitionOwner {
  readonly pollers: Pollers;
  /** Called in each round in which the group of a companion topic has due or leased jobs. */
  onCompanionJobs: (dispatcher: Dispatcher) => void = () => {};
  readonly #options: LocalQueuesOptions;
  readonly #services: QueueServices;
  readonly #led = new Map<Replica, QueuePartition>();
  /** The led partitions that do not rest. */
  readonly #ticking = new Set<QueuePartition>();
  readonly #queues = new Map<number, LocalQueue>();
  readonly #background: Lane;
  /** The served partitions that wait for `reconcile`. After a failover there are thousands. */
  readonly #unreconciled = new Set<ReplicaSetId>();
  /** The served partitions whose schedules wait for newer metadata. A change of any topic may bring its version. */
  readonly #aheadOfMetadata = new Set<ReplicaSetId>();
  readonly #parked: ParkedQueues;
  /** Set while all topics are visited. Has the topics that need no further visit. */
  #visited: Set<string> | undefined;
  readonly #dueDeliveries: (() => void)[] = [];
  #ticksLeft = 0;
  #aliveBrokers: readonly NodeId[] = [];
  readonly #unwatch: () => void;
  #timer: Timer | undefined;
  #version = -1;
  #closed: QuireError | undefined;

  constructor(options: LocalQueuesOptions) {
    this.#options = options;
    this.#parked = new ParkedQueues(options, this, this.#queues);
    this.pollers = new Pollers(options.clock);
    this.#background = options.scheduler.background("queues");
    this.#services = {
      ...options,
      cache: new BatchCache(CACHE_BYTES),
      excerptCache: new BatchCache(EXCERPT_CACHE_BYTES),
      background: this.#background,
      scheduleDelivery: this.#scheduleDelivery,
      nowMs: () => queueTime(options),
    };
    this.#unwatch = options.view.watch((change) => this.#viewChanged(change));
  }

  /** The groups and schedules in this broker's cluster metadata. */
  get view(): QueuesView {
    return this.#options.queues();
  }

  /** The memory of the decoded batches and their excerpts. */
  get cacheBytes(): number {
    return this.#services.cache.bytes + this.#services.excerptCache.bytes;
  }

  /** The groups that have a partition or a worker on this broker. */
  get all(): readonly LocalQueue[] {
    return [...this.#queues.values()];
  }

  /**
   * The held schedules in the partitions that this broker leads: those that it cannot interpret, then those held
   * longest.
   */
  get heldSchedules(): readonly HeldSchedule[] {
    return [...this.#led.values()]
      .filter(({ hasSchedules }) => hasSchedules)
      .flatMap(({ heldSchedules }) => heldSchedules)
      .sort((a, b) => (a.heldBy?.sinceMs ?? 0) - (b.heldBy?.sinceMs ?? 0));
  }

  hasGroups(topic: string): boolean {
    return this.#options.queues().groupsOf(topic).length > 0;
  }

  /** @throws QuireError GROUP_NOT_FOUND, NOT_READY, SHUTTING_DOWN, UNSUPPORTED */
  queue(id: number): LocalQueue {
    if (this.#closed !== undefined) throw this.#closed;
    const queues = this.#options.queues();
    const info = queues.group(id);
    if (info !== undefined) {
      this.#reconcileFirst(info.topic);
      return this.#parked.seek(this.groupOf(info));
    }
    if (queues.isDeleted(id)) throw deleted(`with the id ${id}`);
    const remedy = "use an id from ConfigureQueue or a token from Take, and try again";
    throw new QuireError(
      "NOT_READY",
      `broker ${this.#options.view.self} does not know a queue group with the id ${id} yet; ${remedy}`,
      { retryAfterMs: 50 },
    );
  }

  /** @throws QuireError as `queue`, and the errors of a partition that this broker does not serve */
  dispatcher(group: number, partition: number): Dispatcher {
    const queue = this.queue(group);
    const dispatcher = queue.dispatchers.get(partition);
    if (dispatcher?.partition.isLed === true) return dispatcher;
    const { topic, name } = queue.info;
    this.#options.partitions.serving({ topic, partition });
    throw new QuireError(
      "NOT_READY",
      `${describeQueueGroup(queue.info)} is just beginning in ${topic}/${partition}; try again in a moment`,
      {
        details: { topic, partition, group: name },
        retryAfterMs: 20,
      },
    );
  }

  /** Returns the part that admits a partition's new jobs. The replica must be serving. */
  intake(replica: Replica): JobIntake {
    return this.#partitionOf(replica).intake;
  }

  /** @throws QuireError the errors of a partition that this broker does not serve; NOT_READY, SHUTTING_DOWN */
  async answerFlows(request: FlowRequest): Promise<FlowAnswer<FlowKind>> {
    const { partitions, deadlines } = this.#options;
    const led = this.led(request);
    return await answerFlows(led, request, () =>
      confirm({ partitions, deadlines, confirmMsMax: FLOWS_CONFIRM_MS }, request, led.replica),
    );
  }

  /** Returns the queue groups of a serving replica, after they have begun. Undefined if it has none. */
  reconciled(replica: Replica): QueuePartition | undefined {
    if (!this.#uses(replica)) return undefined;
    const partition = this.#partitionOf(replica);
    partition.reconcile();
    return partition;
  }

  /** @throws QuireError like `answerFlows` */
  led(at: TopicPartition): QueuePartition {
    const { view, partitions } = this.#options;
    if (this.#closed !== undefined) throw this.#closed;
    if (!view.ready) throw metadataNotRead(view.self);
    return this.#partitionOf(partitions.serving(at).replica);
  }

  /** Admits a new batch to the served queue that owns its topic. @throws QuireError QUEUE_FULL, and as `dispatcher` */
  reserve(request: ProduceRequest): Reservation | undefined {
    const info = this.#options.queues().groupsOf(request.topic).find(ownsTopic);
    if (info?.amqp === undefined) return undefined;
    const policy = this.#requiredPolicy(info);
    // A new leader has the replicated state before it has a dispatcher.
    const isClosing =
      this.#partitionOf(this.#options.partitions.serving(request).replica).state.groups.get(info.id)?.served
        ?.closure !== undefined ||
      this.#queues.get(info.id)?.dispatchers.get(request.partition)?.consumers?.isClosing === true;
    if (isClosing) throw queueClosing(info.amqp);
    return policy.checksBatches?.(info)
      ? this.dispatcher(info.id, request.partition).limits?.admit(request)
      : undefined;
  }

  /** Lets the steps that wait in a partition share the sync of a batch that was just proposed. */
  batchProposed(replica: Replica): void {
    if (this.#led.size > 0) this.#led.get(replica)?.writer.batchProposed();
  }

  /**
   * Saves what queue groups need from expired segments. Returns the offset before which retention may delete records.
   */
  async beforeRetention(replica: Replica, expired: readonly SegmentInfo[]): Promise<Offset> {
    const end = expired.at(-1)?.endOffset ?? 0;
    if (!this.#uses(replica)) return offset(end);
    const partition = this.#partitionOf(replica);
    await partition.releaseAbandoned(Math.max(end, replica.logStartOffset));
    const isQueue = this.view.groupsOf(partition.topic).some((info) => ownsTopic(info) || isCompanionGroup(info));
    return offset(await carryForward(partition, expired, isQueue));
  }

  /**
   * Lets a pass of compaction remove the records before `end` that queue groups no longer need, and free the segments
   * with carried records.
   */
  async beforeCompaction(replica: Replica, end: number): Promise<void> {
    if (!this.#uses(replica)) return;
    const partition = this.#partitionOf(replica);
    await partition.releaseAbandoned(end);
    await carryForCompaction(partition, end);
  }

  /** Discards the jobs whose records an operator is about to delete. Returns undefined if there are none. */
  beforeTrim(replica: Replica, before: Offset): Promise<unknown> | undefined {
    if (!this.#uses(replica)) return undefined;
    const { state, writer } = this.#partitionOf(replica);
    return state.nextNeeded(0) < before ? writer.write({ kind: "purge", before }) : undefined;
  }

  /** Returns the accounts that this broker keeps as the controller. */
  allocators(controller: Leadership): Allocators {
    return controller.state(Allocators, () => new Allocators(controller.term, this.#options));
  }

  policyOf(info: QueueGroupInfo, isServed = info.amqp !== undefined): QueuePolicy | undefined {
    return isServed ? this.#options.queuePolicies.served : unservedPolicyOf(info);
  }

  /** @throws QuireError UNSUPPORTED */
  groupOf(info: QueueGroupInfo): LocalQueue {
    const policy = this.#requiredPolicy(info);
    const queue = this.#queues.getOrInsertComputed(
      info.id,
      () => new LocalQueue(info, policy, this.#services, isCompanionGroup(info) ? this.#offerCompanionJobs : undefined),
    );
    this.#parked.noteUse(queue);
    queue.update(info, policy);
    return queue;
  }

  setTicking(partition: QueuePartition, isTicking: boolean): void {
    if (isTicking) {
      this.#ticking.add(partition);
      this.#timer ??= periodically(this.#options.clock, TICK_MS, () => this.#tick());
    } else if (this.#ticking.delete(partition) && this.#ticking.size === 0) {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
  }

  closed(partition: QueuePartition): void {
    this.#led.delete(partition.replica);
    this.setTicking(partition, false);
  }

  close(error: QuireError): void {
    this.#closed = error;
    this.#visited = undefined;
    this.#unwatch();
    for (const { leadership } of [...this.#led.keys()]) leadership.close(error);
    for (const queue of this.all) queue.close(error);
  }

  /**
   * Runs `deliver` in the lane of replication: behind the clients, consumers would fall behind the producers. It never
   * runs within the call, because the caller may be applying an entry.
   */
  readonly #scheduleDelivery = (deliver: () => void): void => {
    if (this.#dueDeliveries.push(deliver) === 1) this.#options.clock.soon(this.#beginDeliveries);
  };

  readonly #beginDeliveries = (): void => {
    for (const deliver of this.#dueDeliveries.splice(0)) this.#options.scheduler.replication.run(deliver);
  };

  readonly #offerCompanionJobs = (dispatcher: Dispatcher): void => this.onCompanionJobs(dispatcher);

  #requiredPolicy(info: QueueGroupInfo): QueuePolicy {
    const policy = this.policyOf(info);
    if (policy === undefined) throw policyMissing(info);
    return policy;
  }

  #viewChanged({ all, leaders }: ViewChange): void {
    const { view } = this.#options;
    this.#noteBrokers();
    // A broker that has just started may know groups and schedules that were deleted long ago.
    if (!view.ready) {
      this.#version = -1;
      this.#visited = undefined;
      return;
    }
    const queues = this.#options.queues();
    // Without the list of changes, declaring queues one by one would take quadratic time.
    const changed = all ? undefined : queues.changedSince(this.#version);
    this.#version = queues.version;
    for (const { id } of changed ?? []) this.#updateGroup(id);
    const ids = new Set([...leaders, ...this.#aheadOfMetadata]);
    this.#aheadOfMetadata.clear();
    for (const { topic } of changed ?? [])
      for (const { replicaSetId } of view.topic(topic)?.assignments ?? []) ids.add(replicaSetId);
    if (changed === undefined) {
      for (const [replica, { hasSchedules }] of this.#led) if (hasSchedules) ids.add(replica.replicaSetId);
      this.#visited = new Set();
      void this.#background.each(this.#visitAll(this.#visited), () => undefined);
    }
    for (const id of ids) {
      this.#reconcileSoon(id);
      this.#parked.follow(id);
    }
  }

  /** For a start or a snapshot, which have no list of changes. A later call ends the earlier one. */
  *#visitAll(visited: Set<string>): Sliced<void> {
    const { view } = this.#options;
    const isWanted = (): boolean => this.#visited === visited && view.ready;
    for (const id of this.#queues.keys()) {
      if (!isWanted()) return;
      this.#updateGroup(id);
      yield;
    }
    for (const { name, assignments } of view.topics()) {
      for (const { replicaSetId } of assignments) {
        if (!isWanted()) return;
        this.#unreconciled.add(replicaSetId);
        this.#reconcile(replicaSetId);
        this.#parked.follow(replicaSetId);
        yield;
      }
      visited.add(name);
    }
    if (this.#visited === visited) this.#visited = undefined;
  }

  #reconcileSoon(id: ReplicaSetId): void {
    const replica = id === METADATA_REPLICA_SET ? undefined : this.#options.replicaOf(id);
    if (replica?.serving !== true) return;
    const isWaiting = this.#unreconciled.has(id);
    this.#unreconciled.add(id);
    // A schedule that was deleted or changed would go on appending while it waits.
    if (this.#led.get(replica)?.hasSchedules === true) this.#reconcile(id);
    else if (!isWaiting) this.#background.run(() => this.#reconcile(id));
  }

  /**
   * Wakes the partitions with consumers when a broker is lost. The consumers of a lost broker may still seem connected.
   * A tick finds them.
   */
  #noteBrokers(): void {
    const { view } = this.#options;
    const hasLost = this.#aliveBrokers.some((nodeId) => !view.isAlive(nodeId));
    this.#aliveBrokers = view.brokers().flatMap(({ nodeId }) => (view.isAlive(nodeId) ? nodeId : []));
    if (!hasLost) return;
    void this.#background.each(this.#led.values(), (partition) => {
      if (partition.hasConsumers) this.setTicking(partition, true);
    });
  }

  /** Reconciles the partitions of one topic now. A topic that a client uses does not wait for the idle ones. */
  #reconcileFirst(topic: string): void {
    const isUnvisited = this.#visited?.has(topic) === false;
    if (this.#unreconciled.size === 0 && !isUnvisited) return;
    this.#visited?.add(topic);
    for (const { replicaSetId } of this.#options.view.topic(topic)?.assignments ?? []) {
      if (isUnvisited) this.#unreconciled.add(replicaSetId);
      this.#reconcile(replicaSetId);
    }
  }

  #reconcile(id: ReplicaSetId): void {
    const { view, replicaOf } = this.#options;
    const replica = this.#unreconciled.delete(id) && view.ready ? replicaOf(id) : undefined;
    if (replica === undefined || !this.#uses(replica)) return;
    const partition = this.#partitionOf(replica);
    partition.reconcile();
    if (this.view.version < partition.state.schedulesVersion) this.#aheadOfMetadata.add(id);
  }

  /**
   * Ticks the partitions that do not rest. A round of ticks ends before the next begins. The tick of a large backlog
   * takes milliseconds.
   */
  #tick(): void {
    if (this.#ticksLeft > 0) return;
    this.#ticksLeft = this.#ticking.size;
    for (const partition of [...this.#ticking]) {
      this.#background.run(() => {
        this.#ticksLeft -= 1;
        partition.tick();
      });
    }
  }

  #updateGroup(id: number): void {
    const queue = this.#queues.get(id);
    if (queue === undefined) return;
    const info = this.view.group(id);
    const allocators = this.#options.replicaOf(METADATA_REPLICA_SET)?.leadership.find(Allocators);
    // Partitions do not report while a group has no limits, so the accounts of its allocator are out of date.
    if (!isLimited(queue.info.settings)) allocators?.ofGroups.delete(id);
    if (info === undefined || !hasTenantLimits(info.settings)) allocators?.ofTenants.delete(id);
    const policy = info && this.policyOf(info);
    if (info !== undefined && policy !== undefined) return queue.update(info, policy);
    this.#queues.delete(id);
    allocators?.ofGroups.delete(id);
    queue.close(info === undefined ? deleted(queue.info.name) : policyMissing(info));
  }

  #uses(replica: Replica): boolean {
    const topic =
      replica.serving && this.#closed === undefined
        ? this.#options.view.partitionOf(replica.replicaSetId)?.topic.name
        : undefined;
    if (topic === undefined) return false;
    const hasState = replica.machine instanceof PartitionState && replica.machine.hasStateOf(queuesModule);
    return hasState || this.hasGroups(topic) || this.#options.queues().schedulesOf(topic).length > 0;
  }

  #partitionOf(replica: Replica): QueuePartition {
    const { leadership } = replica;
    return leadership.find(QueuePartition) ?? leadership.state(QueuePartition, () => this.#start(replica));
  }

  #start(replica: Replica): QueuePartition {
    const found = this.#options.view.partitionOf(replica.replicaSetId);
    const partition = new QueuePartition(
      { topic: found?.topic.name ?? "", partition: found?.partition.partition ?? 0 },
      replica,
      this.#services,
      this,
    );
    this.#led.set(replica, partition);
    this.setTicking(partition, true);
    return partition;
  }
}

const queueClosing = (queue: ServedQueue): QuireError =>
  new QuireError("NOT_READY", `${describeQueue(queue)} may be about to be deleted; try again in a moment`, {
    retryAfterMs: 20,
  });

const deleted = (name: string): QuireError =>
  new QuireError("GROUP_NOT_FOUND", `the queue group ${name} was deleted, or its topic was`);
