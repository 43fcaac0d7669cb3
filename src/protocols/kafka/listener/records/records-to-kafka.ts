import { QuireError } from "../../../../base/errors.ts";
import { KafkaBatchAt } from "../../../../base/records/kafka-batch.ts";
import type { RecordBatchHeader } from "../../../../base/records/record-batch.ts";
import { HeaderField, RecordField, RecordsCursor } from "../../../../wire/codecs/records-codec.ts";
import { GrowingBytes, signedSize } from "../../../../wire/kafka-batches/growing-bytes.ts";
import { KAFKA_HEADERS_MAX } from "../../../../wire/kafka-batches/kafka-cursor.ts";
import { ProtoReader } from "../../../../wire/protobuf/proto-reader.ts";

const NULL = -1;

/**
 * Converts a serialized `Records` message to the records of a Kafka batch. The output begins with room for the header
 * of the batch.
 */
export class RecordsToKafka {
  readonly output: GrowingBytes;
  /** The timestamp of the first record, from which Kafka counts the others. */
  firstTimestampMs = 0;
  maxTimestampMs = Number.NEGATIVE_INFINITY;
  hasOneTimestamp = true;
  readonly #body: Buffer;
  readonly #batch: Pick<RecordBatchHeader, "recordCount" | "baseTimestampMs">;
  readonly #cursor: RecordsCursor;
  readonly #reader: ProtoReader;
  /** Four numbers for each header of the current record: the start and end of its key and of its value. */
  readonly #headers: number[] = [];
  #count = 0;

  constructor(batch: Pick<RecordBatchHeader, "recordCount" | "baseTimestampMs">, body: Buffer) {
    this.output = new GrowingBytes(KafkaBatchAt.records + body.length + 5 * Math.min(batch.recordCount, body.length));
    this.output.length = KafkaBatchAt.records;
    this.#body = body;
    this.#batch = batch;
    this.#cursor = new RecordsCursor(body);
    this.#reader = new ProtoReader(body);
  }

  /** Converts about this many further bytes. Returns false at the end. @throws QuireError CORRUPT_BATCH */
  advance(bytes: number): boolean {
    const cursor = this.#cursor;
    const { recordCount } = this.#batch;
    const sliceEnd = cursor.end + bytes;
    while (cursor.next()) {
      if (this.#count >= recordCount)
        throw new QuireError("CORRUPT_BATCH", `the batch has more than the ${recordCount} records that it states`);
      this.#writeRecord();
      this.#count += 1;
      if (cursor.end >= sliceEnd) return true;
    }
    if (this.#count < recordCount)
      throw new QuireError("CORRUPT_BATCH", `the batch has ${this.#count} records instead of ${recordCount}`);
    return false;
  }

  #writeRecord(): void {
    const { output } = this;
    const { keyStart, keyEnd, valueStart, valueEnd, timestampDeltaMs } = this.#cursor;
    // Kafka's Java consumer fails on a timestamp below -1, which a negative delta can produce.
    const timestampMs = Math.min(
      Math.max(NULL, this.#batch.baseTimestampMs + timestampDeltaMs),
      Number.MAX_SAFE_INTEGER,
    );
    if (this.#count === 0) this.firstTimestampMs = timestampMs;
    if (timestampMs > this.maxTimestampMs) this.maxTimestampMs = timestampMs;
    const deltaMs = timestampMs - this.firstTimestampMs;
    if (deltaMs !== 0) this.hasOneTimestamp = false;
    const headers = this.#headers;
    const numbers = this.#findHeaders();
    let size =
      1 +
      signedSize(deltaMs) +
      signedSize(this.#count) +
      spanSize(keyStart, keyEnd) +
      spanSize(valueStart, valueEnd) +
      signedSize(numbers / 4);
    for (let at = 0; at < numbers; at += 2) size += spanSize(headers[at] as number, headers[at + 1] as number);
    output.reserve(signedSize(size) + size);
    output.signed(size);
    output.byte(0);
    output.signed(deltaMs);
    output.signed(this.#count);
    this.#writeSpan(keyStart, keyEnd);
    this.#writeSpan(valueStart, valueEnd);
    output.signed(numbers / 4);
    for (let at = 0; at < numbers; at += 2) this.#writeSpan(headers[at] as number, headers[at + 1] as number);
  }

  /** Fills `#headers`, and returns how many of its numbers are in use. */
  #findHeaders(): number {
    const cursor = this.#cursor;
    if (!cursor.hasHeaders) return 0;
    cursor.checkHeaders();
    const reader = this.#reader;
    let numbers = 0;
    reader.position = cursor.end - cursor.bytes;
    reader.end = cursor.end;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag !== RecordField.headers) {
        reader.skip(tag);
        continue;
      }
      if (numbers >= 4 * KAFKA_HEADERS_MAX)
        throw new QuireError("CORRUPT_BATCH", `a record has more than ${KAFKA_HEADERS_MAX} headers`);
      const start = reader.span();
      reader.end = reader.position;
      reader.position = start;
      this.#readHeader(numbers);
      reader.end = cursor.end;
      numbers += 4;
    }
    return numbers;
  }

  #readHeader(at: number): void {
    const reader = this.#reader;
    const headers = this.#headers;
    let isNull = false;
    let hasRawKey = false;
    for (let number = at; number < at + 4; number++) headers[number] = 0;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === HeaderField.rawKey) hasRawKey = true;
      if (tag === HeaderField.isNull) isNull = reader.bool();
      else if (tag === HeaderField.value || tag === (hasRawKey ? HeaderField.rawKey : HeaderField.key)) {
        const slot = tag === HeaderField.value ? at + 2 : at;
        headers[slot] = reader.span();
        headers[slot + 1] = reader.position;
      } else reader.skip(tag);
    }
    if (isNull && headers[at + 2] === headers[at + 3]) headers[at + 2] = NULL;
  }

  #writeSpan(start: number, end: number): void {
    this.output.signed(start < 0 ? NULL : end - start);
    if (start >= 0) this.output.copy(this.#body, start, end);
  }
}

const spanSize = (start: number, end: number): number => (start < 0 ? 1 : signedSize(end - start) + end - start);
