import { TimeHeap } from "../../../../base/algorithms/time-heap.ts";
import { OffsetSet } from "../../../../core/broker/formats/offset-set.ts";
import type { GroupState } from "../../../../core/broker/queues/state/group-state.ts";
import type { Marks } from "../../../../core/broker/queues/state/marks.ts";
import type { BodySizes } from "./body-sizes.ts";

/**
 * The messages that count toward the length limits of a queue: readable and due, and neither held by a consumer nor on
 * their way out.
 */
export class ReadyMessages {
  readonly offsets = new OffsetSet();
  /** The ready messages that `bytes` lacks. Empty without `sizes`. */
  readonly unsized = new OffsetSet();
  /** Undefined unless the queue limits its bytes. */
  readonly sizes: BodySizes | undefined;
  readonly #state: GroupState;
  readonly #delayed = new TimeHeap();
  #bytes = 0;
  #end = 0;

  constructor(state: GroupState, sizes: BodySizes | undefined) {
    this.#state = state;
    this.sizes = sizes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The offset from which no message is counted yet. */
  get end(): number {
    return this.#end;
  }

  /** The time at which the next delayed message becomes ready. */
  get nextMs(): number {
    return this.#delayed.firstMs;
  }

  /** Adds the unfinished messages before `end`, without a read. The caller removes those that are held or leaving. */
  extend(end: number, marks: Marks, nowMs: number): void {
    const state = this.#state;
    const start = this.#end;
    if (end <= start) return;
    this.#end = end;
    for (let from = state.nextUnfinished(start); from < end;) {
      const to = Math.min(end, state.nextFinished(from));
      this.offsets.add(from, to);
      if (this.sizes !== undefined) this.unsized.add(from, to);
      from = state.nextUnfinished(to);
    }
    marks.forEach(start, end, ({ offset, isDelayed, timeMs }) => {
      if (!isDelayed || timeMs <= nowMs || !state.isUntouched(offset)) return;
      this.remove(offset);
      this.#delayed.push(timeMs, offset);
    });
  }

  /** Adds the delayed messages that have become due, if they still wait. */
  addDue(nowMs: number, isWaiting: (offset: number) => boolean): void {
    while (this.#delayed.firstMs <= nowMs) {
      const offset = this.#delayed.pop();
      if (isWaiting(offset)) this.add(offset);
    }
  }

  add(offset: number): void {
    if (offset >= this.#end || this.offsets.has(offset)) return;
    this.offsets.add(offset);
    if (this.sizes !== undefined) this.unsized.add(offset);
  }

  remove(offset: number): void {
    if (!this.offsets.has(offset)) return;
    this.offsets.delete(offset);
    if (this.unsized.has(offset)) this.unsized.delete(offset);
    else this.#bytes -= this.sizes?.get(offset) ?? 0;
  }

  /**
   * Counts the bytes of up to `countMax` messages, oldest first. Returns the offset of a message whose size `read`
   * cannot return at once.
   */
  measure(countMax: number, read: (offset: number) => number | undefined): number | undefined {
    for (let left = countMax; left > 0 && this.unsized.size > 0; left--) {
      const offset = this.unsized.next(0);
      const bytes = this.sizes?.get(offset) ?? read(offset);
      if (bytes === undefined) return offset;
      this.sizes?.set(offset, bytes);
      this.unsized.delete(offset);
      this.#bytes += bytes;
    }
    return undefined;
  }
}
