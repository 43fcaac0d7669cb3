import { EMPTY, type JobSlots } from "./job-slots.ts";

/** No job is sorted while at most this many wait. */
const SHORT_JOBS_MAX = 256;
/** The number of jobs with which a tenant may pass at a time. Its further jobs are a backlog. */
const PASSING_JOBS_MAX = 4;
const TENANTS_MAX = 1_024;
/**
 * At `TENANTS_MAX`, sorting pauses until this many jobs have left. Most jobs of a topic with very many keys are
 * therefore never counted.
 */
const PAUSE_JOBS = 16 * TENANTS_MAX;
const SORTED_AT_ONCE = 2_000;

/** The numbers of a tenant's jobs in the two sorted lists. Its passing jobs are older than its backlog. */
interface TenantCounts {
  readonly tenant: number;
  passing: number;
  backlog: number;
}

/**
 * Keeps jobs in the order of their arrival, except that tenants with few jobs pass the backlogs of the others in every
 * second turn. The jobs of one tenant keep their order. All backlogs share one list, because turns among them would
 * read the log in as many places as there are tenants.
 */
export class Arrivals {
  readonly #slots: JobSlots;
  readonly #tenants = new Map<number, TenantCounts>();
  /** The entry of `#tenants` that was used last. Jobs without keys and tenants therefore need no lookup. */
  #last: TenantCounts | undefined;
  #passing = EMPTY;
  #backlog = EMPTY;
  /** Newer than the jobs of both other lists. */
  #unsorted = EMPTY;
  /** The tenant of all jobs, while they have the same one. No job is sorted then, because none could pass. */
  #onlyTenant: number | undefined;
  #pauseJobs = 0;
  #hasPassed = false;
  size = 0;

  constructor(slots: JobSlots) {
    this.#slots = slots;
  }

  /** False if the jobs may belong to several tenants. */
  get hasOneTenant(): boolean {
    return this.#onlyTenant !== undefined;
  }

  push(slot: number): void {
    const tenant = this.#slots.tenants[slot] as number;
    if (this.size === 0) {
      this.#pauseJobs = 0;
      this.#onlyTenant = tenant;
    } else if (this.hasOneTenant && tenant !== this.#onlyTenant) this.#endOnlyTenant();
    this.#unsorted = this.#slots.withLast(this.#unsorted, slot);
    this.size += 1;
    this.sort();
  }

  /** Sorts a bounded number of further jobs into passing ones and backlogs. */
  sort(): void {
    if (this.size <= SHORT_JOBS_MAX || this.hasOneTenant) return;
    for (let left = SORTED_AT_ONCE; left > 0 && this.#pauseJobs === 0 && this.#unsorted !== EMPTY; left--) {
      if (this.#tenants.size === TENANTS_MAX) this.#pauseJobs = PAUSE_JOBS;
      else this.#place(this.#shiftUnsorted());
    }
  }

  /** Removes and returns the next job. There must be one. */
  shift(): number {
    this.size -= 1;
    if (this.#pauseJobs > 0) this.#pauseJobs -= 1;
    if (this.#tenants.size === 0) return this.#shiftUnsorted();
    const slots = this.#slots;
    this.#hasPassed = this.#isPassingNext();
    const slot = slots.first(this.#hasPassed ? this.#passing : this.#backlog);
    const counts = this.#countsOf(slot);
    if (this.#hasPassed) {
      this.#passing = slots.withoutFirst(this.#passing);
      counts.passing -= 1;
    } else {
      this.#backlog = slots.withoutFirst(this.#backlog);
      counts.backlog -= 1;
    }
    if (counts.passing + counts.backlog === 0) {
      this.#tenants.delete(counts.tenant);
      this.#last = undefined;
    }
    return slot;
  }

  /**
   * Sorts the jobs of the only tenant in constant time, so that the first job of another tenant need not wait for that.
   */
  #endOnlyTenant(): void {
    this.#onlyTenant = undefined;
    if (this.size <= SHORT_JOBS_MAX) return;
    for (let left = PASSING_JOBS_MAX; left > 0; left--) this.#place(this.#shiftUnsorted());
    this.#countsOf(this.#slots.first(this.#unsorted)).backlog = this.size - PASSING_JOBS_MAX;
    this.#backlog = this.#unsorted;
    this.#unsorted = EMPTY;
  }

  #isPassingNext(): boolean {
    if (this.#passing === EMPTY) return false;
    return this.#backlog === EMPTY || !this.#hasPassed || this.#countsOf(this.#slots.first(this.#backlog)).passing > 0;
  }

  #place(slot: number): void {
    const counts = this.#countsOf(slot);
    if (counts.backlog === 0 && counts.passing < PASSING_JOBS_MAX) {
      this.#passing = this.#slots.withLast(this.#passing, slot);
      counts.passing += 1;
    } else {
      this.#backlog = this.#slots.withLast(this.#backlog, slot);
      counts.backlog += 1;
    }
  }

  #shiftUnsorted(): number {
    const slot = this.#slots.first(this.#unsorted);
    this.#unsorted = this.#slots.withoutFirst(this.#unsorted);
    return slot;
  }

  #countsOf(slot: number): TenantCounts {
    const tenant = this.#slots.tenants[slot] as number;
    if (this.#last?.tenant === tenant) return this.#last;
    let counts = this.#tenants.get(tenant);
    if (counts === undefined) {
      counts = { tenant, passing: 0, backlog: 0 };
      this.#tenants.set(tenant, counts);
    }
    this.#last = counts;
    return counts;
  }
}
