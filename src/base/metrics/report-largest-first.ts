import { type Sliced, scan } from "../scheduler/sliced.ts";
import { sortSliced } from "../scheduler/sort-sliced.ts";

/** Reports series in slices, those with the highest ranks first, because a metric with too many keeps the first. */
export function* reportLargestFirst<Item>(
  items: readonly Item[],
  rankOf: (item: Item) => number,
  report: (item: Item) => void,
): Sliced<void> {
  yield* scan(yield* sortSliced(items, (a, b) => rankOf(b) - rankOf(a)), report);
}
