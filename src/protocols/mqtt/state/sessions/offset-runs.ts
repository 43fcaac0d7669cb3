/**
 * Rising offsets as runs of consecutive ones. Each offset has an ordinal, which stays the same when older ones are
 * removed. A reader's position is an ordinal, so the length of its backlog is a subtraction.
 */
export class OffsetRuns {
  /** For each run: the ordinal after its end, and the offset after its end. */
  #ends: number[];
  /** The runs at the beginning of `#ends` that are removed. */
  #removed = 0;
  /** The ordinal of the oldest offset. */
  #first: number;

  constructor(first = 0, ends: number[] = []) {
    this.#first = first;
    this.#ends = ends;
  }

  get first(): number {
    return this.#first;
  }

  /** The ordinal that the next offset gets. */
  get end(): number {
    return this.#ends.at(-2) ?? this.#first;
  }

  get runs(): number {
    return this.#ends.length / 2 - this.#removed;
  }

  /** The arguments of the constructor for a copy. */
  get row(): [first: number, ends: number[]] {
    return [this.#first, this.#ends.slice(2 * this.#removed)];
  }

  append(offset: number, count: number): void {
    const ends = this.#ends;
    const end = this.end + count;
    const at = ends.at(-1) === offset ? ends.length - 2 : ends.length;
    // A literal has no spare capacity, and most backlogs of a fleet have one run.
    if (at === 0) this.#ends = [end, offset + count];
    else [ends[at], ends[at + 1]] = [end, offset + count];
  }

  /** Returns Infinity at `end`. */
  offsetAt(ordinal: number): number {
    const at = 2 * this.#runWith(0, ordinal);
    return at === this.#ends.length
      ? Number.POSITIVE_INFINITY
      : (this.#ends[at + 1] as number) - ((this.#ends[at] as number) - ordinal);
  }

  /** Returns the ordinal of the first offset that is not below the given one. */
  ordinalOf(offset: number): number {
    const ends = this.#ends;
    const at = 2 * this.#runWith(1, offset);
    if (at === ends.length) return this.end;
    return Math.max(this.#first, ends[at - 2] ?? 0, (ends[at] as number) - ((ends[at + 1] as number) - offset));
  }

  /** Returns the ordinal after the oldest `count` runs, at least one. */
  ordinalAfterRuns(count: number): number {
    return this.#ends[2 * (this.#removed + count - 1)] ?? this.end;
  }

  removeBefore(ordinal: number): void {
    this.#removed = this.#runWith(0, ordinal);
    this.#first = ordinal;
    if (this.#removed < this.runs) return;
    this.#ends = this.#ends.slice(2 * this.#removed);
    this.#removed = 0;
  }

  /** Returns the first run that ends after an ordinal (column 0) or an offset (column 1). */
  #runWith(column: 0 | 1, value: number): number {
    let low = this.#removed;
    let high = this.#ends.length / 2;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#ends[2 * middle + column] as number) > value) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
