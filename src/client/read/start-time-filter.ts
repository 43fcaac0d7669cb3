import { RecordsCursor } from "../../wire/codecs/records-codec.ts";
import type { RecordBatch } from "../../wire/messages/messages.ts";
import type { BatchBody } from "../compression/body-decompressor.ts";
import type { FetchedBatch } from "./partition-subscription.ts";

/**
 * Skips the records before the start time of a reader. In each partition, reading begins at the first record with a
 * timestamp at or after the start time, and includes all records after it. The filter is needed because a broker finds
 * only the batch with that record, or the end of the partition if there is no such record yet.
 */
export class StartTimeFilter {
  readonly #timestampMs: number;
  /** The partitions in which the first record to read was found. */
  readonly #begun = new Set<number>();

  constructor(timestampMs: number) {
    this.#timestampMs = timestampMs;
  }

  /**
   * Returns the first offset to read in the batch, or `to` if all of its records are skipped. After the first record to
   * read was found, no further records of the partition are skipped.
   */
  firstOffset({ partition, batch, from, to }: FetchedBatch, body: BatchBody): number {
    if (this.#begun.has(partition)) return from;
    // A header may understate the largest timestamp, so it counts only for an unreadable batch. The iteration of a late
    // one throws its error.
    if (!Buffer.isBuffer(body))
      return Math.max(batch.maxTimestampMs, batch.baseTimestampMs) < this.#timestampMs ? to : from;
    const first = Math.max(from, this.#find(batch, body));
    if (first >= to) return to;
    this.#begun.add(partition);
    return first;
  }

  #find({ baseOffset, baseTimestampMs, recordCount }: RecordBatch, body: Buffer): number {
    const cursor = new RecordsCursor(body);
    for (let at = 0; at < recordCount && cursor.next(); at++)
      if (baseTimestampMs + cursor.timestampDeltaMs >= this.#timestampMs) return baseOffset + at;
    return baseOffset + recordCount;
  }
}
