import type { LogIndex, Offset, Term } from "../ids.ts";
import { EntryKind, type EntryKindCode } from "./entry-kind.ts";
import { KafkaCompression, kafkaCompressionOf } from "./kafka-batch.ts";
import { Compression, type RecordBatchHeader, type RecordIndex } from "./record-batch.ts";

/**
 * The version of a frame's layout. Leaders write version 2. Version 1 is in logs from feature level 1, and followers
 * copy it from there.
 */
export type FrameVersion = 1 | 2;

/** The format of a frame's body. The numbers are stored on disk. */
export const BodyFormat = {
  /** The entry has no records. */
  none: 0,
  /** A serialized `Records` message (records.proto), which may be compressed. */
  quireRecords: 1,
  /**
   * A whole Kafka record batch (`kafka-batch.ts`). The frame's compression is `none`, because the batch states its own.
   */
  kafkaBatch: 2,
} as const;
export type BodyFormatCode = (typeof BodyFormat)[keyof typeof BodyFormat];

/**
 * An entry as a header and an opaque body. The layout is the same on disk and between brokers; `frame-codec.ts`
 * describes it. Brokers never convert a frame to another version.
 */
export interface Frame {
  readonly version: FrameVersion;
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKindCode;
  /** The offset of the first record. For an entry without records, the offset that the next record gets. */
  readonly baseOffset: Offset;
  /** The number of offsets that the entry takes. Equals the record count, except in an entry of kind `gap`. */
  readonly offsetSpan: number;
  /** The cluster time at which the leader appended the entry, in milliseconds since 1970. 0 in version 1. */
  readonly acceptedTimeMs: number;
  readonly bodyFormat: BodyFormatCode;
  /** Whether the records belong to a transaction. False in version 1. */
  readonly isTransactional: boolean;
  /** The description of the body. `recordCount` is 0 unless `kind` is `records`. `crc32` is set for every kind. */
  readonly batch: RecordBatchHeader;
  /** Undefined if the frame has no record index. Frames of version 1 never have one. */
  readonly recordIndex: RecordIndex | undefined;
  readonly body: Buffer;
  /** The length of the body if it was not read. `body` is then empty. */
  readonly omittedBytes?: number;
  /** Only in a frame from the object store. The partition may have forgotten that its transaction was aborted. */
  readonly isAborted?: true;
}

export const bodyFormatOf = (kind: EntryKindCode): BodyFormatCode =>
  kind === EntryKind.records ? BodyFormat.quireRecords : BodyFormat.none;

/** Whether the frame has records that only queue groups and backups read. To all other readers, it is a gap. */
export const isHiddenBatch = ({ kind, batch }: Frame): boolean => kind === EntryKind.gap && batch.recordCount > 0;

/** Whether the frame is a batch, hidden or not. */
export const hasRecords = (frame: Frame): boolean => frame.kind === EntryKind.records || isHiddenBatch(frame);

/** Whether the body is a `Records` message as it is, or has no records. */
export const hasPlainBody = ({ bodyFormat, batch }: Frame): boolean =>
  batch.compression === Compression.none && bodyFormat !== BodyFormat.kafkaBatch;

/** Whether the records are compressed, in either format. */
export const isCompressed = ({ bodyFormat, batch, body }: Frame): boolean =>
  bodyFormat === BodyFormat.kafkaBatch
    ? kafkaCompressionOf(body) !== KafkaCompression.none
    : batch.compression !== Compression.none;

/** Returns the offset after the frame's last record. */
export const endOffsetOf = (frame: Pick<Frame, "baseOffset" | "offsetSpan">): Offset =>
  (frame.baseOffset + frame.offsetSpan) as Offset;
