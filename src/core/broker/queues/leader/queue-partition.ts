import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { assert } from "../../../../base/assert.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { QueueGroupInfo } from "../../../cluster/queue-info.ts";
import type { TopicPartition } from "../../../cluster/view.ts";
import type { Leadership, Replica } from "../../../replica/replica-ports.ts";
import { PartitionState } from "../../partition/partition-state.ts";
import { Dispatcher, type DispatcherOwner } from "../dispatch/dispatcher.ts";
import { FlowRunner } from "../flows/flow-runner.ts";
import { AncestorIds } from "../ids/ancestor-ids.ts";
import { offeredOffset } from "../ids/offered-offset.ts";
import { ReplacementReporter } from "../ids/replacement-reporter.ts";
import type { QueuePolicy } from "../queue-policy.ts";
import type { QueueServices } from "../queue-services.ts";
import type { HeldSchedule } from "../queues-port.ts";
import type { GroupState } from "../state/group-state.ts";
import { QueueState } from "../state/queue-state.ts";
import type { QueueStep } from "../state/queue-steps.ts";
import { Abandonment } from "./abandonment.ts";
import { queuesIdleUntilMs } from "./idle-until.ts";
import type { CachedBatch } from "./job-batch.ts";
import { JobBatches } from "./job-batches.ts";
import { JobIntake } from "./job-intake.ts";
import type { LedQueuePartition } from "./led-partition.ts";
import { QueueWriter } from "./queue-writer.ts";
import { ScheduleRunner } from "./schedule-runner.ts";
import { Sweeper } from "./sweeper.ts";

export interface QueuePartitionOwner {
  /** Returns undefined if this build lacks the policy. */
  policyOf(info: QueueGroupInfo, isServed: boolean): QueuePolicy | undefined;
  /** Returns the group as this broker serves it across partitions. */
  groupOf(info: QueueGroupInfo): DispatcherOwner;
  /** Starts or stops the calls to `tick`. */
  setTicking(partition: QueuePartition, isTicking: boolean): void;
  closed(partition: QueuePartition): void;
}

/** A partition of served queues rests after this many ticks without a change, in which it has freed its caches. */
const QUIET_TICKS = 5;

/** The queue groups and schedules of one partition during one term in which this broker leads it. */
export class QueuePartition implements LedQueuePartition {
  readonly topic: string;
  readonly partition: number;
  readonly term: number;
  readonly replica: Replica;
  readonly state: QueueState;
  readonly writer: QueueWriter;
  readonly batches: JobBatches;
  readonly services: QueueServices;
  /** By the id of the group. */
  readonly dispatchers = new Map<number, Dispatcher>();
  readonly #leadership: Leadership;
  readonly #owner: QueuePartitionOwner;
  readonly #schedules = new LazyMap<number, ScheduleRunner>();
  readonly #abandonments = new WeakMap<Dispatcher, Abandonment>();
  readonly #sweeper: Sweeper;
  readonly #unwatch: () => void;
  /** The number of steps of `reconcile` that are not applied yet. */
  #reconciling = 0;
  #offeredOffset: number;
  #intake: JobIntake | undefined;
  #flows: FlowRunner | undefined;
  #ancestorIds: AncestorIds | undefined;
  #replacements: ReplacementReporter | undefined;
  #quietTicks = 0;

  constructor(
    { topic, partition }: TopicPartition,
    replica: Replica,
    services: QueueServices,
    owner: QueuePartitionOwner,
  ) {
    assert(
      replica.machine instanceof PartitionState && replica.serving,
      "queue groups belong to a partition that this broker serves",
    );
    this.topic = topic;
    this.partition = partition;
    this.#leadership = replica.leadership;
    this.term = this.#leadership.term;
    this.replica = replica;
    this.state = replica.machine.stateOf(QueueState);
    this.services = services;
    this.writer = new QueueWriter(this.#leadership, this.state, services.clock, () => this.#wake());
    this.batches = new JobBatches(replica, this.state, services, this.writer);
    this.#owner = owner;
    this.#sweeper = new Sweeper(this);
    this.#offeredOffset = offeredOffset(this);
    this.#runFlows();
    this.#reportReplacements();
    // The next leader would hand out the jobs of lingering grants again.
    this.#unwatch = replica.watch(
      () => this.#replicaChanged(),
      () => this.#beforeTransfer(),
    );
  }

  get isLed(): boolean {
    return this.#leadership.isLed;
  }

  get intake(): JobIntake {
    this.#intake ??= new JobIntake(this, this.dispatchers, (ancestor, offset) =>
      this.replacements.hasReplaced(ancestor, offset),
    );
    return this.#intake;
  }

  get ancestorIds(): AncestorIds {
    this.#ancestorIds ??= new AncestorIds(this);
    return this.#ancestorIds;
  }

  get replacements(): ReplacementReporter {
    this.#replacements ??= new ReplacementReporter(this);
    return this.#replacements;
  }

  get hasConsumers(): boolean {
    for (const { served } of this.state.groups.values()) if ((served?.consumers.size ?? 0) > 0) return true;
    return false;
  }

  get hasSchedules(): boolean {
    return this.#schedules.size > 0;
  }

  get heldSchedules(): HeldSchedule[] {
    return [...this.#schedules.values()].flatMap(({ held }) => held ?? []);
  }

  runsSchedule(id: number): boolean {
    return this.#schedules.has(id);
  }

  /**
   * Begins and ends groups and schedules as the cluster metadata says. Metadata that this broker has not applied yet
   * changes nothing.
   */
  reconcile(): void {
    if (!this.isLed || this.#reconciling > 0) return;
    // After the deletion of this topic, the groups and schedules under its name belong to a new one.
    if (this.services.view.partitionOf(this.replica.replicaSetId) === undefined) return;
    const { state } = this;
    const queues = this.services.queues();
    const groups = queues.groupsOf(this.topic);
    this.#flows?.nameGroups();
    for (const [id, dispatcher] of this.dispatchers) {
      // A group that has begun to serve a queue needs another dispatcher. The log may show the change before the
      // metadata, which has the rules.
      if (groups.some((group) => group.id === id && (group.amqp === undefined || dispatcher.limits !== undefined)))
        continue;
      this.dispatchers.delete(id);
      dispatcher.close();
    }
    for (const id of state.groups.keys()) if (queues.isDeleted(id)) this.#change({ kind: "end", group: id });
    for (const info of groups) {
      const group = state.groups.get(info.id);
      const serve = { kind: "serve-amqp", group: info.id } as const;
      if (group !== undefined && info.amqp !== undefined && group.served === undefined) this.#change(serve);
      else if (group !== undefined && !this.dispatchers.has(info.id)) this.#dispatch(info, group);
      if (info.id <= state.newestGroup) continue;
      this.#change({
        kind: "begin",
        group: info.id,
        isOrdered: info.settings.orderByKey,
        from: this.partition < info.latestPartitions ? "latest" : "earliest",
        ...(state.cancelled.isInherited(info.name) && { keptAs: info.name }),
        ...(info.startOffsets && { offset: info.startOffsets[this.partition] }),
      });
      if (info.amqp !== undefined) this.#change(serve);
    }
    if (this.#quietTicks > QUIET_TICKS && !this.#mayRest) this.rouse();
    this.#reconcileSchedules();
  }

  /** Does the work that is not urgent. Called every second. */
  tick(): void {
    if (!this.isLed) return;
    let needsTicks = false;
    for (const { consumers } of this.dispatchers.values()) {
      consumers?.tick();
      needsTicks ||= consumers?.needsTicks === true;
    }
    if (++this.#quietTicks > QUIET_TICKS && this.#mayRest) return this.#owner.setTicking(this, needsTicks);
    this.#runFlows()?.tick();
    this.#sweeper.tick();
    for (const dispatcher of this.dispatchers.values()) {
      dispatcher.tick();
      this.#abandonmentOf(dispatcher).tick();
    }
    this.batches.retain(this.#hasWaitingJobs);
  }

  /** Lets abandoned groups give up the records before `end`, which retention or compaction is about to examine. */
  async releaseAbandoned(end: number): Promise<void> {
    for (const dispatcher of [...this.dispatchers.values()])
      if (dispatcher.state.unusedSinceMs !== 0) await this.#abandonmentOf(dispatcher).release(end);
  }

  idleUntilMs(): number {
    const groups = this.services.queues().groupsOf(this.topic);
    const isChanging =
      this.#reconciling > 0 || this.writer.waiting.length > 0 || groups.length !== this.dispatchers.size;
    return isChanging || this.hasSchedules ? 0 : queuesIdleUntilMs(this);
  }

  granted(): void {
    this.batches.retainNew(this.#hasWaitingJobs);
    this.rouse();
  }

  rouse(): void {
    if (this.#quietTicks > QUIET_TICKS && this.isLed) this.#owner.setTicking(this, true);
    this.#quietTicks = 0;
  }

  get #isDormant(): boolean {
    for (const { isDormant } of this.dispatchers.values()) if (!isDormant) return false;
    return this.#mayRest;
  }

  get #mayRest(): boolean {
    const { marks, jobIds, pieces } = this.state;
    if (
      this.dispatchers.size === 0 ||
      marks.offsets.size + jobIds.size + pieces.length > 0 ||
      this.state.flows?.isEmpty === false
    )
      return false;
    if (this.state.flowEntries.hasBacklog || (this.state.flows?.forgotten.offsets.size ?? 0) > 0) return false;
    for (const { mayRest } of this.dispatchers.values()) if (!mayRest) return false;
    return true;
  }

  /**
   * Starts the dispatcher of a group. Without its policy, a group keeps its state and its records, and hands out
   * nothing.
   */
  #dispatch(info: QueueGroupInfo, state: GroupState): void {
    const policy = this.#owner.policyOf(info, state.served !== undefined);
    if (policy !== undefined)
      this.dispatchers.set(info.id, new Dispatcher(this, this.#owner.groupOf(info), state, policy));
  }

  #beforeTransfer(): void {
    for (const { consumers } of this.dispatchers.values()) consumers?.beforeTransfer();
    this.writer.flush();
  }

  readonly #hasWaitingJobs = ({ from, to }: CachedBatch): boolean => {
    for (const [id, group] of this.state.groups) {
      const granting = this.dispatchers.get(id)?.leases.granting.count(from, to) ?? 0;
      if (group.countUnfinished(from, to) > group.leased.count(from, to) + granting) return true;
    }
    return false;
  };

  close(): void {
    this.#unwatch();
    this.#flows?.close();
    this.#replacements?.close();
    for (const part of this.#schedules.values()) part.stop();
    for (const dispatcher of this.dispatchers.values()) dispatcher.close();
    const { topic, partition } = this;
    this.writer.close(
      new QuireError("LEADER_UNKNOWN", `broker ${this.services.view.self} no longer leads ${topic}/${partition}`, {
        details: { topic, partition },
      }),
    );
    this.batches.close();
    this.#owner.closed(this);
  }

  #runFlows(): FlowRunner | undefined {
    const { flows } = this.state;
    this.#flows ??= flows && new FlowRunner(this, this.dispatchers, flows);
    return this.#flows;
  }

  #reportReplacements(): void {
    if (this.state.idEffects.owed.size > 0) this.replacements.wake();
  }

  #abandonmentOf(dispatcher: Dispatcher): Abandonment {
    return this.#abandonments.getOrInsertComputed(dispatcher, () => new Abandonment(dispatcher));
  }

  #reconcileSchedules(): void {
    const queues = this.services.queues();
    if (queues.version < this.state.schedulesVersion) return;
    for (const id of this.state.occurrences.keys())
      if (queues.isDeleted(id)) this.#change({ kind: "end-schedule", schedule: id, version: queues.version });
    for (const [id, runner] of this.#schedules) if (queues.isDeleted(id) && this.#schedules.delete(id)) runner.stop();
    for (const schedule of queues.schedulesOf(this.topic)) {
      const runner = this.#schedules.get(schedule.id);
      if (schedule.partition !== this.partition) {
        runner?.stop();
        this.#schedules.delete(schedule.id);
      } else if (runner === undefined)
        this.#schedules.set(schedule.id, new ScheduleRunner(this, this.intake, schedule));
      else runner.update(schedule);
    }
  }

  #change(step: QueueStep): void {
    this.#reconciling += 1;
    this.writer.add(step, () => {
      this.#reconciling -= 1;
      if (this.#reconciling === 0) this.services.clock.soon(() => this.reconcile());
    });
  }

  #replicaChanged(): void {
    if (!this.isLed) return;
    if (!this.#isDormant) this.rouse();
    this.#runFlows();
    this.#reportReplacements();
    const offered = offeredOffset(this);
    if (offered === this.#offeredOffset) return;
    this.#offeredOffset = offered;
    for (const dispatcher of this.dispatchers.values()) dispatcher.wakeUnlessDormant();
  }

  #wake(): void {
    for (const dispatcher of this.dispatchers.values()) dispatcher.wake();
  }
}
