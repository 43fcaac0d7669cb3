import type { Timer } from "../../../base/ports.ts";
import { isLimited } from "../../../base/queues/queue-settings.ts";
import type { QueueGroupInfo } from "../../cluster/queue-info.ts";
import type { Dispatcher } from "./dispatch/dispatcher.ts";
import type { QueueServices } from "./queue-services.ts";
import type { Allocation, Demand } from "./queues-port.ts";

/** The pauses between two reports: while jobs wait or run, and otherwise. */
const BUSY_MS = 25;
const IDLE_MS = 1_000;
/** An allocation is used for at most this time after its request was sent. `LimitAllocator` relies on it. */
export const ALLOCATION_MS = 2_000;
/** Workers that poll count as present for this time after their last request. */
const DEMAND_MS = 2_000;

interface LimitedQueue {
  readonly info: QueueGroupInfo;
  readonly dispatchers: ReadonlyMap<number, Dispatcher>;
  readonly hasDemand: boolean;
}

/**
 * Tells the controller regularly what the partitions of one group on this broker need of the group's limits, and gives
 * them the shares that it allocates.
 */
export class LimitRequester {
  readonly #queue: LimitedQueue;
  readonly #services: QueueServices;
  #next: { readonly timer: Timer; readonly isIdle: boolean } | undefined;
  #expiry: Timer | undefined;
  #demandUntilMs = 0;
  #reports = 0;
  #isAsking = false;
  #isStopped = false;

  constructor(queue: LimitedQueue, services: QueueServices) {
    this.#queue = queue;
    this.#services = services;
  }

  /** Reports now if the limits are new, or if jobs have arrived in an idle group. */
  check(): void {
    if (!isLimited(this.#queue.info.settings)) return;
    if (this.#queue.hasDemand) this.#demandUntilMs = this.#services.clock.monotonicMs() + DEMAND_MS;
    if (this.#next === undefined || (this.#next.isIdle && this.#isBusy)) this.#report();
  }

  stop(): void {
    this.#isStopped = true;
    this.#next?.timer.cancel();
    this.#expiry?.cancel();
  }

  get #isBusy(): boolean {
    return [...this.#queue.dispatchers.values()].some(
      (dispatcher) => dispatcher.leases.running + this.#wantedBy(dispatcher) > 0,
    );
  }

  #wantedBy({ backlog, priorities }: Dispatcher): number {
    return priorities !== 0 && (this.#queue.hasDemand || this.#services.clock.monotonicMs() < this.#demandUntilMs)
      ? backlog
      : 0;
  }

  #report(): void {
    if (this.#isAsking || this.#isStopped) return;
    this.#next?.timer.cancel();
    this.#next = undefined;
    const dispatchers = [...this.#queue.dispatchers.values()];
    if (dispatchers.length === 0 || !isLimited(this.#queue.info.settings)) return;
    const { clock, queueCluster, logger } = this.#services;
    const untilMs = clock.monotonicMs() + ALLOCATION_MS;
    this.#reports += 1;
    const demands = dispatchers.map((dispatcher) => this.#demandOf(dispatcher));
    this.#isAsking = true;
    queueCluster()
      .requestAllocations(this.#queue.info.id, demands)
      .then(
        (allocations) => this.#adopt(dispatchers, allocations, untilMs),
        (error: unknown) =>
          logger.debug(
            { group: this.#queue.info.name, error },
            "no share of the group's limits was allocated; asking again",
          ),
      )
      .finally(() => {
        this.#isAsking = false;
        const isIdle = !this.#isBusy;
        if (!this.#isStopped)
          this.#next = { isIdle, timer: clock.after(isIdle ? IDLE_MS : BUSY_MS, () => this.#report()) };
      });
  }

  /** Gives back what the partition does not need, before it reports what it holds. */
  #demandOf(dispatcher: Dispatcher): Demand {
    const { allowance, leases, priorities, partition, state } = dispatcher;
    const nowMs = this.#services.nowMs() || this.#services.clock.wallMs();
    const { running } = leases;
    const wanted = this.#wantedBy(dispatcher);
    const unusedStarts = allowance.starts + allowance.returnedStarts;
    allowance.running = Math.min(allowance.running, running + wanted);
    allowance.starts = 0;
    allowance.returnedStarts = 0;
    return {
      partition: partition.partition,
      term: partition.term,
      report: this.#reports,
      held: Math.max(running, allowance.running),
      running,
      wanted,
      priorities,
      unusedStarts,
      ...(state.lastStartMs > 0 && { sinceStartMs: Math.max(0, nowMs - state.lastStartMs) }),
    };
  }

  #adopt(dispatchers: readonly Dispatcher[], allocations: readonly Allocation[], untilMs: number): void {
    const { clock } = this.#services;
    const leftMs = untilMs - clock.monotonicMs();
    if (leftMs <= 0 || this.#isStopped) return;
    const byPartition = new Map(allocations.map((allocation) => [allocation.partition, allocation]));
    for (const dispatcher of dispatchers) {
      const { running = 0, starts = 0 } = byPartition.get(dispatcher.partition.partition) ?? {};
      Object.assign(dispatcher.allowance, { running, starts });
      if (dispatcher.available > 0) dispatcher.wake();
    }
    this.#expiry?.cancel();
    this.#expiry = clock.after(leftMs, () => {
      for (const { allowance } of dispatchers) Object.assign(allowance, { running: 0, starts: 0 });
    });
  }
}
