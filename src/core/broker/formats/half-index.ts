/** The record index of the batch that commits a half message: the byte 3, then the transaction id. */
import { crc32 } from "../../../base/algorithms/crc32.ts";
import type { Frame } from "../../../base/records/frame.ts";
import type { RecordIndex } from "../../../base/records/record-batch.ts";

const HALF = 3;

export const commitsHalfMessage = ({ recordIndex }: Pick<Frame, "recordIndex">): boolean =>
  recordIndex !== undefined && recordIndex.bytes[0] === HALF;

export function encodeHalfIndex(transactionId: string): RecordIndex {
  const bytes = Buffer.from(String.fromCharCode(HALF) + transactionId, "latin1");
  return { bytes, crc32: crc32(bytes) };
}

export const decodeHalfIndex = ({ bytes }: RecordIndex): string => bytes.toString("latin1", 1);
