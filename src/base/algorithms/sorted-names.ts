interface Named {
  readonly name: string;
}

/** Returns the number of items whose name is before `name`. The items must be sorted by name. */
export function placeOf(sorted: readonly Named[], name: string): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] as Named).name < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
