/**
 * A fragment is a part of a batch: records with consecutive offsets, whose bytes are unchanged. Readers get each
 * fragment as a batch.
 *
 * The table of a chunk describes its fragments in order (`formats/bytes.ts`). Offsets, times and terms are differences
 * from the fragment before, so that a fragment costs about 7 bytes, whereas the header of a frame has 128.
 */

import { crc32 } from "../../../base/algorithms/crc32.ts";
import { logIndex, offset, term } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { BodyFormat, type Frame } from "../../../base/records/frame.ts";
import { KafkaCompression, kafkaCompressionOf } from "../../../base/records/kafka-batch.ts";
import { Compression, type CompressionCode } from "../../../base/records/record-batch.ts";
import { ByteReader, ByteWriter } from "../formats/bytes.ts";
import { corruptEntry } from "../formats/corrupt-entry.ts";
import { jobIndexOf } from "../formats/merged-index.ts";

export interface Fragment {
  readonly baseOffset: number;
  readonly recordCount: number;
  readonly term: number;
  readonly acceptedMs: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
  readonly priority: number;
  readonly compression: CompressionCode;
  readonly uncompressedBytes: number;
  /** Whether compaction has removed the records for consumers, and keeps them only for queue groups. */
  readonly isHidden: boolean;
  /**
   * Whether the body is a whole Kafka batch. A pass converts such a batch, so that fragments have one format and no
   * 61-byte header. A chunk has one only if it is malformed, because a malformed batch of either format stays
   * unchanged.
   */
  readonly isKafkaBatch?: boolean;
  readonly recordIndex: Buffer | undefined;
  readonly body: Buffer;
}

export const endOfFragment = ({ baseOffset, recordCount }: Fragment): number => baseOffset + recordCount;

export const isCompressedFragment = ({ isKafkaBatch, compression, body }: Fragment): boolean =>
  isKafkaBatch ? kafkaCompressionOf(body) !== KafkaCompression.none : compression !== Compression.none;

export const fragmentOfFrame = ({
  kind,
  baseOffset,
  batch,
  term: termOf,
  acceptedTimeMs,
  bodyFormat,
  recordIndex,
  body,
}: Frame): Fragment => ({
  baseOffset,
  recordCount: batch.recordCount,
  term: termOf,
  acceptedMs: acceptedTimeMs,
  baseTimestampMs: batch.baseTimestampMs,
  maxTimestampMs: batch.maxTimestampMs,
  priority: batch.priority,
  compression: batch.compression,
  uncompressedBytes: batch.uncompressedBytes,
  isHidden: kind === EntryKind.gap,
  isKafkaBatch: bodyFormat === BodyFormat.kafkaBatch,
  recordIndex: jobIndexOf({ recordIndex }),
  body,
});

/** Returns a fragment as a committed batch without a producer. `index` is the log index of its chunk. */
export const frameOfFragment = (fragment: Fragment, index: number): Frame => ({
  version: 2,
  index: logIndex(index),
  term: term(fragment.term),
  kind: fragment.isHidden ? EntryKind.gap : EntryKind.records,
  baseOffset: offset(fragment.baseOffset),
  offsetSpan: fragment.recordCount,
  acceptedTimeMs: fragment.acceptedMs,
  bodyFormat: fragment.isKafkaBatch ? BodyFormat.kafkaBatch : BodyFormat.quireRecords,
  isTransactional: false,
  batch: {
    recordCount: fragment.recordCount,
    compression: fragment.compression,
    baseTimestampMs: fragment.baseTimestampMs,
    maxTimestampMs: fragment.maxTimestampMs,
    producerId: 0,
    producerEpoch: 0,
    baseSequence: 0,
    priority: fragment.priority,
    crc32: crc32(fragment.body),
    uncompressedBytes: fragment.uncompressedBytes,
  },
  recordIndex: fragment.recordIndex && { bytes: fragment.recordIndex, crc32: crc32(fragment.recordIndex) },
  body: fragment.body,
});

/**
 * The lowest two bits of the flags are the compression. `isEarlier` is the sign of the difference of timestamps, which
 * is too large for zigzag encoding.
 */
const COMPRESSION = 3;
const Flag = { isHidden: 4, isEarlier: 8, hasTerm: 16, hasPriority: 32, hasIndex: 64, isKafkaBatch: 128 } as const;

type Previous = Pick<Fragment, "baseOffset" | "recordCount" | "term" | "acceptedMs" | "baseTimestampMs">;
const NO_FRAGMENT: Previous = { baseOffset: 0, recordCount: 0, term: 0, acceptedMs: 0, baseTimestampMs: 0 };

export class FragmentTableWriter {
  readonly #writer = new ByteWriter();
  #previous = NO_FRAGMENT;

  get length(): number {
    return this.#writer.length;
  }

  get written(): Buffer {
    return this.#writer.written;
  }

  add(fragment: Fragment): void {
    const writer = this.#writer;
    const previous = this.#previous;
    const laterMs = fragment.baseTimestampMs - previous.baseTimestampMs;
    const present =
      (fragment.term === previous.term ? 0 : Flag.hasTerm) |
      (fragment.priority === 0 ? 0 : Flag.hasPriority) |
      (fragment.recordIndex ? Flag.hasIndex : 0);
    const kind = (fragment.isHidden ? Flag.isHidden : 0) | (fragment.isKafkaBatch ? Flag.isKafkaBatch : 0);
    writer.number(fragment.compression | kind | (laterMs < 0 ? Flag.isEarlier : 0) | present);
    writer.number(fragment.baseOffset - previous.baseOffset - previous.recordCount);
    writer.number(fragment.recordCount);
    writer.number(fragment.body.length);
    writer.signed(fragment.acceptedMs - previous.acceptedMs);
    writer.number(Math.abs(laterMs));
    writer.number(fragment.maxTimestampMs - fragment.baseTimestampMs);
    if (fragment.term !== previous.term) writer.number(fragment.term);
    if (fragment.priority !== 0) writer.number(fragment.priority);
    if (fragment.compression !== Compression.none) writer.number(fragment.uncompressedBytes);
    if (fragment.recordIndex !== undefined) writer.bytes(fragment.recordIndex);
    this.#previous = fragment;
  }
}

const NO_BODY = Buffer.alloc(0);

/**
 * Returns the fragments of a chunk. Their bodies are slices of `bodies`, and empty without it.
 *
 * @throws QuireError LOG_CORRUPT
 */
export function decodeFragments(table: Buffer, bodies?: Buffer): Fragment[] {
  const reader = new ByteReader(table);
  const fragments: Fragment[] = [];
  let position = 0;
  const takeBody = (bytes: number): Buffer => {
    position += bytes;
    return bodies?.subarray(position - bytes, position) ?? NO_BODY;
  };
  while (reader.hasMore) fragments.push(readFragment(reader, fragments.at(-1) ?? NO_FRAGMENT, takeBody));
  if (bodies !== undefined && position !== bodies.length)
    throw corruptEntry(`the fragments of a chunk have ${position} bytes, and its bodies ${bodies.length}`);
  return fragments;
}

function readFragment(reader: ByteReader, previous: Previous, takeBody: (bytes: number) => Buffer): Fragment {
  const flags = reader.number();
  const baseOffset = previous.baseOffset + previous.recordCount + reader.number();
  const recordCount = reader.number();
  if (recordCount < 1 || recordCount > limits.batchRecords) throw corruptEntry(`a fragment has ${recordCount} records`);
  const bytes = reader.number();
  const acceptedMs = previous.acceptedMs + reader.signed();
  const baseTimestampMs = previous.baseTimestampMs + (flags & Flag.isEarlier ? -1 : 1) * reader.number();
  const maxTimestampMs = baseTimestampMs + reader.number();
  const compression = (flags & COMPRESSION) as CompressionCode;
  const fragment: Fragment = {
    baseOffset,
    recordCount,
    term: flags & Flag.hasTerm ? reader.number() : previous.term,
    acceptedMs,
    baseTimestampMs,
    maxTimestampMs,
    priority: flags & Flag.hasPriority ? reader.number() : 0,
    compression,
    uncompressedBytes: compression === Compression.none ? bytes : reader.number(),
    isHidden: (flags & Flag.isHidden) !== 0,
    recordIndex: flags & Flag.hasIndex ? reader.bytes() : undefined,
    body: takeBody(bytes),
  };
  return flags & Flag.isKafkaBatch ? { ...fragment, isKafkaBatch: true } : fragment;
}
