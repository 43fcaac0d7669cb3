/**
 * A binary search. Returns the position of the first item for which `holds` is true, or the length of the list.
 *
 * @param holds must be true for all items after that one too
 */
export function firstIndexWhere<Item>(sorted: readonly Item[], holds: (item: Item) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(sorted[middle] as Item)) high = middle;
    else low = middle + 1;
  }
  return low;
}
