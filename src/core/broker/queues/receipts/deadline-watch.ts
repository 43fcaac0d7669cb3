import { InFlightMap } from "../../../../base/algorithms/in-flight-map.ts";
import type { Expiring, Slot } from "../../partition/deadlines.ts";
import type { QueueServices } from "../queue-services.ts";
import type { Attempt } from "../queues-port.ts";
import type { GroupState } from "../state/group-state.ts";
import type { Deadline, LeaseDeadlines } from "../state/lease-deadlines.ts";

/**
 * A new leader adds this to every deadline. It covers the difference of the clocks, and acknowledgements that have
 * waited for the election.
 */
const GRACE_MS = 2_000;
/** The pause while the cluster time is unknown, and after a failed expiry. */
const RETRY_MS = 1_000;
/** Bounds the number of slots in `Deadlines`, which visits all of them in each period. */
const TIMER_MS_MAX = 30_000;

interface End {
  /** By the monotonic clock. */
  readonly atMs: number;
  /** The cluster time at which an inherited deadline ends, if that is earlier. */
  readonly untilMs?: number;
}

interface Watched extends Expiring {
  readonly id: number;
  readonly attempt: Attempt | undefined;
  common: End;
  changed: Map<number, End> | undefined;
  slot: Slot | undefined;
}

/** Ends the attempt of jobs, and calls `done` when that is applied or has failed. */
type Overdue = (lease: number, offsets: readonly number[], done: (hasFailed: boolean) => void) => void;

export function deadlineAfter({ nowMs }: QueueServices, forMs: number): Deadline {
  const now = nowMs();
  return { untilMs: now && now + forMs, forMs };
}

/** Watches the leases with deadlines in one group and partition. */
export class DeadlineWatch {
  readonly #services: QueueServices;
  readonly #state: GroupState;
  readonly #overdue: Overdue;
  readonly #leases = new InFlightMap<number, Watched>();
  readonly #byAttempt = new InFlightMap<string, Watched>();

  constructor(services: QueueServices, state: GroupState, overdue: Overdue) {
    this.#services = services;
    this.#state = state;
    this.#overdue = overdue;
  }

  /** Returns the lease of an earlier call of the attempt. It may not be applied yet. */
  formerLeaseOf({ id, call, sentAt }: Attempt): number | undefined {
    const lease = this.#byAttempt.get(id);
    // A call that the client has given up can arrive after its repetition, whose jobs the client is working on.
    return lease?.attempt && lease.attempt.call !== call && lease.attempt.sentAt <= sentAt ? lease.id : undefined;
  }

  /** Adds a proposed lease. Its time begins with `start`, when the worker gets the jobs. */
  add(id: number, attempt: Attempt | undefined): void {
    const lease: Watched = {
      id,
      attempt,
      common: { atMs: Number.POSITIVE_INFINITY },
      changed: undefined,
      slot: undefined,
      expire: () => this.#check(lease),
    };
    this.#leases.set(id, lease);
    if (attempt !== undefined) this.#byAttempt.set(attempt.id, lease);
  }

  start(id: number, forMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.common = this.#endAfter(forMs);
    this.#checkAfter(lease, forMs);
  }

  /** Adds a lease of an earlier leader. */
  inherit(id: number, deadlines: LeaseDeadlines): void {
    const endOf = ({ untilMs, forMs }: Deadline): End => ({
      ...this.#endAfter(forMs + GRACE_MS),
      ...(untilMs > 0 && { untilMs: untilMs + GRACE_MS }),
    });
    this.add(id, deadlines.attempt);
    const lease = this.#leases.get(id) as Watched;
    lease.common = endOf(deadlines);
    lease.changed =
      deadlines.changed &&
      new Map(Object.entries(deadlines.changed).map(([offset, deadline]) => [Number(offset), endOf(deadline)]));
    this.#checkAfter(lease, GRACE_MS);
  }

  /**
   * Call it when the step is proposed. Otherwise the former deadline could end a job right after its change was
   * accepted.
   */
  change(id: number, offsets: readonly number[], forMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    const end = this.#endAfter(forMs);
    lease.changed ??= new Map();
    for (const offset of offsets) lease.changed.set(offset, end);
    this.#checkAfter(lease, 0);
  }

  delete(id: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.slot?.delete(lease);
    this.#leases.delete(id);
    if (lease.attempt !== undefined && this.#byAttempt.get(lease.attempt.id) === lease)
      this.#byAttempt.delete(lease.attempt.id);
  }

  close(): void {
    for (const [id] of this.#leases) this.delete(id);
  }

  #endAfter(forMs: number): End {
    return { atMs: this.#services.clock.monotonicMs() + forMs };
  }

  #checkAfter(lease: Watched, delayMs: number): void {
    lease.slot?.delete(lease);
    if (this.#leases.get(lease.id) === lease)
      lease.slot = this.#services.deadlines.add(lease, Math.min(delayMs, TIMER_MS_MAX));
  }

  #check(lease: Watched): void {
    const monotonicMs = this.#services.clock.monotonicMs();
    const nowMs = this.#services.nowMs();
    const leftMsOf = (offset: number): number => {
      const { atMs, untilMs = Number.POSITIVE_INFINITY } = lease.changed?.get(offset) ?? lease.common;
      return Math.min(atMs - monotonicMs, nowMs === 0 ? RETRY_MS : untilMs - nowMs);
    };
    const stored = this.#state.leases.get(lease.id);
    for (const offset of lease.changed?.keys() ?? []) if (stored?.find(offset) === -1) lease.changed?.delete(offset);
    // The end of its transaction settles a held job.
    const offsets = stored?.jobs.offsets.filter((offset) => !this.#state.held.has(offset)) ?? [];
    const overdue = offsets.filter((offset) => leftMsOf(offset) <= 0);
    if (overdue.length > 0)
      this.#overdue(lease.id, overdue, (hasFailed) => this.#checkAfter(lease, hasFailed ? RETRY_MS : 0));
    else this.#checkAfter(lease, Math.min(...offsets.map(leftMsOf)));
  }
}
