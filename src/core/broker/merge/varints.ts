/** The numbers and texts in the records of both formats, read without allocations. */
import { isUtf8 } from "node:buffer";

/** Numbers of up to four bytes fit into V8's small integers. They cover timestamps within 37 hours of the base. */
const VARINT_BYTES_MAX = 4;

export function isText(body: Buffer, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if ((body[at] as number) >= 0x80) return isUtf8(body.subarray(start, end));
  return true;
}

/** The position after the varint that was read last. Returning it too would allocate an object for each field. */
export const read = { end: 0 };

/** Returns the varint at `at` and sets `read.end`. Returns -1 if the varint is cut off or too long. */
export function varint(body: Buffer, at: number): number {
  let value = 0;
  for (let count = 0; count < VARINT_BYTES_MAX && at + count < body.length; count++) {
    const byte = body[at + count] as number;
    value |= (byte & 0x7f) << (7 * count);
    read.end = at + count + 1;
    if (byte < 0x80) return value;
  }
  return -1;
}

export function writeVarint(into: Buffer, from: number, value: number): number {
  let at = from;
  let rest = value;
  for (; rest >= 0x80; rest >>>= 7) into[at++] = (rest & 0x7f) | 0x80;
  into[at] = rest;
  return at + 1;
}

export const varintBytes = (value: number): number => Math.ceil((32 - Math.clz32(value | 1)) / 7);
export const toZigzag = (value: number): number => (value << 1) ^ (value >> 31);
export const fromZigzag = (zigzag: number): number => (zigzag >>> 1) ^ -(zigzag & 1);
