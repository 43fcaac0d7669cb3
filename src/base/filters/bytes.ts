/**
 * Comparisons of a part of a buffer. For short texts, they are faster than the native methods of `Buffer`, and they
 * allocate nothing.
 */

export function equalsAt(bytes: Uint8Array, start: number, end: number, other: Uint8Array): boolean {
  return end - start === other.length && compareAt(bytes, start, end, other) === 0;
}

/** Returns a negative number if the part sorts before `other`, 0 if they are equal, and otherwise a positive number. */
export function compareAt(bytes: Uint8Array, start: number, end: number, other: Uint8Array): number {
  const common = Math.min(end - start, other.length);
  for (let i = 0; i < common; i++) {
    const difference = (bytes[start + i] as number) - (other[i] as number);
    if (difference !== 0) return difference;
  }
  return end - start - other.length;
}
