import { NO_FLOAT64S } from "../empty-arrays.js";

const CAPACITY_MIN = 16;

/** Offsets by time: a binary heap with 16 bytes for each. Offsets with the same time leave it in rising order. */
export class TimeHeap {
  /** A time and its offset follow each other. */
  #pairs = NO_FLOAT64S;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Infinity if the heap is empty. */
  get firstMs(): number {
    return this.#size === 0 ? Number.POSITIVE_INFINITY : this.#timeAt(0);
  }

  push(timeMs: number, offset: number): void {
    if (2 * this.#size === this.#pairs.length) this.#resize(Math.max(CAPACITY_MIN, Math.ceil(this.#size * 1.5)));
    let at = this.#size++;
    for (let parent = (at - 1) >> 1; at > 0 && this.#isBefore(timeMs, offset, parent); parent = (at - 1) >> 1) {
      this.#put(at, this.#timeAt(parent), this.#offsetAt(parent));
      at = parent;
    }
    this.#put(at, timeMs, offset);
  }

  /** Removes and returns the offset with the earliest time. The heap must not be empty. */
  pop(): number {
    const first = this.#offsetAt(0);
    const last = --this.#size;
    this.#sink(0, this.#timeAt(last), this.#offsetAt(last));
    if (this.#size > CAPACITY_MIN && 8 * this.#size < this.#pairs.length) this.#resize(2 * this.#size);
    return first;
  }

  /** Removes the offsets for which `isKept` returns false, in linear time. */
  retain(isKept: (offset: number) => boolean): void {
    let size = 0;
    for (let at = 0; at < this.#size; at++)
      if (isKept(this.#offsetAt(at))) this.#put(size++, this.#timeAt(at), this.#offsetAt(at));
    this.#size = size;
    this.#resize(size);
    for (let at = (size >> 1) - 1; at >= 0; at--) this.#sink(at, this.#timeAt(at), this.#offsetAt(at));
  }

  #sink(from: number, timeMs: number, offset: number): void {
    let at = from;
    for (let child = 2 * at + 1; child < this.#size; child = 2 * at + 1) {
      if (child + 1 < this.#size && this.#isBefore(this.#timeAt(child + 1), this.#offsetAt(child + 1), child))
        child += 1;
      if (this.#isBefore(timeMs, offset, child)) break;
      this.#put(at, this.#timeAt(child), this.#offsetAt(child));
      at = child;
    }
    this.#put(at, timeMs, offset);
  }

  #isBefore(timeMs: number, offset: number, other: number): boolean {
    return timeMs < this.#timeAt(other) || (timeMs === this.#timeAt(other) && offset < this.#offsetAt(other));
  }

  #timeAt(at: number): number {
    return this.#pairs[2 * at] as number;
  }

  #offsetAt(at: number): number {
    return this.#pairs[2 * at + 1] as number;
  }

  #put(at: number, timeMs: number, offset: number): void {
    this.#pairs[2 * at] = timeMs;
    this.#pairs[2 * at + 1] = offset;
  }

  #resize(capacity: number): void {
    const pairs = new Float64Array(2 * capacity);
    pairs.set(this.#pairs.subarray(0, 2 * this.#size));
    this.#pairs = pairs;
  }
}
