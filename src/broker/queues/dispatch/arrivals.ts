import { EMPTY, type JobSlots } from "./job-slots.js";

/** No job is sorted while at most this many wait. */
const SHORT_JOBS_MAX = 256;
/** The number of jobs with which a flow may pass at a time. Its further jobs are a backlog. */
const PASSING_JOBS_MAX = 4;
const FLOWS_MAX = 1_024;
/** At `FLOWS_MAX`, sorting pauses until this many jobs have left. Most jobs of a topic with very many keys are therefore never counted. */
const PAUSE_JOBS = 16 * FLOWS_MAX;
const SORTED_AT_ONCE = 2_000;

/** The numbers of a flow's jobs in the two sorted lists. Its passing jobs are older than its backlog. */
interface FlowCounts {
  readonly flow: number;
  passing: number;
  backlog: number;
}

/**
 * Keeps jobs in the order of their arrival, except that flows with few jobs pass the backlogs of the others in every second turn. The jobs of one flow keep
 * their order. All backlogs share one list, because turns among them would read the log in as many places as there are flows.
 */
export class Arrivals {
  readonly #slots: JobSlots;
  readonly #flows = new Map<number, FlowCounts>();
  /** The entry of `#flows` that was used last. Jobs without keys and tenants therefore need no lookup. */
  #last: FlowCounts | undefined;
  #passing = EMPTY;
  #backlog = EMPTY;
  /** Newer than the jobs of both other lists. */
  #unsorted = EMPTY;
  /** The flow of all jobs, while they have the same one. No job is sorted then, because none could pass. */
  #onlyFlow: number | undefined;
  #pauseJobs = 0;
  #hasPassed = false;
  size = 0;

  constructor(slots: JobSlots) {
    this.#slots = slots;
  }

  /** False if the jobs may belong to several flows. */
  get hasOneFlow(): boolean {
    return this.#onlyFlow !== undefined;
  }

  push(slot: number): void {
    const flow = this.#slots.flows[slot] as number;
    if (this.size === 0) {
      this.#pauseJobs = 0;
      this.#onlyFlow = flow;
    } else if (this.hasOneFlow && flow !== this.#onlyFlow) this.#endOnlyFlow();
    this.#unsorted = this.#slots.withLast(this.#unsorted, slot);
    this.size += 1;
    this.sort();
  }

  /** Sorts a bounded number of further jobs into passing ones and backlogs. */
  sort(): void {
    if (this.size <= SHORT_JOBS_MAX || this.hasOneFlow) return;
    for (let left = SORTED_AT_ONCE; left > 0 && this.#pauseJobs === 0 && this.#unsorted !== EMPTY; left--) {
      if (this.#flows.size === FLOWS_MAX) this.#pauseJobs = PAUSE_JOBS;
      else this.#place(this.#shiftUnsorted());
    }
  }

  /** Removes and returns the next job. There must be one. */
  shift(): number {
    this.size -= 1;
    if (this.#pauseJobs > 0) this.#pauseJobs -= 1;
    if (this.#flows.size === 0) return this.#shiftUnsorted();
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
      this.#flows.delete(counts.flow);
      this.#last = undefined;
    }
    return slot;
  }

  /** Sorts the jobs of the only flow in constant time, so that the first job of another flow need not wait for that. */
  #endOnlyFlow(): void {
    this.#onlyFlow = undefined;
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

  #countsOf(slot: number): FlowCounts {
    const flow = this.#slots.flows[slot] as number;
    if (this.#last?.flow === flow) return this.#last;
    let counts = this.#flows.get(flow);
    if (counts === undefined) {
      counts = { flow, passing: 0, backlog: 0 };
      this.#flows.set(flow, counts);
    }
    this.#last = counts;
    return counts;
  }
}
