import { fromDifferences, toDifferences } from "../../formats/bytes.ts";
import type { TenantState } from "../tenants/tenant-state.ts";
import type { Deadline, LeaseDeadlines } from "./lease-deadlines.ts";
import type { OwnRetries } from "./own-retries.ts";

export interface LeaseTerms {
  readonly id: number;
  readonly worker: string;
  readonly leaseMs: number;
  /** The cluster time of the grant. */
  readonly sinceMs: number;
  readonly retries?: readonly OwnRetries[] | undefined;
  readonly deadlines?: LeaseDeadlines | undefined;
}

/**
 * The jobs of a lease, sorted by offset. `priorities` is undefined if all are 0, and `keys` if the group is not
 * ordered.
 */
export interface LeasedJobs {
  readonly offsets: readonly number[];
  readonly priorities?: readonly number[] | undefined;
  readonly keys?: readonly number[] | undefined;
  /** Only if the jobs were leased under limits for each tenant. */
  readonly tenants?: readonly number[] | undefined;
}

export type SavedLease = LeaseTerms & LeasedJobs;

/** Returns the jobs at the positions for which `isKept` is true. */
export function someJobs(
  { offsets, priorities, keys, tenants }: LeasedJobs,
  isKept: (offset: number) => boolean,
): LeasedJobs {
  const kept = offsets.map(isKept);
  const filter = (_: number, at: number): boolean => kept[at] === true;
  return kept.includes(false)
    ? {
        offsets: offsets.filter(filter),
        priorities: priorities?.filter(filter),
        keys: keys?.filter(filter),
        tenants: tenants?.filter(filter),
      }
    : { offsets, priorities, keys, tenants };
}

type Distances = number[] | Int16Array;
/** A typed array takes 2 bytes for a job instead of 8, but 140 more for itself. */
const TYPED_JOBS_MIN = 24;

function distancesOf(offsets: readonly number[], base: number): Distances {
  if (offsets.length < TYPED_JOBS_MIN || (offsets.at(-1) as number) - base >= 2 ** 15)
    return offsets.map((offset) => offset - base);
  const distances = new Int16Array(offsets.length);
  for (let at = 0; at < offsets.length; at++) distances[at] = (offsets[at] as number) - base;
  return distances;
}

/** Jobs of one partition that were handed to a worker together. They are settled one by one. */
export class Lease implements LeaseTerms {
  readonly id: number;
  readonly worker: string;
  readonly leaseMs: number;
  readonly sinceMs: number;
  readonly retries: readonly OwnRetries[] | undefined;
  /** Undefined if the worker renews the lease, whose deadline is then known only to the leader. */
  deadlines: LeaseDeadlines | undefined;
  /** The lowest offset of the grant. */
  readonly #base: number;
  /** Each offset minus `#base`. A settled job has `-1 - distance`, which keeps the list searchable. */
  #distances: Distances;
  #priorities: readonly number[] | undefined;
  #keys: readonly number[] | undefined;
  #tenants: readonly number[] | undefined;
  readonly #tenantState: TenantState | undefined;
  #size: number;

  constructor(
    { id, worker, leaseMs, sinceMs, retries, deadlines }: LeaseTerms,
    { offsets, priorities, keys, tenants }: LeasedJobs,
    tenantState?: TenantState,
  ) {
    this.id = id;
    this.worker = worker;
    this.leaseMs = leaseMs;
    this.sinceMs = sinceMs;
    this.retries = retries;
    this.deadlines = deadlines;
    this.#base = offsets[0] ?? 0;
    this.#distances = distancesOf(offsets, this.#base);
    this.#priorities = priorities;
    this.#keys = keys;
    this.#tenants = tenants;
    this.#tenantState = tenantState;
    this.#size = offsets.length;
  }

  static restore(saved: SavedLease, tenantState?: TenantState): Lease {
    return new Lease(saved, { ...saved, offsets: fromDifferences(saved.offsets) }, tenantState);
  }

  /** The number of jobs that are not settled. */
  get size(): number {
    return this.#size;
  }

  /** The jobs that are not settled. */
  get jobs(): LeasedJobs {
    const offsets: number[] = [];
    for (const distance of this.#distances) if (distance >= 0) offsets.push(this.#base + distance);
    const isUnsettled = (_: number, at: number): boolean => (this.#distances[at] as number) >= 0;
    const tenants = this.#tenants && { tenants: this.#tenants.filter(isUnsettled) };
    return {
      offsets,
      priorities: this.#priorities?.filter(isUnsettled),
      keys: this.#keys?.filter(isUnsettled),
      ...tenants,
    };
  }

  /** Returns the position of an unsettled job, or -1. The position is valid until the next call to `compact`. */
  find(offset: number): number {
    const distances = this.#distances;
    const distance = offset - this.#base;
    let low = 0;
    let high = distances.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const found = distances[middle] as number;
      if (found === distance) return distance < 0 ? -1 : middle;
      if ((found < 0 ? -1 - found : found) > distance) high = middle;
      else low = middle + 1;
    }
    return -1;
  }

  /**
   * Like `find`, for the first job of a range. Returns -1 unless all offsets of the range are unsettled jobs of this
   * lease.
   */
  findRun(from: number, to: number): number {
    const first = this.find(from);
    for (let at = 1; first >= 0 && at < to - from; at++)
      if (this.#distances[first + at] !== from - this.#base + at) return -1;
    return first;
  }

  priorityAt(position: number): number {
    return this.#priorities?.[position] ?? 0;
  }

  keyAt(position: number): number {
    return this.#keys?.[position] ?? 0;
  }

  tenantAt(position: number): number {
    return this.#tenants?.[position] ?? 0;
  }

  /** Changes the deadline of unsettled jobs, and returns the other offsets. */
  changeDeadline(offsets: readonly number[], { untilMs, forMs }: Deadline): readonly number[] {
    if (this.deadlines === undefined) return offsets;
    const changes = offsets
      .filter((offset) => this.find(offset) >= 0)
      .map((offset) => [offset, { untilMs, forMs }] as const);
    this.deadlines = { ...this.deadlines, changed: { ...this.deadlines.changed, ...Object.fromEntries(changes) } };
    return offsets.filter((offset) => this.find(offset) < 0);
  }

  /** Settles `count` consecutive jobs. */
  remove(position: number, count = 1): void {
    const distances = this.#distances;
    const end = position + count;
    // V8 calls into its runtime for each element if one assignment meets both typed and plain arrays.
    if (distances instanceof Int16Array)
      for (let at = position; at < end; at++) distances[at] = -1 - (distances[at] as number);
    else for (let at = position; at < end; at++) distances[at] = -1 - (distances[at] as number);
    this.#size -= count;
    const observer = this.#tenants && this.#tenantState?.observer;
    if (observer !== undefined) for (let at = position; at < end; at++) observer.ended(this.tenantAt(at));
  }

  /** Frees the memory of settled jobs if they are many. */
  compact(): void {
    if (this.#size * 3 >= this.#distances.length * 2) return;
    const { offsets, priorities, keys, tenants } = this.jobs;
    this.#distances = distancesOf(offsets, this.#base);
    // A filtered array has spare capacity, and its copy has none.
    this.#priorities = priorities?.slice();
    this.#keys = keys?.slice();
    this.#tenants = tenants?.slice();
    this.deadlines = this.#unsettledDeadlines();
  }

  save(): SavedLease {
    const { id, worker, leaseMs, sinceMs, retries, jobs } = this;
    const deadlines = this.#unsettledDeadlines();
    return { id, worker, leaseMs, sinceMs, retries, deadlines, ...jobs, offsets: toDifferences(jobs.offsets) };
  }

  #unsettledDeadlines(): LeaseDeadlines | undefined {
    const { deadlines } = this;
    if (deadlines?.changed === undefined) return deadlines;
    return {
      ...deadlines,
      changed: Object.fromEntries(
        Object.entries(deadlines.changed).filter(([offset]) => this.find(Number(offset)) >= 0),
      ),
    };
  }
}
