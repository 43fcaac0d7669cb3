import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { KafkaAttribute, KafkaBatchAt, kafkaAttributesOf, readInt64BE } from "../../base/records/kafka-batch.ts";

/**
 * The most headers that fit into the largest uncompressed record. Without this limit, one record of a compressed batch
 * could block a broker for seconds.
 */
export const KAFKA_HEADERS_MAX = limits.recordBytes / 2;
const NONE = -1;

/**
 * Reads the records of a Kafka batch one after the other, without an object for each record. After `next` has returned
 * true, the fields describe the current record. Positions count from the start of `records`, and a start of -1 means
 * null.
 */
export class KafkaCursor {
  readonly records: Buffer;
  /** The position after the record. */
  end = 0;
  /** The encoded size of the record without its length. */
  bytes = 0;
  offsetDelta = 0;
  timestampMs = 0;
  keyStart = NONE;
  keyEnd = 0;
  valueStart = NONE;
  valueEnd = 0;
  headerCount = 0;
  /** These four describe the header that `nextHeader` has read last. */
  headerKeyStart = 0;
  headerKeyEnd = 0;
  headerValueStart = NONE;
  headerValueEnd = 0;
  readonly #count: number;
  readonly #baseTimestampMs: number;
  /** The timestamp of all records, if the batch has the time of its append. */
  readonly #appendTimeMs: number | undefined;
  #read = 0;
  #at = 0;
  #headersStart = 0;

  /**
   * @param batch a batch with a complete header
   * @param records the bytes after the header, uncompressed
   */
  constructor(batch: Buffer, records: Buffer = batch.subarray(KafkaBatchAt.records)) {
    this.records = records;
    this.#count = batch.readInt32BE(KafkaBatchAt.recordCount);
    this.#baseTimestampMs = readInt64BE(batch, KafkaBatchAt.baseTimestamp);
    this.#appendTimeMs =
      kafkaAttributesOf(batch) & KafkaAttribute.logAppendTime
        ? readInt64BE(batch, KafkaBatchAt.maxTimestamp)
        : undefined;
  }

  /** Moves to the next record and checks all of it. Returns false at the end. @throws QuireError CORRUPT_BATCH */
  next(): boolean {
    const { length } = this.records;
    if (this.#read >= this.#count) {
      if (this.end === length) return false;
      throw new QuireError(
        "CORRUPT_BATCH",
        `the Kafka batch has ${length - this.end} bytes after its ${this.#count} records`,
      );
    }
    this.#at = this.end;
    this.end = length;
    this.bytes = this.#varint();
    if (this.bytes < 1 || this.bytes > length - this.#at)
      this.#refuse(`has the length ${this.bytes}, and ${length - this.#at} bytes are left`);
    this.end = this.#at + this.bytes;
    // The attributes of a record are unused.
    this.#at += 1;
    const timestampDeltaMs = this.#varint();
    this.timestampMs = this.#appendTimeMs ?? this.#baseTimestampMs + timestampDeltaMs;
    this.offsetDelta = this.#varint();
    this.keyStart = this.#span();
    this.keyEnd = this.#at;
    this.valueStart = this.#span();
    this.valueEnd = this.#at;
    this.#checkHeaders();
    this.#read += 1;
    return true;
  }

  /** Like `next`, for a batch that Quire stores: offsets have no gaps, and timestamps are valid dates. */
  nextStored(): boolean {
    if (!this.next()) return false;
    const position = this.#read - 1;
    if (this.offsetDelta !== position)
      this.#refuse(`has the offset delta ${this.offsetDelta}; the deltas must count from 0 without gaps`, position);
    if (Math.abs(this.timestampMs) > limits.timestampMsMax) {
      this.#refuse(
        `has the timestamp ${this.timestampMs}; the limit is ${limits.timestampMsMax}; use milliseconds since 1970`,
        position,
      );
    }
    return true;
  }

  /** Lets `nextHeader` begin at the first header of the record. */
  rewindHeaders(): void {
    this.#at = this.#headersStart;
  }

  /** Moves to the next header. It may be called `headerCount` times after `next` or `rewindHeaders`. */
  nextHeader(): void {
    this.headerKeyStart = this.#span();
    this.headerKeyEnd = this.#at;
    this.headerValueStart = this.#span();
    this.headerValueEnd = this.#at;
  }

  #checkHeaders(): void {
    const count = this.#varint();
    if (count < 0 || count > KAFKA_HEADERS_MAX)
      this.#refuse(`has ${count} headers; it must be 0 to ${KAFKA_HEADERS_MAX}`);
    this.headerCount = count;
    this.#headersStart = this.#at;
    for (let header = 0; header < count; header++) {
      this.nextHeader();
      if (this.headerKeyStart === NONE) this.#refuse("has a header whose key is null");
    }
    if (this.#at !== this.end) this.#refuse(`has ${this.end - this.#at} bytes after its last field`);
    this.#at = this.#headersStart;
  }

  /** Moves past a length and its bytes. Returns the start of the bytes, or -1 for null. */
  #span(): number {
    const length = this.#varint();
    if (length < 0) return NONE;
    if (length > this.end - this.#at)
      this.#refuse(`has a field of ${length} bytes, and ${this.end - this.#at} bytes are left`);
    this.#at += length;
    return this.#at - length;
  }

  /** Reads a zigzag varint. Nearly all have one or two bytes, and need no floating-point arithmetic. */
  #varint(): number {
    const { records, end } = this;
    let at = this.#at;
    let zigzag = records[at++] as number;
    if (zigzag >= 0x80 && at < end) zigzag = (zigzag & 0x7f) | ((records[at++] as number) << 7);
    if (at > end || (records[at - 1] as number) >= 0x80) return this.#longVarint();
    this.#at = at;
    return (zigzag >> 1) ^ -(zigzag & 1);
  }

  /** The sign is taken off first, so that the result is exact up to 2^53. */
  #longVarint(): number {
    const { records, end } = this;
    let at = this.#at;
    if (at >= end) this.#refuse("is cut off");
    let byte = records[at++] as number;
    const isNegative = (byte & 1) === 1;
    let value = (byte & 0x7f) >> 1;
    for (let scale = 64; byte >= 0x80; scale *= 128) {
      if (at >= end || at - this.#at >= 10) this.#refuse("has a number that does not end");
      byte = records[at++] as number;
      value += (byte & 0x7f) * scale;
    }
    this.#at = at;
    return isNegative ? -value - 1 : value;
  }

  #refuse(problem: string, position = this.#read): never {
    throw new QuireError("CORRUPT_BATCH", `record ${position} of the ${this.#count} in the Kafka batch ${problem}`);
  }
}
