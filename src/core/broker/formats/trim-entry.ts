import { assertSafeInteger } from "../../../base/assert.ts";
import { type Offset, offset } from "../../../base/ids.ts";
import { corruptEntry, readEntryNumber } from "./corrupt-entry.ts";

/** Encodes the body of a `trim` entry: the first offset to keep, as a little-endian int64. */
export function encodeTrimEntry(before: Offset): Buffer {
  const body = Buffer.allocUnsafe(8);
  body.writeBigInt64LE(BigInt(assertSafeInteger(before, "trim offset")));
  return body;
}

/** @throws QuireError LOG_CORRUPT */
export function decodeTrimEntry(body: Buffer): Offset {
  if (body.length !== 8) throw corruptEntry(`a trim entry has 8 bytes, not ${body.length}`);
  return offset(readEntryNumber(body, 0));
}
