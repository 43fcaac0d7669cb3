/** Converts a Kafka batch to a serialized `Records` message (records.proto). Brokers and the client use it. */
import { isUtf8 } from "node:buffer";
import { QuireError } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import { KafkaBatchAt, KafkaCompression, kafkaCompressionOf } from "../../base/records/kafka-batch.ts";
import { fieldSize, HeaderField, RECORD, RecordField } from "../codecs/records-codec.ts";
import { uncompressKafkaRecords } from "../compression/uncompress-kafka-records.ts";
import { varintSize } from "../protobuf/proto-writer.ts";
import { GrowingBytes, signedSize } from "./growing-bytes.ts";
import { KafkaCursor } from "./kafka-cursor.ts";

/** A conversion pauses after about this much input, which takes some milliseconds. */
const SLICE_BYTES = MIB / 2;

export interface StoredKafkaBatch {
  /** The time from which the timestamps of the converted records are counted. */
  readonly baseTimestampMs: number;
  readonly body: Buffer;
}

/** Converts an uncompressed batch at once. `name` describes the batch in errors. @throws QuireError CORRUPT_BATCH */
export function plainKafkaToRecords(name: string, batch: StoredKafkaBatch): Buffer {
  try {
    const conversion = new Conversion(batch, recordsOf(batch.body));
    conversion.advance(Number.POSITIVE_INFINITY);
    return conversion.output.written;
  } catch (cause) {
    throw unreadable(name, cause);
  }
}

/**
 * Converts a batch of any compression, and awaits `pause` now and then.
 *
 * @throws QuireError CORRUPT_BATCH; UNSUPPORTED if this process lacks the compression
 */
export async function kafkaToRecords(
  name: string,
  batch: StoredKafkaBatch,
  pause?: () => Promise<void>,
): Promise<Buffer> {
  try {
    const stored = recordsOf(batch.body);
    const compression = kafkaCompressionOf(batch.body);
    const conversion = new Conversion(
      batch,
      compression === KafkaCompression.none ? stored : await uncompressKafkaRecords(compression, stored),
    );
    while (conversion.advance(SLICE_BYTES)) await pause?.();
    return conversion.output.written;
  } catch (cause) {
    throw unreadable(name, cause);
  }
}

function recordsOf(batch: Buffer): Buffer {
  if (batch.length < KafkaBatchAt.records)
    throw new QuireError("CORRUPT_BATCH", `its ${batch.length} bytes are less than the header of a Kafka batch`);
  return batch.subarray(KafkaBatchAt.records);
}

const unreadable = (name: string, cause: unknown): unknown =>
  cause instanceof QuireError
    ? new QuireError(cause.reason, `${name} cannot be read: ${cause.message}`, { cause })
    : cause;

class Conversion {
  readonly output: GrowingBytes;
  readonly #cursor: KafkaCursor;
  readonly #baseTimestampMs: number;

  constructor({ body, baseTimestampMs }: StoredKafkaBatch, records: Buffer) {
    this.output = new GrowingBytes(Math.ceil(records.length * 1.1) + 16);
    this.#cursor = new KafkaCursor(body, records);
    this.#baseTimestampMs = baseTimestampMs;
  }

  /** Converts about this many further bytes. Returns false at the end. */
  advance(bytes: number): boolean {
    const cursor = this.#cursor;
    const sliceEnd = cursor.end + bytes;
    while (cursor.nextStored()) {
      this.#writeRecord();
      if (cursor.end >= sliceEnd) return true;
    }
    return false;
  }

  #writeRecord(): void {
    const { output } = this;
    const cursor = this.#cursor;
    const { keyStart, keyEnd, valueStart, valueEnd, headerCount } = cursor;
    const deltaMs = cursor.timestampMs - this.#baseTimestampMs;
    if (!Number.isSafeInteger(deltaMs))
      throw new QuireError("CORRUPT_BATCH", `the timestamp ${cursor.timestampMs} is too far from the first one`);
    let size =
      (keyStart < 0 ? 0 : fieldSize(keyEnd - keyStart)) + (valueStart < 0 ? 0 : fieldSize(valueEnd - valueStart));
    if (deltaMs !== 0) size += 1 + signedSize(deltaMs);
    for (let header = 0; header < headerCount; header++) {
      cursor.nextHeader();
      size += fieldSize(headerSize(cursor, repairedKey(cursor)));
    }
    output.reserve(1 + varintSize(size) + size);
    output.byte(RECORD);
    output.varint(size);
    if (keyStart >= 0) this.#writeField(RecordField.key, cursor.records, keyStart, keyEnd);
    if (valueStart >= 0) this.#writeField(RecordField.value, cursor.records, valueStart, valueEnd);
    cursor.rewindHeaders();
    for (let header = 0; header < headerCount; header++) this.#writeHeader();
    if (deltaMs === 0) return;
    output.byte(RecordField.timestampDeltaMs);
    output.signed(deltaMs);
  }

  #writeHeader(): void {
    const { output } = this;
    const cursor = this.#cursor;
    cursor.nextHeader();
    const { records, headerKeyStart, headerKeyEnd, headerValueStart, headerValueEnd } = cursor;
    const repaired = repairedKey(cursor);
    output.byte(RecordField.headers);
    output.varint(headerSize(cursor, repaired));
    if (repaired !== undefined) this.#writeField(HeaderField.key, repaired, 0, repaired.length);
    this.#writeField(
      repaired === undefined ? HeaderField.key : HeaderField.rawKey,
      records,
      headerKeyStart,
      headerKeyEnd,
    );
    if (headerValueStart >= 0) return this.#writeField(HeaderField.value, records, headerValueStart, headerValueEnd);
    output.byte(HeaderField.isNull);
    output.byte(1);
  }

  #writeField(tag: number, from: Buffer, start: number, end: number): void {
    this.output.byte(tag);
    this.output.varint(end - start);
    this.output.copy(from, start, end);
  }
}

const headerSize = (
  { headerKeyStart, headerKeyEnd, headerValueStart, headerValueEnd }: KafkaCursor,
  repaired: Buffer | undefined,
): number =>
  fieldSize(headerKeyEnd - headerKeyStart) +
  (repaired === undefined ? 0 : fieldSize(repaired.length)) +
  (headerValueStart < 0 ? 2 : fieldSize(headerValueEnd - headerValueStart));

/**
 * Returns the key of the current header with replacement characters, or undefined if it is UTF-8. Generated decoders
 * refuse a whole batch for one such string.
 */
function repairedKey({ records, headerKeyStart, headerKeyEnd }: KafkaCursor): Buffer | undefined {
  for (let at = headerKeyStart; at < headerKeyEnd; at++) {
    if ((records[at] as number) < 0x80) continue;
    const key = records.subarray(headerKeyStart, headerKeyEnd);
    return isUtf8(key) ? undefined : Buffer.from(key.toString());
  }
  return undefined;
}
