import type { Sliced } from "./sliced.ts";

const ITEMS_PER_YIELD = 256;

type Compare<Item> = (a: Item, b: Item) => number;

/** Like `toSorted`: a stable merge sort, whose first runs are sorted by the engine. */
export function* sortSliced<Item>(items: readonly Item[], compare: Compare<Item>): Sliced<Item[]> {
  if (items.length <= ITEMS_PER_YIELD) return items.toSorted(compare);
  let runs: Item[][] = [];
  for (let at = 0; at < items.length; at += ITEMS_PER_YIELD) {
    runs.push(items.slice(at, at + ITEMS_PER_YIELD).sort(compare));
    yield;
  }
  while (runs.length > 1) {
    const merged: Item[][] = [];
    for (let at = 0; at < runs.length; at += 2) merged.push(yield* merge(runs[at] ?? [], runs[at + 1] ?? [], compare));
    runs = merged;
  }
  return runs[0] ?? [];
}

function* merge<Item>(left: readonly Item[], right: readonly Item[], compare: Compare<Item>): Sliced<Item[]> {
  // Most rows of idle queues are equal, so most runs are in order already.
  if (right.length === 0 || compare(left.at(-1) as Item, right[0] as Item) <= 0) return left.concat(right);
  const merged: Item[] = [];
  let inLeft = 0;
  let inRight = 0;
  while (inLeft < left.length && inRight < right.length) {
    const isLeft = compare(left[inLeft] as Item, right[inRight] as Item) <= 0;
    if (merged.push((isLeft ? left[inLeft++] : right[inRight++]) as Item) % ITEMS_PER_YIELD === 0) yield;
  }
  return merged.concat(left.slice(inLeft), right.slice(inRight));
}

/**
 * Returns the first `count` items in the order of `compare`, like `sortSliced` and a `slice`. Most of the other items
 * cost one comparison, so a page of a long list does not pay for sorting all of it.
 */
export function* firstSliced<Item>(items: Iterable<Item>, count: number, compare: Compare<Item>): Sliced<Item[]> {
  let kept: Item[] = [];
  /** An item that does not sort before this one cannot be among the first. */
  let last: Item | undefined;
  let seen = 0;
  for (const item of items) {
    if (++seen % ITEMS_PER_YIELD === 0) yield;
    if (last !== undefined && compare(item, last) >= 0) continue;
    if (kept.push(item) < 2 * count) continue;
    kept = (yield* sortSliced(kept, compare)).slice(0, count);
    last = kept.at(-1);
  }
  return (yield* sortSliced(kept, compare)).slice(0, count);
}
