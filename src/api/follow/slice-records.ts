/** Chooses the records of a decoded batch that fit into a message of Follow or Consume. */
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { mayHaveLargeRecords } from "../../base/topics/size-limits.ts";
import type { TopicInfo } from "../../core/cluster/view.ts";
import type { FetchedBatch } from "../../server/routing/fetched-batch.ts";
import type { EncodedRecords } from "../../wire/codecs/follow-codec.ts";

export interface SliceRequest {
  readonly topic: TopicInfo | undefined;
  readonly partition: number;
  readonly batch: FetchedBatch;
  /** The index of the first record in the batch. */
  readonly first: number;
  readonly roomBytes: number;
  readonly roomRecords: number;
  /** An empty message takes one record even if it has no room for it. */
  readonly isMessageEmpty: boolean;
}

/**
 * Returns the encoded records, and the index of the first one that is left.
 *
 * @throws QuireError if the batch cannot be decoded, or its first record fits into no message; with `nextOffset`
 */
export function sliceRecords(
  records: EncodedRecords | QuireError,
  { topic, partition, batch, first, roomBytes, roomRecords, isMessageEmpty }: SliceRequest,
): { readonly slice: Buffer; readonly next: number } {
  const { baseOffset, recordCount } = batch;
  if (records instanceof QuireError) throw unreadable(records, partition, baseOffset, baseOffset + recordCount);
  const { bytes, ends } = records;
  const start = ends[first - 1] ?? 0;
  const bytesMax = mayHaveLargeRecords(topic?.settings) ? limits.largeBatchBytes : limits.responseBytes;
  let next = first;
  let end = start;
  for (const last = Math.min(recordCount, first + roomRecords); next < last; next++) {
    const recordEnd = ends[next] as number;
    const isOnly = next === first && isMessageEmpty;
    const isTooLarge = recordEnd === end || recordEnd - end > bytesMax;
    if (isTooLarge && isOnly) throw unreadable(tooLarge(bytesMax), partition, baseOffset + next, baseOffset + next + 1);
    if (isTooLarge || (recordEnd - start > roomBytes && !isOnly)) break;
    end = recordEnd;
  }
  const slice = bytes.subarray(start, end);
  // A slice would keep the whole batch in memory while it waits for a slow client.
  return { slice: bytes.length - slice.length > limits.responseBytes ? Buffer.from(slice) : slice, next };
}

const tooLarge = (limit: number): QuireError =>
  new QuireError(
    "RECORD_TOO_LARGE",
    `the record is above the limit of ${limit} bytes, and only Subscribe and Fetch can send it`,
    {
      details: { limit },
    },
  );

const unreadable = (cause: QuireError, partition: number, offset: number, nextOffset: number): QuireError =>
  new QuireError(
    cause.reason,
    `partition ${partition} cannot be read at offset ${offset}: ${cause.message}; ` +
      `to skip it, continue at offset ${nextOffset}`,
    {
      details: { ...cause.details, partition, offset, nextOffset },
      cause,
    },
  );
