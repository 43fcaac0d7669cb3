import { QuireError, toRefusal } from "../../base/errors.ts";
import { KIB, MIB } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { ConversionCache } from "../../base/records/conversion-cache.ts";
import { Compression } from "../../base/records/record-batch.ts";
import type { FetchedBatch } from "../../server/routing/fetched-batch.ts";
import { type EncodedRecords, FollowedRecordsEncoder } from "../../wire/codecs/follow-codec.ts";
import { uncompressBatch } from "../../wire/compression/uncompress-batch.ts";

const CACHE_BYTES = 16 * MIB;
/** The largest uncompressed body takes longer than an election timeout, so other work runs after each slice. */
const SLICE_BYTES = 512 * KIB;

export interface FollowedPartition {
  readonly topicId: string;
  readonly partition: number;
}

/**
 * Decodes a batch once for all Follow streams of a broker. A stream does not keep the result while it waits, because a
 * batch can grow to 64 MiB.
 */
export class DecodedBatches {
  readonly #clock: Clock;
  /** Errors are kept too, because a client that repeats its request would otherwise repeat the work. */
  readonly #cache = new ConversionCache<EncodedRecords | QuireError>(CACHE_BYTES, (records) =>
    records instanceof QuireError ? KIB : records.bytes.length + records.ends.byteLength,
  );

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the records of a batch, or the reason why it cannot be decoded. */
  recordsOf(
    { topicId, partition }: FollowedPartition,
    batch: FetchedBatch,
  ): EncodedRecords | QuireError | Promise<EncodedRecords | QuireError> {
    const key = `${topicId}/${partition}/${batch.baseOffset}/${batch.recordCount}`;
    const known = this.#cache.find(key);
    if (known !== undefined) return known;
    if (batch.compression !== Compression.none)
      return this.#cache.convert(key, () => this.#uncompress(partition, batch).catch(toRefusal));
    try {
      return this.#cache.add(
        key,
        encoderOf(partition, batch, batch.body).advance(Number.POSITIVE_INFINITY) as EncodedRecords,
      );
    } catch (thrown) {
      return toRefusal(thrown);
    }
  }

  async #uncompress(partition: number, batch: FetchedBatch): Promise<EncodedRecords> {
    const encoder = encoderOf(partition, batch, await uncompressBatch("the batch", batch, batch.body));
    for (;;) {
      const records = encoder.advance(SLICE_BYTES);
      if (records !== undefined) return records;
      await new Promise<void>((resolve) => this.#clock.soon(resolve));
    }
  }
}

const encoderOf = (
  partition: number,
  { baseOffset, baseTimestampMs, recordCount }: FetchedBatch,
  body: Buffer,
): FollowedRecordsEncoder => new FollowedRecordsEncoder(body, { partition, baseOffset, baseTimestampMs, recordCount });
