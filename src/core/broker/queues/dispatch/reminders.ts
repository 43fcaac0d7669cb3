import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { Taker } from "../queues-port.ts";
import type { GroupState } from "../state/group-state.ts";
import type { DispatcherGroup } from "./dispatcher-group.ts";

/**
 * The number of jobs after which other work may run. A new leader with a million running jobs must serve new ones
 * meanwhile.
 */
const JOBS_PER_SLICE = 2_000;

/** Tells workers which jobs they have in one partition, so that they return those that they have never received. */
export class Reminders {
  readonly #partition: LedQueuePartition;
  readonly #group: DispatcherGroup;
  readonly #state: GroupState;
  /** The ids of leases. The workers take turns, because one that hears nothing for its lease time stops its jobs. */
  readonly #due = new LazyMap<Taker, Fifo<number>>();
  #budget = JOBS_PER_SLICE;

  constructor(partition: LedQueuePartition, group: DispatcherGroup, state: GroupState) {
    this.#partition = partition;
    this.#group = group;
    this.#state = state;
  }

  /** The lease must be applied. The worker learns which jobs the lease has when the reminder is sent. */
  add(taker: Taker, leaseId: number): void {
    const leaseIds = this.#due.get(taker) ?? new Fifo();
    leaseIds.push(leaseId);
    this.#due.set(taker, leaseIds);
    this.#sendSome();
  }

  close(): void {
    this.#due.clear();
  }

  #sendSome(): void {
    for (const [taker, leaseIds] of this.#due) {
      if (this.#budget <= 0) return;
      if (this.#budget === JOBS_PER_SLICE) this.#partition.services.clock.soon(() => this.#nextSlice());
      const leaseId = leaseIds.shift() as number;
      this.#due.delete(taker);
      if (leaseIds.size > 0) this.#due.set(taker, leaseIds);
      this.#budget -= 1 + this.#send(taker, leaseId);
    }
  }

  #nextSlice(): void {
    this.#budget = JOBS_PER_SLICE;
    this.#sendSome();
  }

  /** Returns the number of jobs. */
  #send(taker: Taker, leaseId: number): number {
    const { leases, tried } = this.#state;
    const { partition } = this.#partition;
    const offsets = this.#group.takerOf(taker.workerId) === taker ? leases.get(leaseId)?.jobs.offsets : undefined;
    if (offsets === undefined) return 0;
    taker.remind({ partition, leaseId, offsets });
    const cancelled = tried.all.size === 0 ? [] : offsets.filter((offset) => tried.get(offset)?.isCancelled === true);
    if (cancelled.length > 0) taker.revoke({ partition, leaseId, offsets: cancelled }, "cancelled");
    const { replaced } = this.#partition.state.idEffects;
    const outdated = replaced.size === 0 ? [] : offsets.filter((offset) => replaced.has(offset));
    if (outdated.length > 0) taker.askBack?.({ partition, leaseId, offsets: outdated });
    return offsets.length;
  }
}
