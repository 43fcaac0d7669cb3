/**
 * The record index of a merged batch: the batches of producers that it consists of, in order (`broker/merge/README.md`).
 *
 * The first byte is 2, where the index of jobs has 1. Each part then has its producer id (int64), epoch, base sequence and record count (int32), little-endian.
 */

import { crc32 } from "../../base/algorithms/crc32.js";
import { readInt64, writeInt64 } from "../../base/algorithms/int64.js";
import type { Frame } from "../../base/records/frame.js";
import type { RecordBatchHeader, RecordIndex } from "../../base/records/record-batch.js";
import { corruptEntry } from "./corrupt-entry.js";
import { commitsHalfMessage } from "./half-index.js";

export type BatchPart = Pick<RecordBatchHeader, "producerId" | "producerEpoch" | "baseSequence" | "recordCount">;

const MERGED = 2;
const PART_BYTES = 20;

export const isMerged = ({ recordIndex }: Pick<Frame, "recordIndex">): boolean => recordIndex !== undefined && recordIndex.bytes[0] === MERGED;

/** Returns the record index of a frame if it has the options of jobs. Merged batches and committed half messages have none. */
export const jobIndexOf = (frame: Pick<Frame, "recordIndex">): Buffer | undefined =>
  isMerged(frame) || commitsHalfMessage(frame) ? undefined : frame.recordIndex?.bytes;

export function encodeMergedIndex(parts: readonly BatchPart[]): RecordIndex {
  const bytes = Buffer.allocUnsafe(1 + parts.length * PART_BYTES);
  bytes[0] = MERGED;
  let at = 1;
  for (const { producerId, producerEpoch, baseSequence, recordCount } of parts) {
    writeInt64(bytes, at, producerId);
    bytes.writeInt32LE(producerEpoch, at + 8);
    bytes.writeInt32LE(baseSequence, at + 12);
    bytes.writeInt32LE(recordCount, at + 16);
    at += PART_BYTES;
  }
  return { bytes, crc32: crc32(bytes) };
}

/** Returns the batches of producers that a frame with records consists of: only its own, unless it is merged. @throws QuireError LOG_CORRUPT */
export const partsOf = (frame: Pick<Frame, "recordIndex" | "batch">): readonly BatchPart[] =>
  frame.recordIndex !== undefined && isMerged(frame) ? decodeMergedIndex(frame.recordIndex.bytes, frame.batch.recordCount) : [frame.batch];

/** @throws QuireError LOG_CORRUPT */
export function decodeMergedIndex(bytes: Buffer, recordCount: number): BatchPart[] {
  if (bytes.length % PART_BYTES !== 1) throw corruptEntry(`the index of a merged batch cannot have ${bytes.length} bytes`);
  const parts: BatchPart[] = [];
  let records = 0;
  for (let at = 1; at < bytes.length; at += PART_BYTES) {
    const part = {
      producerId: readInt64(bytes, at),
      producerEpoch: bytes.readInt32LE(at + 8),
      baseSequence: bytes.readInt32LE(at + 12),
      recordCount: bytes.readInt32LE(at + 16),
    };
    if (!Number.isSafeInteger(part.producerId) || part.recordCount < 1) throw corruptEntry(`part ${parts.length} of a merged batch is invalid`);
    records += part.recordCount;
    parts.push(part);
  }
  if (records !== recordCount) throw corruptEntry(`a merged batch has ${recordCount} records, but its parts have ${records}`);
  return parts;
}
