import { assertSafeInteger } from "../../../base/assert.ts";
import { corruptEntry, readEntryNumber } from "../formats/corrupt-entry.ts";

/** The content of a `producers` entry: the current time, and the idempotent producers that the partition forgets. */
export interface ProducersEntry {
  /** The cluster time at the leader that proposed the entry, in milliseconds since 1970. */
  readonly nowMs: number;
  /**
   * The ids of the producers to forget. They were idle for too long, or the partition needs room for other producers.
   */
  readonly forgotten: readonly number[];
}

/** Encodes the time, then each id, as little-endian int64. */
export function encodeProducersEntry({ nowMs, forgotten }: ProducersEntry): Buffer {
  const body = Buffer.allocUnsafe(8 * (1 + forgotten.length));
  body.writeBigInt64LE(BigInt(assertSafeInteger(nowMs, "time of a producers entry")));
  forgotten.forEach((id, at) => {
    body.writeBigInt64LE(BigInt(assertSafeInteger(id, "producer id")), 8 * (at + 1));
  });
  return body;
}

/** @throws QuireError LOG_CORRUPT */
export function decodeProducersEntry(body: Buffer): ProducersEntry {
  if (body.length < 8 || body.length % 8 !== 0)
    throw corruptEntry(`a producers entry has a multiple of 8 bytes, not ${body.length}`);
  const forgotten: number[] = [];
  for (let at = 8; at < body.length; at += 8) forgotten.push(readEntryNumber(body, at));
  return { nowMs: readEntryNumber(body, 0), forgotten };
}
