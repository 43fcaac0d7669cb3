/**
 * The record index of a merged batch: the batches of producers that it consists of, in order
 * (`broker/merge/README.md`).
 *
 * The first byte is 2, where the index of jobs has 1. Each part then has its producer id (int64), epoch, base sequence
 * and record count (int32), little-endian. If a part has job options, the first byte is 4. The length of an index of
 * jobs for the whole batch (uint32) and that index then precede the parts.
 */

import { crc32 } from "../../../base/algorithms/crc32.ts";
import { readInt64, writeInt64 } from "../../../base/algorithms/int64.ts";
import type { Frame } from "../../../base/records/frame.ts";
import type { RecordBatchHeader, RecordIndex } from "../../../base/records/record-batch.ts";
import { corruptEntry } from "./corrupt-entry.ts";
import { commitsHalfMessage } from "./half-index.ts";

export type BatchPart = Pick<RecordBatchHeader, "producerId" | "producerEpoch" | "baseSequence" | "recordCount">;

const MERGED = 2;
const MERGED_WITH_JOBS = 4;
const JOBS_AT = 5;
const PART_BYTES = 20;

export const isMerged = ({ recordIndex }: Pick<Frame, "recordIndex">): boolean =>
  recordIndex?.bytes[0] === MERGED || recordIndex?.bytes[0] === MERGED_WITH_JOBS;

/** Returns the index with the options of a frame's jobs, if it has one. @throws QuireError LOG_CORRUPT */
export function jobIndexOf(frame: Pick<Frame, "recordIndex">): Buffer | undefined {
  const bytes = frame.recordIndex?.bytes;
  if (bytes?.[0] === MERGED_WITH_JOBS) return bytes.subarray(JOBS_AT, partsAt(bytes));
  return isMerged(frame) || commitsHalfMessage(frame) ? undefined : bytes;
}

function partsAt(bytes: Buffer): number {
  const at = bytes[0] === MERGED_WITH_JOBS ? JOBS_AT + (bytes.length < JOBS_AT ? 0 : bytes.readUInt32LE(1)) : 1;
  if (at > bytes.length || (bytes.length - at) % PART_BYTES !== 0)
    throw corruptEntry(`the index of a merged batch cannot have ${bytes.length} bytes`);
  return at;
}

export function encodeMergedIndex(parts: readonly BatchPart[], jobIndex?: Buffer): RecordIndex {
  let at = jobIndex === undefined ? 1 : JOBS_AT + jobIndex.length;
  const bytes = Buffer.allocUnsafe(at + parts.length * PART_BYTES);
  bytes[0] = jobIndex === undefined ? MERGED : MERGED_WITH_JOBS;
  if (jobIndex !== undefined) bytes.set(jobIndex, bytes.writeUInt32LE(jobIndex.length, 1));
  for (const { producerId, producerEpoch, baseSequence, recordCount } of parts) {
    writeInt64(bytes, at, producerId);
    bytes.writeInt32LE(producerEpoch, at + 8);
    bytes.writeInt32LE(baseSequence, at + 12);
    bytes.writeInt32LE(recordCount, at + 16);
    at += PART_BYTES;
  }
  return { bytes, crc32: crc32(bytes) };
}

/**
 * Returns the batches of producers that a frame with records consists of: only its own, unless it is merged.
 *
 * @throws QuireError LOG_CORRUPT
 */
export const partsOf = (frame: Pick<Frame, "recordIndex" | "batch">): readonly BatchPart[] =>
  frame.recordIndex !== undefined && isMerged(frame)
    ? decodeMergedIndex(frame.recordIndex.bytes, frame.batch.recordCount)
    : [frame.batch];

/** @throws QuireError LOG_CORRUPT */
export function decodeMergedIndex(bytes: Buffer, recordCount: number): BatchPart[] {
  const parts: BatchPart[] = [];
  let records = 0;
  for (let at = partsAt(bytes); at < bytes.length; at += PART_BYTES) {
    const part = {
      producerId: readInt64(bytes, at),
      producerEpoch: bytes.readInt32LE(at + 8),
      baseSequence: bytes.readInt32LE(at + 12),
      recordCount: bytes.readInt32LE(at + 16),
    };
    if (!Number.isSafeInteger(part.producerId) || part.recordCount < 1)
      throw corruptEntry(`part ${parts.length} of a merged batch is invalid`);
    records += part.recordCount;
    parts.push(part);
  }
  if (records !== recordCount)
    throw corruptEntry(`a merged batch has ${recordCount} records, but its parts have ${records}`);
  return parts;
}
