import { NO_FLOAT64S, NO_INT32S } from "../../../../base/empty-arrays.js";
import { filled, type JobSlots } from "./job-slots.js";

const CAPACITY_MIN = 16;

/**
 * The jobs that are not due yet: a binary heap by time. Jobs with the same time leave it in the order of their offsets.
 */
export class DueHeap {
  readonly #table: JobSlots;
  #times = NO_FLOAT64S;
  #slots = NO_INT32S;
  #size = 0;

  constructor(table: JobSlots) {
    this.#table = table;
  }

  /** Infinity if the heap is empty. */
  get firstMs(): number {
    return this.#size === 0 ? Number.POSITIVE_INFINITY : (this.#times[0] as number);
  }

  push(timeMs: number, slot: number): void {
    if (this.#size === this.#times.length) this.#resize(Math.max(CAPACITY_MIN, Math.ceil(this.#size * 1.25)));
    let at = this.#size++;
    for (let parent = (at - 1) >> 1; at > 0 && this.#isBefore(timeMs, slot, parent); parent = (at - 1) >> 1) {
      this.#put(at, this.#times[parent] as number, this.#slots[parent] as number);
      at = parent;
    }
    this.#put(at, timeMs, slot);
  }

  /** Removes and returns the first job. The heap must not be empty. */
  pop(): number {
    const first = this.#slots[0] as number;
    const size = --this.#size;
    const timeMs = this.#times[size] as number;
    const slot = this.#slots[size] as number;
    let at = 0;
    for (let child = 1; child < size; child = 2 * at + 1) {
      if (child + 1 < size && this.#isBefore(this.#times[child + 1] as number, this.#slots[child + 1] as number, child))
        child += 1;
      if (this.#isBefore(timeMs, slot, child)) break;
      this.#put(at, this.#times[child] as number, this.#slots[child] as number);
      at = child;
    }
    this.#put(at, timeMs, slot);
    if (size > CAPACITY_MIN && size * 4 < this.#times.length) this.#resize(size * 2);
    return first;
  }

  /** Returns the offsets of up to `countMax` jobs that are due by this time, in any order. */
  offsetsUntil(timeMs: number, countMax: number): number[] {
    const offsets: number[] = [];
    const visit = (at: number): void => {
      if (at >= this.#size || (this.#times[at] as number) > timeMs || offsets.length === countMax) return;
      offsets.push(this.#table.offsets[this.#slots[at] as number] as number);
      visit(2 * at + 1);
      visit(2 * at + 2);
    };
    visit(0);
    return offsets;
  }

  #isBefore(timeMs: number, slot: number, other: number): boolean {
    const otherMs = this.#times[other] as number;
    const { offsets } = this.#table;
    return (
      timeMs < otherMs ||
      (timeMs === otherMs && (offsets[slot] as number) < (offsets[this.#slots[other] as number] as number))
    );
  }

  #put(at: number, timeMs: number, slot: number): void {
    this.#times[at] = timeMs;
    this.#slots[at] = slot;
  }

  #resize(capacity: number): void {
    this.#times = filled(new Float64Array(capacity), this.#times);
    this.#slots = filled(new Int32Array(capacity), this.#slots);
  }
}
