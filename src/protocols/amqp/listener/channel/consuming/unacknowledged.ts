import { InFlightMap } from "../../../../../base/algorithms/in-flight-map.ts";
import { preconditionFailed } from "../../../model/amqp-refusals.ts";
import type { Delivery } from "../../../service/amqp-queue.ts";
import type { Origin } from "./settlements.ts";

export interface Held {
  readonly tag: number;
  readonly origin: Origin;
  readonly delivery: Delivery;
  /** The monotonic time of the delivery. */
  readonly sinceMs: number;
}

/** The deliveries of a channel that the client has not settled, by delivery tag. */
export class Unacknowledged {
  readonly #held = new InFlightMap<number, Held>();
  /** No held tag is lower. */
  #lowest = 1;

  get size(): number {
    return this.#held.size;
  }

  add(held: Held): void {
    this.#held.set(held.tag, held);
    if (this.#held.size === 1 || held.tag < this.#lowest) this.#lowest = held.tag;
  }

  values(): Iterable<Held> {
    return this.#held.values();
  }

  /**
   * Removes and returns deliveries in the order of their tags. The tag 0 with `multiple` means all.
   *
   * @throws QuireError PRECONDITION_FAILED
   */
  take(tag: number, multiple: boolean): Held[] {
    if (multiple && tag === 0) return this.#takeThrough(Number.POSITIVE_INFINITY);
    const held = this.#held.get(tag);
    if (held === undefined) throw preconditionFailed(`unknown delivery tag ${tag}`);
    if (multiple) return this.#takeThrough(tag);
    this.#held.delete(tag);
    return [held];
  }

  /** Visits the range of tags or the held deliveries, whichever are fewer. */
  #takeThrough(last: number): Held[] {
    const taken: Held[] = [];
    if (last - this.#lowest < this.#held.size) {
      for (let tag = this.#lowest; tag <= last; tag++) {
        const held = this.#held.get(tag);
        if (held !== undefined) taken.push(held);
      }
    } else {
      for (const held of this.#held.values()) if (held.tag <= last) taken.push(held);
      taken.sort((a, b) => a.tag - b.tag);
    }
    for (const { tag } of taken) this.#held.delete(tag);
    this.#lowest = last + 1;
    return taken;
  }
}
