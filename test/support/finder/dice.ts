import { SeededRandom } from "../../core/consensus/seeded-random.ts";

export class Dice extends SeededRandom {
  of<const T>(first: T, ...others: readonly T[]): T {
    return this.pick([first, ...others]) as T;
  }

  /** Keeps each item with a probability of 1 in `n`. */
  some<T>(n: number, items: readonly T[]): T[] {
    return items.filter(() => this.oneIn(n));
  }

  /** Returns the limit, or a neighbour of it. */
  around(limit: number): number {
    return limit + this.of(-1, 0, 1);
  }

  /** Picks an item with a probability in proportion to its weight. */
  weighted<T>(items: readonly (readonly [weight: number, item: T])[]): T {
    let left = this.below(items.reduce((sum, [weight]) => sum + weight, 0));
    for (const [weight, item] of items) {
      left -= weight;
      if (left < 0) return item;
    }
    throw new Error("no item has a weight");
  }
}
