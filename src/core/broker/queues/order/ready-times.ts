import { firstPosition } from "../../formats/first-position.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";

/** More than the keys that an ancestor names. */
const CACHED_MARKS_MAX = 100_000;
const RUNS_MIN = 1_024;

interface Ready {
  readonly ms: number;
  /** Whether it has taken its place among the jobs of its key later than it was written. */
  readonly isLate: boolean;
}

/**
 * Tells when a job has taken its place among the jobs of its key: when it was accepted, or when it became due. These
 * times merge the jobs of a key in several partitions into the order that one partition would have.
 */
export class ReadyTimes {
  readonly #dispatcher: Dispatcher;
  readonly #marked = new Map<number, Ready>();
  /** The found records without marks, in runs that were accepted at the same time. */
  #runs: { readonly from: number; readonly ms: number }[] = [];
  #sweepAt = RUNS_MIN;

  constructor(dispatcher: Dispatcher) {
    this.#dispatcher = dispatcher;
  }

  /** Notes a found record without a mark. */
  accepted(offset: number, ms: number): void {
    const last = this.#runs.at(-1);
    if (last !== undefined && (offset <= last.from || ms === last.ms)) return;
    if (this.#runs.push({ from: offset, ms }) < this.#sweepAt) return;
    const { state } = this.#dispatcher;
    this.#runs = this.#runs.filter(
      ({ from }, at, runs) => state.nextUnfinished(from) < (runs[at + 1]?.from ?? offset + 1),
    );
    this.#sweepAt = Math.max(RUNS_MIN, 2 * this.#runs.length);
  }

  /** The time is infinite if it is unknown, as for a retried dead letter. */
  of(offset: number): Ready {
    const { state, partition } = this.#dispatcher;
    const tried = state.tried.get(offset);
    if (tried !== undefined) return { ms: tried.dueMs || Number.POSITIVE_INFINITY, isLate: !tried.holdsKey };
    if (partition.state.marks.offsets.has(offset)) return this.#marked.get(offset) ?? this.#readMark(offset);
    const runs = this.#runs;
    const run = runs[firstPosition(runs.length, (at) => (runs[at]?.from as number) > offset) - 1];
    return { ms: run?.ms ?? Number.POSITIVE_INFINITY, isLate: false };
  }

  #readMark(offset: number): Ready {
    if (this.#marked.size >= CACHED_MARKS_MAX) this.#marked.clear();
    this.#dispatcher.partition.state.marks.forEach(offset, offset + 1, ({ timeMs, isDelayed }) => {
      this.#marked.set(offset, { ms: timeMs, isLate: isDelayed });
    });
    return this.#marked.get(offset) as Ready;
  }
}
