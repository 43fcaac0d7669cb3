import { assert } from "../../base/assert.ts";
import { indexPlus, type LogIndex, logIndex, type Term } from "../../base/ids.ts";
import type { LogPosition, TermRun } from "./types.ts";

/**
 * Compares two logs by their last entries: first the terms, then the log indexes (safety rule 4). Negative if `a` is
 * less up to date.
 */
export const compareLogs = (a: LogPosition, b: LogPosition): number => a.term - b.term || a.index - b.index;

export interface LogViewOptions {
  readonly start: LogPosition;
  readonly lastIndex: LogIndex;
  readonly runs: readonly TermRun[];
}

/**
 * The properties of a log that consensus needs: its start and end, its synced part, and the term of every entry. Terms
 * are stored as term runs, so appending within a term allocates nothing, and finding the term of a recent entry needs
 * no search.
 */
export class LogView {
  #start: LogPosition;
  #lastIndex: LogIndex;
  #syncedIndex: LogIndex;
  #runs: TermRun[];

  /** @throws InvariantError if the options do not describe a valid log */
  constructor({ start, lastIndex, runs }: LogViewOptions) {
    assert(lastIndex >= start.index, "a log does not end before it starts");
    assert((runs[0]?.first ?? lastIndex + 1) === start.index + 1, "term runs begin right after the log start");
    assert((runs.at(-1)?.first ?? lastIndex) <= lastIndex, "the last term run begins within the log");
    let previous: TermRun = { term: start.term, first: start.index };
    for (const run of runs) {
      assert(run.first > previous.first && run.term >= previous.term, "term runs rise");
      previous = run;
    }
    this.#start = start;
    this.#lastIndex = lastIndex;
    this.#syncedIndex = lastIndex;
    this.#runs = [...runs];
  }

  /** The position just before the first entry. */
  get start(): LogPosition {
    return this.#start;
  }
  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }
  get lastTerm(): Term {
    return this.#runs.at(-1)?.term ?? this.#start.term;
  }
  get last(): LogPosition {
    return { index: this.#lastIndex, term: this.lastTerm };
  }
  get syncedIndex(): LogIndex {
    return this.#syncedIndex;
  }
  get synced(): LogPosition {
    const index = this.#syncedIndex;
    const term = this.termAt(index);
    assert(term !== undefined, "the last synced entry is part of the log");
    return { index, term };
  }

  /** Returns the term at `index`. Undefined before the log start and after the last entry. */
  termAt(index: LogIndex): Term | undefined {
    if (index > this.#lastIndex || index < this.#start.index) return undefined;
    const at = this.#runOf(index);
    return at < 0 ? this.#start.term : this.#runs[at]?.term;
  }

  /**
   * Returns the last position at or before `index` whose term is at most `term`. If another log has an entry of `term`
   * at `index`, the two logs differ in every entry after the returned position, up to and including `index`. The terms
   * before the log start are unknown, and count as `term`.
   */
  lastAtMost(index: LogIndex, term: Term): LogPosition {
    let at = index < this.#lastIndex ? index : this.#lastIndex;
    if (at < this.#start.index) return { index: at, term };
    for (let run = this.#runOf(at); run >= 0; run--) {
      const candidate = this.#runs[run];
      if (candidate === undefined) break;
      if (candidate.term <= term) return { index: at, term: candidate.term };
      at = indexPlus(candidate.first, -1);
    }
    if (this.#start.term <= term) return { index: at, term: this.#start.term };
    return { index: logIndex(Math.max(0, this.#start.index - 1)), term };
  }

  append(index: LogIndex, term: Term): void {
    assert(index === this.#lastIndex + 1, () => `entry ${index} follows ${this.#lastIndex}`);
    assert(term >= this.lastTerm, () => `term ${term} of entry ${index} is not below ${this.lastTerm}`);
    if (this.#runs.length === 0 || term > this.lastTerm) this.#runs.push({ term, first: index });
    this.#lastIndex = index;
  }

  truncate(from: LogIndex): void {
    assert(from > this.#start.index && from <= this.#lastIndex, "only entries of the log are truncated");
    this.#lastIndex = indexPlus(from, -1);
    if (this.#syncedIndex > this.#lastIndex) this.#syncedIndex = this.#lastIndex;
    while ((this.#runs.at(-1)?.first ?? 0) >= from) this.#runs.pop();
  }

  /**
   * Marks the entries through `last` as synced, unless they were replaced in the meantime. Returns whether the synced
   * part has grown.
   */
  markSynced(last: LogPosition): boolean {
    if (last.index <= this.#syncedIndex || this.termAt(last.index) !== last.term) return false;
    this.#syncedIndex = last.index;
    return true;
  }

  /** Drops the entries through `start`, which becomes the log start. */
  compact(start: LogPosition): void {
    if (start.index <= this.#start.index) return;
    assert(this.termAt(start.index) === start.term, "a new log start is an entry of the log");
    this.#runs = this.#runs.filter((_, at) => (this.#runs[at + 1]?.first ?? this.#lastIndex + 1) > start.index + 1);
    const first = this.#runs[0];
    if (first !== undefined && first.first <= start.index)
      this.#runs[0] = { term: first.term, first: indexPlus(start.index, 1) };
    this.#start = start;
    if (this.#syncedIndex < start.index) this.#syncedIndex = start.index;
  }

  /** Removes all entries. The log then begins after `start`, the position of an installed snapshot. */
  reset(start: LogPosition): void {
    this.#start = start;
    this.#lastIndex = start.index;
    this.#syncedIndex = start.index;
    this.#runs = [];
  }

  /** Returns the position in `#runs` of the run that contains `index`; -1 for the log start. */
  #runOf(index: LogIndex): number {
    let low = 0;
    let high = this.#runs.length - 1;
    if (high < 0 || index >= (this.#runs[high]?.first ?? Number.POSITIVE_INFINITY)) return high;
    while (low <= high) {
      const middle = (low + high) >> 1;
      if ((this.#runs[middle]?.first ?? 0) <= index) low = middle + 1;
      else high = middle - 1;
    }
    return high;
  }
}
