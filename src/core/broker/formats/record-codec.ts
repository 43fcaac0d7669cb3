import type { KafkaCompression } from "../../../base/records/kafka-batch.ts";
import type { RecordBatchHeader } from "../../../base/records/record-batch.ts";

/** The compressions of both formats. */
export type CodecName = keyof typeof KafkaCompression;

export interface DecodedRecord {
  readonly key: Buffer | undefined;
  readonly value: Buffer | undefined;
  readonly headers: readonly { readonly key: string; readonly value: Buffer }[];
  readonly timestampDeltaMs: number;
}

/** Where the records of a body are, and the hashes of their keys. */
export interface RecordLayout {
  /**
   * The position after each record. A record begins where the one before it ends, so each is a `Records` message of its
   * own.
   */
  readonly ends: Int32Array;
  /** The `keyHash` of each record, or 0 if it has no key. */
  readonly keys: Int32Array;
}

/**
 * Moves through the records of a body. Its numbers describe the current record. Positions count from the start of the
 * body, and are -1 for absent fields.
 */
export interface RecordCursor {
  /** Returns false at the end. @throws QuireError CORRUPT_BATCH */
  next(): boolean;
  readonly keyStart: number;
  readonly keyEnd: number;
  readonly valueStart: number;
  readonly valueEnd: number;
  readonly timestampDeltaMs: number;
  /** The size of the record without its tag and length. */
  readonly bytes: number;
  /** The position after the record. */
  readonly end: number;
}

export const bytesBesideValue = ({ bytes, valueStart, valueEnd }: RecordCursor): number =>
  valueStart < 0 ? bytes : bytes - (valueEnd - valueStart);

export interface CompressedRecords {
  readonly baseOffset: number;
  readonly batch: Pick<RecordBatchHeader, "compression" | "uncompressedBytes">;
  readonly body: Buffer;
}

interface PackedRecords {
  readonly compression: number;
  readonly uncompressedBytes: number;
  readonly body: Buffer;
}

export interface KafkaRecordBatch {
  readonly baseOffset: number;
  /** The base timestamp of the frame, from which the converted records count theirs. */
  readonly baseTimestampMs: number;
  readonly body: Buffer;
}

/**
 * The port through which queue groups, filters, copies, compaction, merges, append times, the expiry for MQTT and the
 * conversion for readers read the bodies of batches. Nothing else in a broker reads them.
 */
export interface RecordCodec {
  /** @throws QuireError CORRUPT_BATCH; UNSUPPORTED if this process lacks the compression */
  uncompress(records: CompressedRecords): Promise<Buffer>;
  /**
   * Returns the records of a Kafka batch, uncompressed and in Quire's format. Awaits `pause` now and then.
   *
   * @throws QuireError as `uncompress`
   */
  fromKafka(batch: KafkaRecordBatch, pause: () => Promise<void>): Promise<Buffer>;
  gzip(body: Buffer): Promise<Buffer>;
  /** Like `fromKafka`, for a small batch whose records are uncompressed, whatever its header says. */
  fromPlainKafka(batch: Buffer, baseTimestampMs: number): Buffer;
  /**
   * Writes the header of a Kafka batch without a producer into the first bytes of `batch`, whose records are in place.
   */
  writeKafkaHeader(
    batch: Buffer,
    about: Pick<RecordBatchHeader, "recordCount" | "baseTimestampMs" | "maxTimestampMs">,
    attributes: number,
  ): void;
  /** Returns undefined if the bytes are damaged, contain more than `bytesMax`, or cannot be uncompressed at once. */
  uncompressSmall(codec: Exclude<CodecName, "none">, bytes: Buffer, bytesMax: number): Buffer | undefined;
  /** Returns undefined if the bytes do not shrink, or cannot be compressed at once. */
  compressSmall(codec: Exclude<CodecName, "none">, bytes: Buffer): Buffer | undefined;
  cursor(body: Buffer): RecordCursor;
  /** Returns the records with timestamp deltas of 0, at the same size. @throws QuireError CORRUPT_BATCH */
  clearDeltas(body: Buffer): Buffer;
  /**
   * Like `clearDeltas`, for compressed records, which stay compressed. Awaits `pause` now and then.
   *
   * @throws QuireError as `uncompress`
   */
  clearCompressedDeltas(batch: PackedRecords, pause: () => Promise<void>): Promise<PackedRecords>;
  /** Returns a copy of a Kafka batch in which all records have this time as their `LogAppendTime`. */
  stampKafka(batch: Buffer, timeMs: number): Buffer;
  /**
   * @param recordBytesMax see `servedBytesMaxOf`; default: the limit of a usual topic. A body that was never compressed
   *   needs none below its own size
   * @throws QuireError CORRUPT_BATCH unless the body consists of `count` well-formed records
   */
  layout(body: Buffer, count: number, recordBytesMax?: number): RecordLayout;
  /**
   * Like `layout`, and awaits `pause` now and then. The largest uncompressed body takes longer than an election
   * timeout.
   */
  layoutInSlices(
    body: Buffer,
    count: number,
    pause: () => Promise<void>,
    recordBytesMax?: number,
  ): Promise<RecordLayout>;
  /** Decodes the first record of a body that `layout` has accepted. */
  decode(body: Buffer): DecodedRecord;
  encode(record: DecodedRecord): Buffer;
}

/** Converts the `murmur2` of a key or a tenant to a hash that is never 0, because 0 stands for none. */
export const keyHash = (murmur: number): number => murmur | 0 || 1;
