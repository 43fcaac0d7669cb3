/** Batches as readers get them, from this broker or through another one. */
import { BodyFormat, type Frame } from "../../base/records/frame.ts";
import type { DataPlane, FetchResult, OfferedBatch } from "../../core/broker/data-plane-port.ts";
import { encodeExpiries } from "../../core/broker/formats/job-expiries.ts";

/** A stored batch without the parts of its frame that only brokers need. */
export interface FetchedBatch extends OfferedBatch {
  readonly baseOffset: number;
  readonly term: number;
  readonly isKafkaBatch: boolean;
  /** See `job-expiries.ts`. Only in the sources of MQTT. */
  readonly expiries?: Buffer;
}

export interface FetchedRecords extends Omit<FetchResult, "frames"> {
  /** The batches in offset order. The first one may begin before the requested offset. */
  readonly batches: readonly FetchedBatch[];
}

/** Returns the batch of a frame. Copying each field by name takes less than half the time of a spread. */
export const fetchedBatch = ({ batch, baseOffset, term, bodyFormat, body }: Frame): FetchedBatch => ({
  baseOffset,
  term,
  baseTimestampMs: batch.baseTimestampMs,
  maxTimestampMs: batch.maxTimestampMs,
  recordCount: batch.recordCount,
  compression: batch.compression,
  uncompressedBytes: batch.uncompressedBytes,
  producerId: batch.producerId,
  producerEpoch: batch.producerEpoch,
  baseSequence: batch.baseSequence,
  priority: batch.priority,
  crc32: batch.crc32,
  body,
  isKafkaBatch: bodyFormat === BodyFormat.kafkaBatch,
});

/**
 * Returns the batches of frames for a broker. `Subscribers` obey the expiry of jobs, so the batches of their topics
 * have it.
 */
export function batchesForBroker(
  { parts }: Pick<DataPlane, "parts">,
  topic: string,
  frames: readonly Frame[],
): FetchedBatch[] {
  if (parts.subscribers?.reads(topic) !== true) return frames.map(fetchedBatch);
  return frames.map((frame) => {
    const expiries = encodeExpiries(frame);
    return expiries === undefined ? fetchedBatch(frame) : Object.assign(fetchedBatch(frame), { expiries });
  });
}

export const batchesForClient = (batches: readonly FetchedBatch[]): readonly FetchedBatch[] =>
  batches.some(({ expiries }) => expiries !== undefined) ? batches.map(({ expiries: _, ...batch }) => batch) : batches;
