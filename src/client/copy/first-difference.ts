import { isDeepStrictEqual } from "node:util";
import type { CopiedBatch } from "../../base/records/copied-batch.ts";
import { Compression } from "../../base/records/record-batch.ts";
import { RecordsCursor } from "../../wire/codecs/records-codec.ts";
import { uncompressBatch } from "../../wire/compression/uncompress-batch.ts";

/**
 * Returns the first offset at which two batches with the same base offset have different records. Checksums cannot
 * tell, because two clusters may divide and compress the same records differently.
 *
 * @throws QuireError CORRUPT_BATCH, UNSUPPORTED
 * @internal
 */
export async function firstDifference({
  copied,
  original,
}: Record<"copied" | "original", CopiedBatch>): Promise<number | undefined> {
  const [ours, theirs] = await Promise.all([recordsOf(copied), recordsOf(original)]);
  for (let offset = copied.baseOffset; ours.next() && theirs.next(); offset++) {
    if (!isDeepStrictEqual(contentOf(copied, ours), contentOf(original, theirs))) return offset;
  }
  return undefined;
}

const recordsOf = async (batch: CopiedBatch): Promise<RecordsCursor> =>
  new RecordsCursor(
    batch.compression === Compression.none ? batch.records : await uncompressBatch("the batch", batch, batch.records),
  );

const contentOf = ({ baseTimestampMs }: CopiedBatch, { timestampDeltaMs, key, value }: RecordsCursor): unknown[] => [
  baseTimestampMs + timestampDeltaMs,
  key,
  value,
];
