/**
 * Returns the first of the positions 0 to `length` − 1 for which `isAtOrAfter` holds, or `length`. It must also hold
 * for all later positions.
 */
export function firstPosition(length: number, isAtOrAfter: (position: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isAtOrAfter(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
