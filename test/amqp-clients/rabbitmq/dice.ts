import { SeededRandom } from "../../core/consensus/seeded-random.js";

export class Dice extends SeededRandom {
  of<const T>(first: T, ...others: readonly T[]): T {
    return this.pick([first, ...others]) as T;
  }

  /** Keeps each item with a probability of 1 in `n`. */
  some<T>(n: number, items: readonly T[]): T[] {
    return items.filter(() => this.oneIn(n));
  }
}
