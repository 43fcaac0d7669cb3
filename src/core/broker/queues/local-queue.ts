import { LazyMap } from "../../../base/algorithms/lazy-map.ts";
import type { QuireError } from "../../../base/errors.ts";
import { highestOf, type PrioritySet, PriorityShare } from "../../../base/queues/priority-share.ts";
import { hasTenantLimits } from "../../../base/queues/queue-settings.ts";
import type { QueueGroupInfo } from "../../cluster/queue-info.ts";
import type { ParkedReplica } from "../../replica/replica-ports.ts";
import type { Dispatcher, DispatcherOwner } from "./dispatch/dispatcher.ts";
import { LeaseDraft } from "./dispatch/lease-draft.ts";
import { type Renewal, Renewals } from "./dispatch/lease-watch.ts";
import type { RetryPolicy } from "./dispatch/retry-rules.ts";
import { LimitRequester } from "./limit-requester.ts";
import type { DistributedGroup, Distribution, QueuePolicy } from "./queue-policy.ts";
import type { QueueServices } from "./queue-services.ts";
import type { JobWatcher, Taker } from "./queues-port.ts";
import { TenantRequester } from "./tenants/tenant-requester.ts";
import { WorkerShare } from "./worker-share.ts";

/** The number of jobs after which a round of deliveries lets other work run. */
const JOBS_PER_ROUND = 10_000;

type OnJobs = (dispatcher: Dispatcher) => void;

const hasJobs = ({ available, partition }: Dispatcher, among: Taker["partitions"]): boolean =>
  available > 0 && (among?.has(partition.partition) ?? true);

/**
 * One queue group on this broker: matches the jobs of the partitions that the broker leads with the workers that are
 * connected to it.
 *
 * No class of jobs has absolute precedence, because each can refill itself. Brokers, partitions and priorities
 * therefore take turns separately. The exception is a partition at its limit of histories, where any new job could add
 * one.
 */
export class LocalQueue implements DispatcherOwner, DistributedGroup {
  info: QueueGroupInfo;
  visits = 0;
  readonly renewals = new Renewals();
  readonly watchers = new Set<JobWatcher>();
  /** By partition. */
  readonly dispatchers = new Map<number, Dispatcher>();
  /** The partitions that may have jobs, in the order of their turns. */
  readonly ready = new Set<Dispatcher>();
  /** The parked partitions for which this broker stands in. */
  readonly parked = new LazyMap<number, ParkedReplica>();
  readonly #services: QueueServices;
  readonly #onJobs: OnJobs | undefined;
  readonly #requester: LimitRequester;
  #tenantRequester: TenantRequester | undefined;
  readonly #share = new PriorityShare();
  readonly #workerShare = new WorkerShare();
  #policy: QueuePolicy;
  #distribution: Distribution | undefined;
  readonly #takers = new LazyMap<string, { readonly taker: Taker; readonly renewal: Renewal }>();
  /** The workers that may have room, in the order of their turns. */
  readonly #takersWithRoom = new Set<Taker>();
  readonly #woken = new Set<Dispatcher>();
  readonly #waiters = new Set<() => void>();
  /**
   * The highest waiting priority after the last round, and the workers whose room has changed since. The other workers
   * need no update while that priority is unchanged.
   */
  #highest = -1;
  readonly #changed = new Set<Taker>();
  #isScheduled = false;
  #isPolled = false;

  /** @param onJobs stands in for the workers of a group whose jobs the broker runs itself */
  constructor(info: QueueGroupInfo, policy: QueuePolicy, services: QueueServices, onJobs?: OnJobs) {
    this.#onJobs = onJobs;
    this.info = info;
    this.#services = services;
    this.#policy = policy;
    this.#distribution = policy.distribute?.(this);
    this.#requester = new LimitRequester(this, services);
  }

  get retries(): RetryPolicy {
    return this.#policy.retries;
  }

  get wallMs(): number {
    return this.#services.clock.wallMs();
  }

  get partitionCount(): number {
    return this.#services.view.topic(this.info.topic)?.partitions ?? 0;
  }

  get takers(): readonly Taker[] {
    return [...this.#takers.values()].map(({ taker }) => taker);
  }

  /** Whether some worker would take a job. */
  get hasDemand(): boolean {
    return this.hasWaiters || this.#takers.size > 0;
  }

  /** Whether a client waits for jobs or for their results. */
  get isInUse(): boolean {
    return this.hasDemand || this.watchers.size > 0;
  }

  /** Whether no worker needs the jobs to be found ahead. A worker without a stream may return at any time. */
  get isUnattended(): boolean {
    return this.#takers.size === 0 && !this.#isPolled;
  }

  /** Whether a worker without a stream waits for jobs. */
  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  /** The highest priority of each partition that can hand out jobs now. */
  get priorities(): PrioritySet {
    return this.#prioritiesIn(undefined);
  }

  update(info: QueueGroupInfo, policy: QueuePolicy): void {
    if (info === this.info) return;
    this.info = info;
    if (policy !== this.#policy) this.#distribution = policy.distribute?.(this);
    this.#policy = policy;
    for (const dispatcher of this.dispatchers.values()) dispatcher.wake();
  }

  get takerCount(): number {
    return this.#takers.size;
  }

  takerOf(workerId: string): Taker | undefined {
    return this.#takers.get(workerId)?.taker;
  }

  /**
   * Connects a worker, which also renews its leases. The caller must end an earlier connection of the same worker
   * first.
   */
  attach(taker: Taker): void {
    this.visits += 1;
    this.#takers.set(taker.workerId, { taker, renewal: this.renewals.acquire(taker.workerId) });
    this.renew(taker.workerId);
    for (const dispatcher of this.dispatchers.values()) if (dispatcher.hasSkipped) dispatcher.wake();
    for (const { leases, consumers } of this.dispatchers.values()) {
      leases.remind(taker);
      consumers?.attached(taker);
    }
  }

  /**
   * Disconnects a worker. Unless it `hasLeft`, it keeps its leases until they end, because it may still run their jobs.
   */
  detach(taker: Taker, hasLeft: boolean): void {
    if (this.takerOf(taker.workerId) !== taker) return;
    this.#takers.delete(taker.workerId);
    this.#takersWithRoom.delete(taker);
    this.#changed.delete(taker);
    for (const { consumers } of this.dispatchers.values()) consumers?.detached(taker);
    this.renewals.release(taker.workerId);
    if (hasLeft) for (const { leases } of this.dispatchers.values()) leases.release(taker.workerId);
  }

  renew(workerId: string): void {
    this.renewals.renew(workerId, this.#services.clock.monotonicMs());
    this.#distribution?.renewed();
    const taker = this.takerOf(workerId);
    if (taker !== undefined) this.offer(taker);
  }

  /** Must be called when a worker has got more room. */
  offer(taker: Taker): void {
    if (this.takerOf(taker.workerId) !== taker) return;
    this.#changed.add(taker);
    if (this.#distribution === undefined) this.#takersWithRoom.add(taker);
    else for (const { consumers } of this.dispatchers.values()) consumers?.offer(taker);
    this.#schedule();
  }

  /** A worker that has stopped renewing would only lose the jobs. */
  isReady(taker: Taker, nowMs: number): boolean {
    const attached = this.#takers.get(taker.workerId);
    return attached?.taker === taker && taker.room > 0 && nowMs < attached.renewal.renewedMs + taker.leaseMs;
  }

  /** Hands a worker what is available now. */
  serveNow(taker: Taker): void {
    this.#polled();
    this.renewals.acquire(taker.workerId).renewedMs = this.#services.clock.monotonicMs();
    this.#serve(taker, taker.room);
    this.renewals.release(taker.workerId);
  }

  /** Calls `run` once, when jobs are available. The returned function cancels the call. */
  whenAvailable(run: () => void): () => void {
    this.visits += 1;
    this.#polled();
    this.#waiters.add(run);
    this.#schedule();
    return () => this.#waiters.delete(run);
  }

  added(dispatcher: Dispatcher): void {
    this.dispatchers.set(dispatcher.partition.partition, dispatcher);
    for (const taker of this.takers) {
      dispatcher.leases.remind(taker);
      dispatcher.consumers?.offer(taker);
    }
    dispatcher.wakeUnlessDormant();
  }

  removed(dispatcher: Dispatcher): void {
    this.dispatchers.delete(dispatcher.partition.partition);
    this.ready.delete(dispatcher);
    this.#woken.delete(dispatcher);
  }

  wake(dispatcher: Dispatcher): void {
    this.#woken.add(dispatcher);
    this.#schedule();
  }

  close(error: QuireError): void {
    this.#requester.stop();
    this.#tenantRequester?.stop();
    for (const party of [...this.takers, ...this.watchers]) party.end(error);
    this.#callWaiters();
  }

  #polled(): void {
    if (this.#isPolled) return;
    this.#isPolled = true;
    for (const dispatcher of this.dispatchers.values()) {
      if (!dispatcher.hasSkipped) continue;
      dispatcher.advance();
      if (dispatcher.backlog > 0) this.ready.add(dispatcher);
      dispatcher.wake();
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#services.scheduleDelivery(() => {
      this.#isScheduled = false;
      this.#round();
    });
  }

  #round(): void {
    const woken = [...this.#woken];
    this.#woken.clear();
    for (const dispatcher of woken) {
      dispatcher.advance();
      if (dispatcher.backlog > 0) this.ready.add(dispatcher);
    }
    if (this.#distribution === undefined) this.#deliver();
    const isCut = this.#distribution?.deliver(this.#services.clock.monotonicMs(), JOBS_PER_ROUND) === false;
    if (isCut) this.#schedule();
    for (const dispatcher of woken) dispatcher.offered(isCut);
    if (this.#onJobs !== undefined)
      for (const dispatcher of woken) if (dispatcher.backlog + dispatcher.leases.running > 0) this.#onJobs(dispatcher);
    const highest = highestOf(this.priorities);
    this.#tellWaiting(highest);
    if (highest >= 0) this.#callWaiters();
    this.#requester.check();
    if (!hasTenantLimits(this.info.settings)) return;
    this.#tenantRequester ??= new TenantRequester(this, this.#services);
    this.#tenantRequester.check();
  }

  #tellWaiting(highest: number): void {
    const changed = [...this.#changed];
    const isNews = highest !== this.#highest;
    this.#changed.clear();
    this.#highest = highest;
    if (this.#distribution !== undefined) return this.#distribution.tellWaiting(highest, changed);
    for (const taker of isNews ? this.takers : changed) taker.waiting(highest);
  }

  /** Spreads the available jobs over the workers that have room. */
  #deliver(): void {
    const nowMs = this.#services.clock.monotonicMs();
    this.#workerShare.advance(nowMs);
    let budget = JOBS_PER_ROUND;
    // A worker that is served goes to the end of the set, so this loop can reach it again.
    for (const taker of this.#takersWithRoom) {
      let available = 0;
      for (const dispatcher of this.ready) available += dispatcher.available;
      if (available === 0) return;
      if (budget <= 0) return this.#schedule();
      const share = this.#workerShare.of(available, this.#takersWithRoom.size);
      this.#takersWithRoom.delete(taker);
      if (!this.isReady(taker, nowMs)) continue;
      this.#changed.add(taker);
      budget -= this.#serve(taker, Math.min(taker.room, share)) || JOBS_PER_ROUND;
      this.#workerShare.served();
      if (taker.room > 0) this.#takersWithRoom.add(taker);
    }
  }

  /**
   * Leases up to `countMax` jobs to a worker, by priority across partitions, until one lease is full. Returns how many.
   */
  #serve(taker: Taker, countMax: number): number {
    const drafts = new Map<Dispatcher, LeaseDraft>();
    let count = 0;
    let bytes = 0;
    while (count < countMax && bytes < LeaseDraft.BYTES_MAX) {
      const priorities = this.#prioritiesIn(taker.partitions);
      const priority = this.#share.choose(priorities);
      const dispatcher = this.#nextWith(priority, taker.partitions);
      if (dispatcher === undefined) break;
      const draft = drafts.getOrInsertComputed(dispatcher, () => new LeaseDraft());
      draft.hasCompany = count > draft.offsets.length;
      bytes -= draft.bytes;
      const before = dispatcher.priorities;
      const picked = dispatcher.pick(draft, Math.min(countMax - count, this.#share.run(priorities)));
      this.#share.served(priorities, priority, picked);
      // A partition whose next job must run alone keeps its turn.
      if (!draft.isClosed && this.ready.delete(dispatcher)) this.ready.add(dispatcher);
      count += picked;
      bytes += draft.bytes;
      if (draft.isFull || (picked === 0 && dispatcher.available > 0 && dispatcher.priorities === before)) break;
    }
    for (const [dispatcher, draft] of drafts) if (draft.offsets.length > 0) dispatcher.grant(draft, taker);
    return count;
  }

  #prioritiesIn(partitions: Taker["partitions"]): PrioritySet {
    let priorities = 0;
    for (const dispatcher of this.ready)
      if (hasJobs(dispatcher, partitions)) priorities |= 1 << highestOf(dispatcher.priorities);
    return priorities;
  }

  /** Returns the next partition in turn whose highest priority is this one. */
  #nextWith(priority: number, partitions: Taker["partitions"]): Dispatcher | undefined {
    for (const dispatcher of this.ready) {
      if (dispatcher.backlog === 0) this.ready.delete(dispatcher);
      else if (hasJobs(dispatcher, partitions) && highestOf(dispatcher.priorities) === priority) return dispatcher;
    }
    return undefined;
  }

  #callWaiters(): void {
    const waiters = [...this.#waiters];
    this.#waiters.clear();
    for (const run of waiters) run();
  }
}
