/**
 * Reads and writes little-endian 64-bit integers as two halves, because a `BigInt` for each integer is measurably
 * slower.
 */
import { assertSafeInteger } from "../assert.ts";

const TWO_32 = 2 ** 32;

export function writeInt64(into: Buffer, at: number, value: number): void {
  assertSafeInteger(value, "a field of 64 bits");
  const high = Math.floor(value / TWO_32);
  into.writeUInt32LE(value - high * TWO_32, at);
  into.writeInt32LE(high, at + 4);
}

/**
 * Reads an integer. Values from 0 to 2^32 − 1 are returned without arithmetic, because V8 may store a computed value as
 * a double. If one object has a double in a field, V8 uses 16 more bytes for that field in every object of the same
 * shape.
 */
export function readInt64(from: Buffer, at: number): number {
  const low = from.readUInt32LE(at);
  const high = from.readInt32LE(at + 4);
  return high === 0 ? low : high * TWO_32 + low;
}
