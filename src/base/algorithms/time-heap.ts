import { NO_FLOAT64S, NO_INT32S } from "../empty-arrays.ts";

const CAPACITY_MIN = 16;

/**
 * Offsets by time: a binary heap with 16 bytes for each. Offsets with the same time leave it in rising order. With a
 * table, the items are slots of that table instead, and need 12 bytes.
 */
export class TimeHeap {
  readonly #table: { readonly offsets: ArrayLike<number> } | undefined;
  #times = NO_FLOAT64S;
  #items: Float64Array | Int32Array;
  #size = 0;

  constructor(table?: { readonly offsets: ArrayLike<number> }) {
    this.#table = table;
    this.#items = table === undefined ? NO_FLOAT64S : NO_INT32S;
  }

  get size(): number {
    return this.#size;
  }

  /** Infinity if the heap is empty. */
  get firstMs(): number {
    return this.#size === 0 ? Number.POSITIVE_INFINITY : this.#timeAt(0);
  }

  push(timeMs: number, item: number): void {
    if (this.#size === this.#times.length) this.#resize(Math.max(CAPACITY_MIN, Math.ceil(this.#size * 1.25)));
    let at = this.#size++;
    for (let parent = (at - 1) >> 1; at > 0 && this.#isBefore(timeMs, item, parent); parent = (at - 1) >> 1) {
      this.#put(at, this.#timeAt(parent), this.#itemAt(parent));
      at = parent;
    }
    this.#put(at, timeMs, item);
  }

  /** Removes and returns the item with the earliest time. The heap must not be empty. */
  pop(): number {
    const first = this.#itemAt(0);
    const last = --this.#size;
    this.#sink(0, this.#timeAt(last), this.#itemAt(last));
    if (this.#size > CAPACITY_MIN && 4 * this.#size < this.#times.length) this.#resize(2 * this.#size);
    return first;
  }

  /** Removes the items for which `isKept` returns false, in linear time. */
  retain(isKept: (item: number) => boolean): void {
    let size = 0;
    for (let at = 0; at < this.#size; at++)
      if (isKept(this.#itemAt(at))) this.#put(size++, this.#timeAt(at), this.#itemAt(at));
    this.#size = size;
    this.#resize(size);
    for (let at = (size >> 1) - 1; at >= 0; at--) this.#sink(at, this.#timeAt(at), this.#itemAt(at));
  }

  /** Returns up to `countMax` offsets that are due by this time, in any order. */
  offsetsUntil(timeMs: number, countMax: number): number[] {
    const offsets: number[] = [];
    const visit = (at: number): void => {
      if (at >= this.#size || this.#timeAt(at) > timeMs || offsets.length === countMax) return;
      offsets.push(this.#offsetOf(this.#itemAt(at)));
      visit(2 * at + 1);
      visit(2 * at + 2);
    };
    visit(0);
    return offsets;
  }

  #sink(from: number, timeMs: number, item: number): void {
    let at = from;
    for (let child = 2 * at + 1; child < this.#size; child = 2 * at + 1) {
      if (child + 1 < this.#size && this.#isBefore(this.#timeAt(child + 1), this.#itemAt(child + 1), child)) child += 1;
      if (this.#isBefore(timeMs, item, child)) break;
      this.#put(at, this.#timeAt(child), this.#itemAt(child));
      at = child;
    }
    this.#put(at, timeMs, item);
  }

  #isBefore(timeMs: number, item: number, other: number): boolean {
    const otherMs = this.#timeAt(other);
    return timeMs < otherMs || (timeMs === otherMs && this.#offsetOf(item) < this.#offsetOf(this.#itemAt(other)));
  }

  #offsetOf(item: number): number {
    return this.#table === undefined ? item : (this.#table.offsets[item] as number);
  }

  #timeAt(at: number): number {
    return this.#times[at] as number;
  }

  #itemAt(at: number): number {
    return this.#items[at] as number;
  }

  #put(at: number, timeMs: number, item: number): void {
    this.#times[at] = timeMs;
    this.#items[at] = item;
  }

  #resize(capacity: number): void {
    const times = new Float64Array(capacity);
    const items = this.#table === undefined ? new Float64Array(capacity) : new Int32Array(capacity);
    times.set(this.#times.subarray(0, this.#size));
    items.set(this.#items.subarray(0, this.#size));
    this.#times = times;
    this.#items = items;
  }
}
