import { QuireError } from "../../base/errors.ts";
import { KIB } from "../../base/limits.ts";
import { ownCopy } from "../../base/own-buffer.ts";
import { RecordsCursor } from "../../wire/codecs/records-codec.ts";
import type { RecordBatch } from "../../wire/messages/messages.ts";
import type { BatchBody } from "../compression/body-decompressor.ts";
import type { Serializer } from "../shared/serializers.ts";

export interface RecordHeader {
  readonly key: string;
  readonly value: Buffer;
  /** Present only if the header has no value, which Kafka's clients call null. `value` is then empty. */
  readonly isNull?: true;
}

export interface RecordPlace {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** The timestamp of the record, in milliseconds since 1970. -1 if a Kafka client wrote the record without one. */
  readonly timestampMs: number;
}

/**
 * The size of the pieces in which keys and values are copied out of a batch. One copy for each record would cost more.
 */
const PIECE_BYTES = 8 * KIB;
/** The maximum size of a key or value that is copied as part of a piece. Larger ones are copied separately. */
const SHARED_BYTES_MAX = PIECE_BYTES / 2;

/**
 * The class with which `subarray` creates a `Buffer`. Called directly, it spares the getter `buffer`, which runs in
 * V8's C++ code.
 */
const BufferView = Reflect.get(Buffer, Symbol.species) as new (
  memory: ArrayBufferLike,
  start: number,
  length: number,
) => Buffer;

/**
 * Copies keys and values out of the body of a batch. A slice of the body would keep the whole batch in memory.
 *
 * @internal
 */
export class BodyCopier {
  readonly #body: Buffer;
  #piece: ArrayBufferLike | undefined;
  /** The position of the piece in the body. `#end` is the position after its last byte. */
  #start = 0;
  #end = 0;

  constructor(body: Buffer) {
    this.#body = body;
  }

  copy(start: number, end: number): Buffer {
    if (end - start > SHARED_BYTES_MAX) return ownCopy(this.#body.subarray(start, end));
    if (this.#piece === undefined || start < this.#start || end > this.#end) {
      this.#start = start;
      this.#end = Math.min(start + PIECE_BYTES, this.#body.length);
      this.#piece = ownCopy(this.#body.subarray(start, this.#end)).buffer;
    }
    return new BufferView(this.#piece, start - this.#start, end - start);
  }
}

/**
 * A record that a reader or consumer has received. It keeps its whole batch in memory until its key or value is first
 * used or `detach` is called.
 */
export class ReceivedRecord<Value> implements RecordPlace {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  readonly headers: readonly RecordHeader[];
  readonly #serializer: Serializer<Value>;
  /** Undefined after `detach`. */
  #body: BodyCopier | undefined;
  readonly #keyStart: number;
  readonly #keyEnd: number;
  readonly #valueStart: number;
  readonly #valueEnd: number;
  #keyBytes: Buffer | undefined;
  #valueBytes: Buffer | undefined;
  #value: { readonly decoded: Value } | undefined;

  /** Creates the record at the current position of `cursor`. @internal */
  constructor(
    batch: Pick<RecordPlace, "topic" | "partition">,
    offset: number,
    timestampMs: number,
    cursor: RecordsCursor,
    body: BodyCopier,
    serializer: Serializer<Value>,
  ) {
    this.topic = batch.topic;
    this.partition = batch.partition;
    this.offset = offset;
    this.timestampMs = timestampMs;
    this.headers = copiedHeaders(cursor);
    this.#serializer = serializer;
    this.#body = body;
    this.#keyStart = cursor.keyStart;
    this.#keyEnd = cursor.keyEnd;
    this.#valueStart = cursor.valueStart;
    this.#valueEnd = cursor.valueEnd;
  }

  /** The key as text. Undefined if the record has no key. */
  get key(): string | undefined {
    return this.keyBytes?.toString();
  }

  /** The key as bytes. Undefined if the record has no key. */
  get keyBytes(): Buffer | undefined {
    this.detach();
    return this.#keyBytes;
  }

  /** The value as bytes. Undefined if the record has no value. */
  get valueBytes(): Buffer | undefined {
    this.detach();
    return this.#valueBytes;
  }

  /**
   * Whether the record has a key and no value. In a compacted topic and in a table, such a record deletes its key. An
   * empty value is a value.
   */
  get isTombstone(): boolean {
    return this.#keyStart >= 0 && this.#valueStart < 0;
  }

  /**
   * The value, converted by the serializer.
   *
   * @throws QuireError CORRUPT_BATCH if the serializer throws; `cause` is the error of the serializer
   */
  get value(): Value {
    if (this.#value === undefined) {
      try {
        this.#value = { decoded: this.#serializer.deserialize(this.valueBytes) };
      } catch (cause) {
        throw unreadableValue(this, cause);
      }
    }
    return this.#value.decoded;
  }

  /** Sets the value to the output of the topic's schema. @internal */
  setValue(decoded: Value): void {
    this.#value = { decoded };
  }

  /** Copies the key and the value out of the batch, so that the record no longer keeps the batch in memory. */
  detach(): void {
    const body = this.#body;
    if (body === undefined) return;
    this.#body = undefined;
    if (this.#keyStart >= 0) this.#keyBytes = body.copy(this.#keyStart, this.#keyEnd);
    if (this.#valueStart >= 0) this.#valueBytes = body.copy(this.#valueStart, this.#valueEnd);
  }

  toJSON(): object {
    const { topic, partition, offset, timestampMs, key, value, headers } = this;
    return {
      topic,
      partition,
      offset,
      timestampMs,
      key,
      value,
      headers: headers.map((header) => ({ key: header.key, value: header.isNull ? null : header.value.toString() })),
    };
  }
}

/** @param cause the error of the serializer @internal */
export function unreadableValue({ topic, partition, offset }: RecordPlace, cause: unknown): QuireError {
  const why = cause instanceof Error ? cause.message : String(cause);
  return new QuireError(
    "CORRUPT_BATCH",
    `the value at offset ${offset} of ${topic}/${partition} cannot be read: ${why}; valueBytes has its bytes`,
    { cause },
  );
}

const NO_HEADERS: readonly RecordHeader[] = [];

function copiedHeaders(cursor: RecordsCursor): readonly RecordHeader[] {
  const headers = cursor.headers();
  return headers.length === 0
    ? NO_HEADERS
    : headers.map(({ key, value, isNull }) =>
        isNull ? { key, value: Buffer.from(value), isNull } : { key, value: Buffer.from(value) },
      );
}

/** Consecutive records of one partition. Each record is decoded when the iteration reaches it. */
export class ReceivedBatch<Value> implements Iterable<ReceivedRecord<Value>> {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the first record. */
  readonly from: number;
  /** The offset after the last record. */
  readonly to: number;
  /** The high watermark of the partition when the broker sent the batch. */
  readonly highWatermark: number;
  readonly #batch: RecordBatch;
  readonly #body: BatchBody;
  readonly #serializer: Serializer<Value>;
  /** Set if the records were decoded in advance. */
  #records: readonly ReceivedRecord<Value>[] | undefined;

  /** @internal */
  constructor(
    range: { topic: string; partition: number; from: number; to: number; highWatermark: number },
    batch: RecordBatch,
    body: BatchBody,
    serializer: Serializer<Value>,
  ) {
    this.topic = range.topic;
    this.partition = range.partition;
    this.from = range.from;
    this.to = range.to;
    this.highWatermark = range.highWatermark;
    this.#batch = batch;
    this.#body = body;
    this.#serializer = serializer;
  }

  /** The number of records. */
  get size(): number {
    return this.to - this.from;
  }

  /** Returns a batch of some consecutive records of this one. @internal */
  part(records: readonly ReceivedRecord<Value>[]): ReceivedBatch<Value> {
    const from = records[0]?.offset ?? this.to;
    const part = new ReceivedBatch(
      { ...this, from, to: from + records.length },
      this.#batch,
      this.#body,
      this.#serializer,
    );
    part.#records = records;
    return part;
  }

  /** Returns the rest of this batch, whose iteration throws `damage`. @internal */
  damagedPart(from: number, damage: QuireError): ReceivedBatch<Value> {
    return new ReceivedBatch({ ...this, from }, this.#batch, damage, this.#serializer);
  }

  /**
   * Iterates over the records.
   *
   * @throws QuireError CORRUPT_BATCH if the batch is damaged; UNSUPPORTED if this program cannot decompress the batch
   */
  [Symbol.iterator](): Iterator<ReceivedRecord<Value>, undefined> {
    return this.#records?.values() ?? new BatchIterator(this, this.#batch, this.#body, this.#serializer);
  }
}

const NO_BODY = Buffer.alloc(0);

/** Not a generator, because V8 inlines `next` into the loop of the program, and then creates no result objects. */
class BatchIterator<Value> implements IterableIterator<ReceivedRecord<Value>, undefined> {
  readonly #range: ReceivedBatch<Value>;
  readonly #batch: RecordBatch;
  /** Thrown by every further step, because the cursor would continue in the middle of a record. */
  #damage: unknown;
  readonly #cursor: RecordsCursor;
  readonly #body: BodyCopier;
  readonly #serializer: Serializer<Value>;
  /** The number of records that the cursor has read. */
  #read = 0;

  constructor(range: ReceivedBatch<Value>, batch: RecordBatch, body: BatchBody, serializer: Serializer<Value>) {
    const bytes = body instanceof QuireError ? NO_BODY : body;
    this.#range = range;
    this.#batch = batch;
    this.#damage = body instanceof QuireError ? body : undefined;
    this.#cursor = new RecordsCursor(bytes);
    this.#body = new BodyCopier(bytes);
    this.#serializer = serializer;
  }

  next(): IteratorResult<ReceivedRecord<Value>, undefined> {
    const value = this.#nextRecord();
    return { done: value === undefined, value } as IteratorResult<ReceivedRecord<Value>, undefined>;
  }

  [Symbol.iterator](): this {
    return this;
  }

  #nextRecord(): ReceivedRecord<Value> | undefined {
    if (this.#damage !== undefined) throw this.#damage;
    try {
      return this.#readRecord();
    } catch (thrown) {
      this.#damage = thrown;
      throw thrown;
    }
  }

  #readRecord(): ReceivedRecord<Value> | undefined {
    const { baseOffset, baseTimestampMs, recordCount } = this.#batch;
    const range = this.#range;
    const cursor = this.#cursor;
    while (this.#read < recordCount) {
      if (!cursor.next()) throw this.#tooFewRecords();
      const offset = baseOffset + this.#read++;
      if (offset >= range.to) break;
      if (offset >= range.from)
        return new ReceivedRecord(
          range,
          offset,
          baseTimestampMs + cursor.timestampDeltaMs,
          cursor,
          this.#body,
          this.#serializer,
        );
    }
    this.#read = recordCount;
    return undefined;
  }

  #tooFewRecords(): QuireError {
    const { topic, partition } = this.#range;
    const { baseOffset, recordCount } = this.#batch;
    return new QuireError(
      "CORRUPT_BATCH",
      `the batch at offset ${baseOffset} of ${topic}/${partition} has ${this.#read} records instead of ${recordCount}`,
    );
  }
}
