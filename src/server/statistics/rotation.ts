import type { Clock } from "../../base/ports.ts";

/** A list of up to this many items is returned whole at each call. */
const ITEMS_MAX = 500;
/** The pace in a longer list, so that frequent reports cost no more. 20,000 items take seven minutes. */
const ITEMS_PER_MS = ITEMS_MAX / 10_000;

/**
 * Selects idle items to be measured again, a few at a time. A change that no event announces is thus reported late,
 * instead of never.
 */
export class Rotation<Item> {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #all: () => Iterable<Item>;
  #rest: Iterator<Item> | undefined;
  #takenMs = 0;

  constructor(clock: Pick<Clock, "monotonicMs">, all: () => Iterable<Item>) {
    this.#clock = clock;
    this.#all = all;
  }

  next(): Item[] {
    const nowMs = this.#clock.monotonicMs();
    const count = this.#rest === undefined ? ITEMS_MAX : Math.min(ITEMS_MAX, (nowMs - this.#takenMs) * ITEMS_PER_MS);
    this.#takenMs = nowMs;
    this.#rest ??= this.#all()[Symbol.iterator]();
    const items: Item[] = [];
    while (this.#rest !== undefined && items.length < count) {
      const next = this.#rest.next();
      if (next.done === true) this.#rest = undefined;
      else items.push(next.value);
    }
    return items;
  }
}
