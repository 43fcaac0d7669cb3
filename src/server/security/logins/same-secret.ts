import { timingSafeEqual } from "node:crypto";

/** Compares two hashes or verifiers in a time that depends only on their lengths. */
export function isSameSecret(one: string, other: string): boolean {
  const a = Buffer.from(one);
  const b = Buffer.from(other);
  return a.length === b.length && timingSafeEqual(a, b);
}
