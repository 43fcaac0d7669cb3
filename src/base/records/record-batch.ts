import { crc32 } from "../algorithms/crc32.ts";

/** The compression of a batch's body. The numbers are used on the network and on disk. */
export const Compression = { none: 0, gzip: 1, lz4: 2, zstd: 3 } as const;
export type CompressionName = keyof typeof Compression;
export type CompressionCode = (typeof Compression)[CompressionName];

/** The condition under which a batch is acknowledged. `quorum` is the default. The numbers are used on the network. */
export const Acks = { quorum: 0, leader: 1, none: 2 } as const;
export type AcksName = keyof typeof Acks;

/**
 * The producer's description of a batch, which lets brokers store, replicate and serve it without decoding its records.
 */
export interface RecordBatchHeader {
  /** 1 to `limits.batchRecords`; 0 for an entry without records. */
  readonly recordCount: number;
  readonly compression: CompressionCode;
  /** The time from which the timestamps of the records are counted, in milliseconds since 1970. */
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
  /** 0 if the producer is not idempotent. */
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  /**
   * 0 to 255; 0 is the default. Brokers only store and return this number. The priorities of jobs are in the record
   * index.
   */
  readonly priority: number;
  /** CRC-32 (zlib) of the body. */
  readonly crc32: number;
  /** The length of the body before compression. */
  readonly uncompressedBytes: number;
}

/**
 * An uncompressed index of the records in a batch. It has their options for queue groups
 * (`core/broker/formats/job-index.ts`), the parts of a merged batch (`merged-index.ts`) or both, or names the half
 * message that the batch commits (`half-index.ts`).
 */
export interface RecordIndex {
  readonly bytes: Buffer;
  /** CRC-32 (zlib) of `bytes`. */
  readonly crc32: number;
}

/**
 * Returns the header of an uncompressed body, with the default priority and without an idempotent producer. `about`
 * describes the records; it is omitted for entries without records.
 */
export const plainHeader = (
  body: Uint8Array,
  about: Pick<RecordBatchHeader, "recordCount" | "baseTimestampMs" | "maxTimestampMs"> = {
    recordCount: 0,
    baseTimestampMs: 0,
    maxTimestampMs: 0,
  },
): RecordBatchHeader => ({
  recordCount: about.recordCount,
  baseTimestampMs: about.baseTimestampMs,
  maxTimestampMs: about.maxTimestampMs,
  compression: Compression.none,
  producerId: 0,
  producerEpoch: 0,
  baseSequence: 0,
  priority: 0,
  crc32: crc32(body),
  uncompressedBytes: body.length,
});

/**
 * Returns a batch: the fields of its header, and its body. The third argument replaces the producer fields of the
 * header. The fields are copied one by one, which takes less than half the time of a spread.
 */
export const withBody = (
  header: RecordBatchHeader,
  body: Buffer,
  {
    producerId,
    producerEpoch,
    baseSequence,
  }: Pick<RecordBatchHeader, "producerId" | "producerEpoch" | "baseSequence"> = header,
): RecordBatchHeader & { readonly body: Buffer } => ({
  recordCount: header.recordCount,
  compression: header.compression,
  baseTimestampMs: header.baseTimestampMs,
  maxTimestampMs: header.maxTimestampMs,
  producerId,
  producerEpoch,
  baseSequence,
  priority: header.priority,
  crc32: header.crc32,
  uncompressedBytes: header.uncompressedBytes,
  body,
});
