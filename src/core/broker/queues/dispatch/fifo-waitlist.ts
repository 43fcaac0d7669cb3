import { TimeHeap } from "../../../../base/algorithms/time-heap.ts";
import { EMPTY, type JobSlots } from "./job-slots.ts";

/**
 * The due jobs of one priority under a policy with the waitlists "fifo". They leave in the order of their offsets, so a
 * returned job has its original place. A delayed job is placed by the time at which it became due.
 */
export class FifoWaitlist {
  readonly #slots: JobSlots;
  /** The jobs that have arrived in order, as nearly all do. */
  #list = EMPTY;
  #lastOffset = -1;
  /** The other jobs, with their offsets in place of times. */
  readonly #late: TimeHeap;
  readonly #tried: TimeHeap;
  /** The heap from which the last job was taken. Undefined for the list. */
  #takenFrom: TimeHeap | undefined;
  size = 0;

  constructor(slots: JobSlots) {
    this.#slots = slots;
    this.#late = new TimeHeap(slots);
    this.#tried = new TimeHeap(slots);
  }

  get hasTried(): boolean {
    return this.#tried.firstMs < Number.POSITIVE_INFINITY;
  }

  /** The offset of the next job; Infinity if there is none. */
  get firstOffset(): number {
    const listed =
      this.#list === EMPTY ? Number.POSITIVE_INFINITY : (this.#slots.offsets[this.#slots.first(this.#list)] as number);
    return Math.min(listed, this.#late.firstMs, this.#tried.firstMs);
  }

  add(slot: number, isTried: boolean, wasDelayed: boolean): void {
    const offset = this.#slots.offsets[slot] as number;
    this.size += 1;
    if (isTried || (offset < this.#lastOffset && !wasDelayed))
      return (isTried ? this.#tried : this.#late).push(offset, slot);
    this.#list = this.#slots.withLast(this.#list, slot);
    this.#lastOffset = Math.max(this.#lastOffset, offset);
  }

  /** Makes the job that `take` has just returned the next one again. */
  putBack(slot: number): void {
    if (this.#takenFrom === undefined) this.#list = this.#slots.withFirst(this.#list, slot);
    else this.#takenFrom.push(this.#slots.offsets[slot] as number, slot);
    this.size += 1;
  }

  /** Removes and returns the next job. The waitlist must have one that fits. */
  take(isTriedOnly: boolean): number {
    const { firstOffset } = this;
    this.size -= 1;
    this.#takenFrom =
      isTriedOnly || this.#tried.firstMs === firstOffset
        ? this.#tried
        : this.#late.firstMs === firstOffset
          ? this.#late
          : undefined;
    if (this.#takenFrom !== undefined) return this.#takenFrom.pop();
    const slot = this.#slots.first(this.#list);
    this.#list = this.#slots.withoutFirst(this.#list);
    return slot;
  }
}
