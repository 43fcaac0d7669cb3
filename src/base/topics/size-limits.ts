/** The limits for the sizes of a topic's records and batches. Brokers and clients share them. */
import { limits } from "../limits.ts";

export interface SizeLimits {
  readonly recordBytesMax: number;
  readonly batchBytesMax: number;
}

interface SizeSettings {
  readonly batchBytesMax: number;
  readonly recordBytesMax?: number | undefined;
}

/** The limits that no topic exceeds. */
export const LARGEST_SIZES: SizeLimits = {
  recordBytesMax: limits.largeRecordBytes,
  batchBytesMax: limits.largeBatchBytes,
};

const BATCH_OVERHEAD_BYTES = limits.largeBatchBytes - limits.largeRecordBytes;

/** The end of the message of RECORD_TOO_LARGE. */
export const LARGE_RECORD_REMEDY =
  "raise the topic's recordBytesMax, or store large values elsewhere and send a reference";

/** The size up to which a sender fills a batch with records. A larger record has a batch of its own. */
export const filledBatchBytesOf = (broker: SizeLimits, topic: SizeSettings): number =>
  Math.min(broker.batchBytesMax, topic.batchBytesMax);

/**
 * The sizes that a leader accepts. A topic's `recordBytesMax` replaces the broker's, and raises the limit of a batch
 * until the largest record fits.
 */
export function sizeLimitsOf(broker: SizeLimits, topic: SizeSettings): SizeLimits {
  const batchBytesMax = filledBatchBytesOf(broker, topic);
  const { recordBytesMax = 0 } = topic;
  if (recordBytesMax === 0) return { recordBytesMax: broker.recordBytesMax, batchBytesMax };
  return { recordBytesMax, batchBytesMax: Math.max(batchBytesMax, recordBytesMax + BATCH_OVERHEAD_BYTES) };
}

/**
 * Whether a topic may contain records above the usual limits. The setting stays when it is lowered or set to 0, like
 * the records that it has admitted.
 */
export const mayHaveLargeRecords = (topic: Pick<SizeSettings, "recordBytesMax"> | undefined): boolean =>
  topic?.recordBytesMax !== undefined;

/**
 * The size of the largest record that brokers hand out uncompressed. Admission does not unpack compressed batches, so
 * they can contain larger ones.
 */
export const servedBytesMaxOf = (topic: Pick<SizeSettings, "recordBytesMax"> | undefined): number =>
  mayHaveLargeRecords(topic) ? limits.largeBatchBytes : limits.batchBytes;

/**
 * Whether a batch or an entry of this size is large. Large ones have budgets and queues of their own, so that the
 * others never wait for them.
 */
export const isLarge = (bytes: number): boolean => bytes > limits.batchBytes;

/**
 * The bytes by which a body exceeds the usual limit of a batch. Limits that cover a batch and other data grow by the
 * same amount.
 */
export const excessBytesOf = (body: Uint8Array): number => Math.max(0, body.length - limits.batchBytes);
