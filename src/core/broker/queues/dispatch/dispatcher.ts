import { queueLimits } from "../../../../base/limits.ts";
import { type PrioritySet, PriorityShare, STRICT_PRIORITIES } from "../../../../base/queues/priority-share.ts";
import { readableOffset } from "../../readable-range.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import { FencedOrder } from "../order/fenced-order.ts";
import type { ConsumerRules, MessageRules, QueuePolicy } from "../queue-policy.ts";
import type { Taker } from "../queues-port.ts";
import { ResultKeeper } from "../results/result-keeper.ts";
import type { GroupObserver } from "../state/group-observer.ts";
import type { Finish, GroupState } from "../state/group-state.ts";
import type { Lease } from "../state/lease.ts";
import type { Mark } from "../state/marks.ts";
import type { TriedJob } from "../state/tried-jobs.ts";
import { LedTenants } from "../tenants/led-tenants.ts";
import { DeadLetterWriter } from "./dead-letter-writer.ts";
import type { Allowance, DispatcherGroup } from "./dispatcher-group.ts";
import { DoomedJobs } from "./doomed-jobs.ts";
import { DueTimer } from "./due-timer.ts";
import { expiresByItself } from "./expires-by-itself.ts";
import { GroupLeases, type GroupLeasesParts } from "./group-leases.ts";
import { JobCounter } from "./job-counter.ts";
import { JobDrafter } from "./job-drafter.ts";
import { JobEvents } from "./job-events.ts";
import { JobFilter } from "./job-filter.ts";
import { JobFinder } from "./job-finder.ts";
import { JobLoader } from "./job-loader.ts";
import { EMPTY } from "./job-slots.ts";
import { JobWaitlists } from "./job-waitlists.ts";
import { KeyReader } from "./key-reader.ts";
import type { LeaseDraft } from "./lease-draft.ts";
import { isDormant, mayRest } from "./rest-rules.ts";
import { addTried, restoreWaitlists } from "./restore-waitlists.ts";
import { UnfitJobs } from "./unfit-jobs.ts";

export interface DispatcherOwner extends DispatcherGroup {
  /** Whether some worker would take a job. */
  readonly hasDemand: boolean;
  readonly isUnattended: boolean;
  readonly isInUse: boolean;
  /** Rises whenever a worker connects or asks for jobs. */
  readonly visits: number;
  added(dispatcher: Dispatcher): void;
  removed(dispatcher: Dispatcher): void;
  /** Asks for a call to `advance`, and for a round of deliveries. */
  wake(dispatcher: Dispatcher): void;
}

/**
 * A dispatcher first looks for jobs for up to this time, so that it does not begin with low priorities while higher
 * ones are unknown to it.
 */
const FIRST_LOOK_MS = 100;
/** The maximum number of finished or parked jobs that one call to `pick` passes over. */
const DROPPED_MAX = 10_000;

/**
 * Hands out the jobs of one group in one partition that this broker leads. Everything in it is derived from the
 * replicated state, and is built again by the next leader.
 */
export class Dispatcher implements GroupObserver {
  readonly partition: LedQueuePartition;
  readonly group: DispatcherOwner;
  readonly state: GroupState;
  readonly totalsAtStart: GroupState["totals"];
  readonly results: ResultKeeper;
  readonly leases: GroupLeases;
  readonly counter: JobCounter;
  readonly filter: JobFilter;
  readonly order: FencedOrder | undefined;
  readonly doomed: DoomedJobs = new DoomedJobs();
  /** Present if the group serves a queue. */
  readonly consumers: ConsumerRules | undefined;
  readonly limits: MessageRules | undefined;
  readonly tenants: LedTenants = new LedTenants(this);
  readonly allowance: Allowance = { running: 0, starts: 0, returnedStarts: 0 };
  /**
   * Each partition has its own. With a common one, the turns of the lower priorities could always fall to the same
   * partition.
   */
  readonly #share: typeof STRICT_PRIORITIES;
  readonly #isFifo: boolean;
  readonly #loader: JobLoader;
  readonly #events: JobEvents;
  readonly #unfit: UnfitJobs;
  readonly #keyReader: KeyReader;
  readonly #deadLetters: DeadLetterWriter | undefined;
  /** Undefined if they must be built again. */
  #queue: { readonly waitlists: JobWaitlists; readonly finder: JobFinder } | undefined;
  #lookUntilMs: number;
  readonly #timer: DueTimer;
  readonly #wakeWhenDue = (): void => this.wake();
  readonly #drafter: JobDrafter;
  /** Whether it was dormant when records arrived, and has not looked for jobs since. */
  hasSkipped = false;
  #isWoken = false;
  #hasFoundAll = false;
  #isClosed = false;

  constructor(partition: LedQueuePartition, group: DispatcherOwner, state: GroupState, policy: QueuePolicy) {
    this.partition = partition;
    this.group = group;
    this.state = state;
    this.totalsAtStart = { ...state.totals };
    this.#timer = new DueTimer(partition.services.clock, this.#wakeWhenDue);
    this.results = new ResultKeeper(partition, group, state);
    this.#loader = new JobLoader(partition, state, () => this.wake());
    this.filter = new JobFilter({ partition, group, state, loader: this.#loader, wake: () => this.wake() });
    this.#events = new JobEvents(partition, this.#loader.excerpts, group.watchers, this.filter);
    this.#unfit = new UnfitJobs(partition, group, state, () => this.wake());
    this.#keyReader = new KeyReader({
      partition,
      state,
      loader: this.#loader,
      unfit: this.#unfit,
      wake: () => this.wake(),
    });
    this.#drafter = new JobDrafter(this, this.#loader, this.#keyReader);
    this.leases = new GroupLeases({
      partition,
      group,
      state,
      policy,
      events: this.#events,
      results: this.results,
      granted: (refused) => this.#granted(refused),
      mayGrant: () => this.available > 0,
      wake: () => this.wake(),
    });
    this.counter = new JobCounter(partition, state, this.filter);
    this.order = state.isOrdered ? new FencedOrder(this) : undefined;
    this.consumers = state.served && policy.attach?.(this, state.served, this.#loader);
    this.limits = this.consumers?.limits;
    this.#deadLetters =
      this.limits === undefined ? new DeadLetterWriter(partition, group, state, this.#loader.excerpts) : undefined;
    this.#share = policy.hasStrictPriorities ? STRICT_PRIORITIES : new PriorityShare();
    this.#isFifo = policy.waitlists === "fifo";
    this.#lookUntilMs = partition.services.clock.monotonicMs() + FIRST_LOOK_MS;
    partition.state.observers.set(group.info.id, this);
    group.added(this);
  }

  /**
   * The number of jobs that could be handed out, if the limits of the group allowed it. Some may have been finished
   * meanwhile.
   */
  get backlog(): number {
    return this.#lookUntilMs > 0 || this.group.info.settings.paused ? 0 : (this.#queue?.waitlists.ready ?? 0);
  }

  /**
   * The priorities of these jobs. While too many jobs have a history, only those go on, because finishing them makes
   * room.
   */
  get priorities(): PrioritySet {
    return (this.state.isFull ? this.#queue?.waitlists.triedPriorities : this.#queue?.waitlists.priorities) ?? 0;
  }

  /**
   * Whether a limit of the partition keeps new jobs from beginning, or the dead letters of a served queue from leaving.
   */
  get isFull(): boolean {
    if (this.tenants.gate?.isFull === true) return true;
    return (
      this.state.isFull || this.leases.running >= queueLimits.leasedPerPartition || this.limits?.isBlocked === true
    );
  }

  get unfit(): UnfitJobs {
    return this.#unfit;
  }

  get isLookAheadFull(): boolean {
    return this.#queue?.finder.isWaitingForRoom === true;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Whether it is certain that no job is ready. False while the dispatcher may still find one, in memory or on disk.
   */
  get isEmpty(): boolean {
    return this.#hasFoundAll && !this.hasSkipped && !this.#isWoken && this.backlog === 0 && !this.leases.isReturning;
  }

  /** Whether `tick` has nothing to do until the partition changes. */
  get mayRest(): boolean {
    return mayRest(this, this.#queue?.waitlists);
  }

  /** Whether nothing depends on the jobs until a worker comes, so that an append needs no round and no tick. */
  get isDormant(): boolean {
    return isDormant(this, this.#queue?.waitlists);
  }

  /** The number of jobs that can be handed out now. */
  get available(): number {
    if (
      this.consumers?.isAwaiting ||
      this.limits?.isReading ||
      (this.#isFifo && (this.leases.isReturning || this.#mayOvertake()))
    )
      return 0;
    if (
      this.#loader.isLoadingNext ||
      this.partition.writer.isStalled ||
      this.#unfit.isFull ||
      this.leases.hasLateResults
    )
      return 0;
    const { concurrencyMax, rateMax } = this.group.info.settings;
    const runningMax = concurrencyMax > 0 ? this.allowance.running : queueLimits.leasedPerPartition;
    const jobs = Math.min(
      this.backlog,
      runningMax - this.leases.running,
      rateMax > 0 ? this.allowance.starts : Number.POSITIVE_INFINITY,
    );
    return this.priorities === 0 ? 0 : Math.max(0, jobs);
  }

  /**
   * Whether the next job of FIFO waitlists would overtake a record that is not read yet. The marked jobs, which have
   * all priorities above 0, are found first.
   */
  #mayOvertake(): boolean {
    if (this.#queue === undefined || this.priorities !== 1 || this.state.isFull) return false;
    return this.#queue.waitlists.firstOffset(0) >= this.#queue.finder.unexaminedFrom;
  }

  wake(): void {
    if (this.#isClosed || this.#isWoken) return;
    this.#isWoken = true;
    this.group.wake(this);
  }

  wakeUnlessDormant(): void {
    if (!this.isDormant) return this.wake();
    this.hasSkipped = true;
    this.#events.appended();
  }

  /** Finds new and due jobs. */
  advance(): void {
    this.hasSkipped = false;
    this.#isWoken = false;
    if (this.#isClosed) return;
    this.#hasFoundAll = false;
    this.#drafter.flows = this.partition.state.flows;
    this.results.update();
    this.consumers?.advanced();
    if (this.filter.update()) this.#queue = undefined;
    if (this.limits?.update() === true) this.#queue = undefined;
    if (this.tenants.update(this.#loader, this.#unfit)) this.#queue = undefined;
    if (this.#loader.outage.update()) this.#queue = undefined;
    this.filter.advance();
    this.#events.appended();
    // Waitlists are built only when every lease is applied, because the held keys follow from the replicated state.
    if (this.#queue === undefined && this.leases.granting.size > 0) return;
    const { services } = this.partition;
    this.#queue ??= this.#build();
    const { waitlists, finder } = this.#queue;
    const nowMs = services.nowMs();
    const loaded = this.#loader.take("ahead");
    const isHeldUp = this.#unfit.isFull || this.state.isFull;
    finder.onAccepted = this.order?.onAccepted;
    let next = isHeldUp ? (waitlists.admitDue(nowMs, DROPPED_MAX) ? "done" : "again") : finder.advance(nowMs, loaded);
    if (typeof next === "number" && this.#loader.outage.leavesOut(next)) next = finder.passStored();
    this.limits?.advance(nowMs, next);
    this.#keyReader.advance(waitlists);
    this.doomed.advance(waitlists, this.partition.state.idEffects);
    this.order?.advance(waitlists, finder);
    this.tenants.gate?.advance();
    this.#unfit.flush();
    this.#hasFoundAll = next === "done" && !isHeldUp && !this.filter.isBehind;
    if (next === "again") this.wake();
    else if (next !== "done") this.#loader.load(next, "ahead");
    if ((next === "done" && !this.filter.isBehind) || services.clock.monotonicMs() >= this.#lookUntilMs)
      this.#lookUntilMs = 0;
    // Due jobs may wait for the read, which wakes the dispatcher. A timer would fire every millisecond until then.
    if (typeof next === "number" && waitlists.nextDueMs <= nowMs) return;
    if (services.clock.calendar === undefined) this.#timer.set(waitlists.nextDueMs, nowMs);
    else services.clock.calendar.wakeAt(Math.min(waitlists.nextDueMs, finder.farFirstMs), this.#wakeWhenDue);
  }

  /**
   * Must be called after the deliveries of each round with a call to `advance`. `isCut` says that they continue in the
   * next round.
   */
  offered(isCut: boolean): void {
    if (this.limits === undefined || this.#isClosed) return;
    const isHeldUp = isCut || this.#loader.isLoadingNext || this.leases.isReturning;
    this.limits.offered(!isHeldUp || this.backlog === 0);
    if (isCut) this.wake();
  }

  /** Adds up to `countMax` jobs of the priority whose turn it is to a draft. Returns how many. */
  pick(draft: LeaseDraft, countMax: number): number {
    const { priorities } = this;
    const priority = this.#share.choose(priorities);
    const waitlists = this.#queue?.waitlists;
    const nowMs = this.partition.services.nowMs();
    if (this.limits?.expire(nowMs) === false) return 0;
    const before = draft.offsets.length;
    const limit = before + Math.min(countMax, this.available, this.#share.run(priorities));
    for (
      let dropped = 0;
      waitlists !== undefined && draft.offsets.length < limit && !draft.isFull && dropped < DROPPED_MAX;
    ) {
      if (this.#isFifo && this.#mayOvertake()) break;
      const slot = waitlists.take(priority, this.state.isFull);
      if (slot === EMPTY) break;
      const outcome = this.#drafter.consider(draft, waitlists, slot, nowMs);
      if (outcome === "added") waitlists.begin(slot);
      else if (outcome === "parked") dropped += 1;
      else if (outcome === "dropped") {
        waitlists.drop(slot);
        dropped += 1;
      } else {
        waitlists.putBack(slot);
        draft.isClosed = outcome === "alone";
        break;
      }
    }
    this.#unfit.flush();
    const count = draft.offsets.length - before;
    this.#share.served(priorities, priority, count);
    this.allowance.starts = Math.max(0, this.allowance.starts - count);
    return count;
  }

  grant(draft: LeaseDraft, taker: Taker): void {
    this.consumers?.beforeGrant(draft, taker);
    draft.wantsResults ||= this.results.isKeeping;
    this.leases.grant(draft, taker, this.tenants.gate?.granting(draft.tenants));
    this.partition.granted();
    this.#loader.granted();
    // The look-ahead has room again, or the keys of waiting jobs may be read.
    if (this.#queue !== undefined && (this.#queue.finder.isWaitingForRoom || this.#queue.waitlists.keys.asked.size > 0))
      this.wake();
  }

  /** Called every second. */
  tick(): void {
    const nowMs = this.partition.services.nowMs();
    this.#queue?.finder.tick(nowMs);
    this.#queue?.waitlists.slots.shrink();
    this.#queue?.waitlists.keys.shrink();
    this.#keyReader.tick();
    this.filter.tick();
    this.tenants.tick();
    this.results.tick(nowMs);
    this.#loader.tick(this.group.info.settings.paused ? undefined : this.#queue?.waitlists, nowMs);
    if (this.limits !== undefined) this.limits.tick();
    else if (expiresByItself(this.partition.replica, this.group.info.settings)) this.#expire(nowMs);
    // Jobs that were finished without running stay in the waitlists until they are taken, which needs a worker.
    const unfinished = this.state.countUnfinished(0, this.partition.replica.highWatermark);
    if ((this.#queue?.waitlists.size ?? 0) > 2 * unfinished + DROPPED_MAX) this.cleared();
    this.wakeUnlessDormant();
  }

  close(): void {
    this.#isClosed = true;
    this.#queue = undefined;
    this.#timer.cancel();
    this.partition.services.clock.calendar?.wakeAt(Number.POSITIVE_INFINITY, this.#wakeWhenDue);
    this.filter.close();
    this.order?.close();
    this.tenants.gate?.close();
    this.results.close();
    this.#loader.close();
    this.leases.close();
    this.consumers?.close();
    this.limits?.close();
    this.#deadLetters?.close();
    this.partition.state.observers.delete(this.group.info.id);
    this.group.removed(this);
  }

  started(offsets: readonly number[]): void {
    if (!this.#events.isWatched) return;
    for (const offset of offsets)
      this.#events.add("started", offset, { attempt: (this.state.tried.get(offset)?.attempts ?? 0) + 1 });
  }

  finished(offset: number, how: Finish, job: TriedJob | undefined): void {
    this.results.finished(offset);
    if (this.leases.progress.size > 0) this.leases.progress.delete(offset);
    this.limits?.finished(offset);
    this.tenants.gate?.left(offset);
    // The job may have kept a limit from being free.
    if (job !== undefined || this.backlog > 0) this.wake();
    if (!this.#events.isWatched || how === "discarded" || how === "skipped") return;
    const attempt = (job?.attempts ?? 0) + Number(how === "done");
    this.#events.add(how === "deadLettered" ? "dead" : how, offset, {
      attempt,
      error: how === "deadLettered" ? (job?.error ?? "") : "",
    });
  }

  returned(offset: number, why: Parameters<GroupObserver["returned"]>[1], job: TriedJob): void {
    this.leases.progress.delete(offset);
    const { attempts: attempt, error, dueMs, deadReason } = job;
    if (why === "failed" || why === "lost")
      this.#events.add(why, offset, { attempt, error: why === "failed" ? error : "" });
    if (why === "released") this.allowance.returnedStarts += 1;
    this.tenants.gate?.left(offset);
    this.limits?.returned(offset, deadReason !== undefined);
    if (deadReason !== undefined) return this.#deadLetters?.add(offset);
    this.counter.noteWaiting(job);
    this.#events.add("waiting", offset, { attempt, dueMs });
    if (this.#queue !== undefined) addTried(this.#queue.waitlists, offset, job);
    this.wake();
  }

  /** The children of a job have passed. */
  unblocked(offset: number, mark: Mark | undefined): void {
    if (this.#queue === undefined || !this.state.isWaiting(offset)) return;
    const job = this.state.tried.get(offset);
    if (job === undefined && mark !== undefined) this.#queue.finder.unblocked(mark);
    else if (job !== undefined) addTried(this.#queue.waitlists, offset, job);
    else this.cleared();
    this.wake();
  }

  keyFreed(key: number, offset: number): void {
    if (key === 0) return;
    this.#queue?.waitlists.keys.free(key, offset);
    this.wake();
  }

  leaseEnded(lease: Lease): void {
    this.leases.ended(lease);
  }

  replaced(offset: number): void {
    this.leases.fetched.askBack(offset);
  }

  idsSettled(): void {
    if (this.doomed.transactionEnded()) this.wake();
  }

  purged({ id, worker }: Lease, offsets: readonly number[]): void {
    for (const offset of offsets) this.leases.progress.delete(offset);
    this.group.takerOf(worker)?.revoke({ partition: this.partition.partition, leaseId: id, offsets }, "cancelled");
  }

  cleared(): void {
    this.results.cleared();
    this.limits?.cleared();
    this.#queue = undefined;
    this.wake();
  }

  #expire(nowMs: number): void {
    const { filter, leases, partition } = this;
    const end = readableOffset(partition.replica);
    const pages = partition.state.marks.pages.concat(this.#queue?.finder.unmarkedExpiries ?? []);
    this.#unfit.expire(
      pages,
      nowMs,
      (offset) =>
        offset < end &&
        filter.hasPassed(offset) &&
        !leases.granting.has(offset) &&
        !partition.state.flowEntries.isBacklogged(offset),
    );
  }

  #granted(refused: Parameters<GroupLeasesParts["granted"]>[0]): void {
    this.allowance.returnedStarts += refused.length;
    for (const { key, offset } of refused) this.keyFreed(key, offset);
    if (this.#queue === undefined) this.wake();
  }

  #build(): { readonly waitlists: JobWaitlists; readonly finder: JobFinder } {
    const { state } = this;
    const waitlists = this.tenants.gate?.build() ?? new JobWaitlists(this.#isFifo ? "fifo" : "fair");
    restoreWaitlists(waitlists, state);
    this.limits?.build();
    return {
      waitlists,
      finder: new JobFinder(this.partition, state, waitlists, this.#unfit, this.#keyReader, this.filter, this.limits),
    };
  }
}
