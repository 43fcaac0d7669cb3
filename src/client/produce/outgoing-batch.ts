import { crc32 } from "../../base/algorithms/crc32.ts";
import { murmur2 } from "../../base/algorithms/murmur2.ts";
import { assert } from "../../base/assert.ts";
import type { QuireError } from "../../base/errors.ts";
import type { BatchJob, Duplicate, JobOptions } from "../../base/queues/job-options.ts";
import { plainHeader, type RecordBatchHeader, withBody } from "../../base/records/record-batch.ts";
import { type HeaderContent, RecordsCursor, type RecordsEncoder } from "../../wire/codecs/records-codec.ts";
import { type BatchCompressor, COMPRESS_BYTES_MIN } from "../compression/batch-compressor.ts";
import type { EncoderPool } from "./encoder-pool.ts";
import type { QueuedBatch } from "./partition-queue.ts";
import { jobSize } from "./record-size.ts";
import type { SendWindow, WindowEntry } from "./send-window.ts";
import type { BatchSequence } from "./sequence-counter.ts";

/**
 * A record before it is encoded. Strings are written as UTF-8. An undefined `key` or `value` means that the record has
 * no key or no value.
 */
export interface OutgoingRecord {
  readonly key: Uint8Array | undefined;
  readonly value: Uint8Array | string | undefined;
  readonly headers: readonly HeaderContent[];
  readonly timestampMs: number;
  readonly job?: JobOptions | undefined;
}

/** Receives the outcomes of records. One call reports consecutive records of a batch that share this completion. */
export interface Completion {
  /**
   * `baseOffset` is the offset of the first of the `count` records, or -1 with `acks: "none"`. `duplicate` is about
   * this first record. `appendTimeMs` is set if the leader has replaced the timestamps.
   */
  acknowledged(
    partition: number,
    baseOffset: number,
    count: number,
    duplicate?: Duplicate,
    appendTimeMs?: number,
  ): void;
  rejected(error: QuireError, count: number): void;
}

/** Consecutive records of a batch that have the same completion. */
interface CompletionSpan {
  readonly completion: Completion;
  /** The position of the span's first record in the batch. */
  readonly first: number;
  count: number;
}

/** Monotonic times in milliseconds. `QueuedBatch` describes them. */
export interface BatchTimes {
  readonly lingersUntilMs: number;
  readonly deadlineMs: number;
}

export interface BatchCompression {
  readonly compressor: BatchCompressor;
  /** Called when the compression has ended and the batch can be sent. */
  readonly onReady: () => void;
}

type BatchMessage = RecordBatchHeader & { readonly body: Buffer };

/** A batch, from its first record until it is acknowledged or rejected. Records are encoded when they are added. */
export class OutgoingBatch implements QueuedBatch {
  order = -1;
  attempts = 0;
  /** The id that the topic had at the latest attempt. */
  topicId: string | undefined;
  readonly partition: number;
  readonly lingersUntilMs: number;
  readonly deadlineMs: number;
  /** Whether an earlier attempt may have written the batch. */
  outcomeUnknown = false;
  /** The sequence that an idempotent producer has assigned to the batch, if any. */
  sequence: BatchSequence | undefined;
  lastError: QuireError | undefined;
  /** The options of the records for queue groups. Undefined if no record has any. */
  jobs: BatchJob[] | undefined;
  /** The window in which the batch counts from its closing to its outcome, if any. */
  window: SendWindow | undefined;
  /** Whether a key or the program has chosen the partition of the first record. */
  isPinned = false;
  #windowEntry: WindowEntry | undefined;
  #bytes = 0;
  #records = 0;
  readonly #pool: EncoderPool;
  /** Undefined after the encoder has been returned to the pool. */
  #encoder: RecordsEncoder | undefined;
  readonly #baseTimestampMs: number;
  #maxTimestampMs: number;
  readonly #spans: CompletionSpan[] = [];
  #isSettled = false;
  #onSettled: (() => void)[] = [];
  #message: BatchMessage | undefined;
  readonly #compression: BatchCompression | undefined;
  #isCompressing = false;
  /**
   * The positions at which records with a chosen partition begin and end, in turn. Records without a key may be on
   * either side.
   */
  #chosenBounds: number[] | undefined;
  /** Set by `uncompress`. */
  #plainBody: Buffer | "awaited" | undefined;

  constructor(
    partition: number,
    times: BatchTimes,
    baseTimestampMs: number,
    pool: EncoderPool,
    compression?: BatchCompression,
  ) {
    this.partition = partition;
    this.lingersUntilMs = times.lingersUntilMs;
    this.deadlineMs = times.deadlineMs;
    this.#baseTimestampMs = baseTimestampMs;
    this.#maxTimestampMs = baseTimestampMs;
    this.#pool = pool;
    this.#encoder = pool.borrow();
    this.#compression = compression;
  }

  /** The encoded size in bytes, before compression, with an estimate for the options of jobs. */
  get bytes(): number {
    return this.#bytes;
  }

  get records(): number {
    return this.#records;
  }

  /** Whether the batch has been acknowledged or rejected. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  get isReady(): boolean {
    return !this.#isCompressing;
  }

  /** Notes whether the program has chosen the partition of the next records, so that their keys do not count. */
  noteChoice(isChosen: boolean): void {
    if (isChosen === ((this.#chosenBounds?.length ?? 0) % 2 === 1)) return;
    this.#chosenBounds ??= [];
    this.#chosenBounds.push(this.#records);
  }

  /** Adds a record, and returns its encoded size in bytes. */
  add(record: OutgoingRecord, completion: Completion): number {
    assert(this.#encoder !== undefined && this.#message === undefined, "a closed batch takes no records");
    let bytes = this.#encoder.append(
      record.key,
      record.value,
      record.timestampMs - this.#baseTimestampMs,
      record.headers,
    );
    if (record.job !== undefined) {
      const keyHash = this.#compression && (record.key === undefined ? 0 : murmur2(record.key) >>> 0 || 1);
      this.jobs ??= [];
      this.jobs.push({ position: this.#records, keyHash, options: record.job });
      bytes += jobSize(record.job);
    }
    if (record.timestampMs > this.#maxTimestampMs) this.#maxTimestampMs = record.timestampMs;
    // After one read at index -1, V8 would look up every index of this line the slow way.
    const last = this.#records === 0 ? undefined : this.#spans[this.#spans.length - 1];
    // Only the first record of a span learns that it is a duplicate.
    if (last?.completion === completion && !record.job?.jobId) last.count += 1;
    else this.#spans.push({ completion, first: this.#records, count: 1 });
    this.#records += 1;
    this.#bytes += bytes;
    return bytes;
  }

  /** Enters the window. Starts to compress the batch if compression is on and the batch is large enough. */
  close(): void {
    this.#windowEntry = this.window?.enter(this.partition, this.#bytes, this.isPinned);
    if (this.#compression === undefined || this.#bytes < COMPRESS_BYTES_MIN) return;
    const { compressor, onReady } = this.#compression;
    const plain = this.message();
    this.#isCompressing = true;
    compressor.compress(plain.body, (body) => {
      this.#isCompressing = false;
      if (this.#plainBody === "awaited") this.#plainBody = plain.body;
      if (body !== undefined) this.#message = { ...plain, compression: compressor.code, crc32: crc32(body), body };
      onReady();
    });
  }

  /** Returns the encoded batch, which is the same in every attempt. Afterwards, no record can be added. */
  message(): BatchMessage {
    this.#message ??= this.#encode();
    return this.#message;
  }

  acknowledge(baseOffset: number, duplicates: readonly Duplicate[] = [], appendTimeMs?: number): void {
    // The encoder's buffer can be reused only when no stream needs its bytes. After a single attempt, the answer proves
    // that they were sent. After several attempts, an earlier stream may still hold them.
    if (this.attempts === 1) this.#giveBackEncoder();
    if (!this.#settle("acknowledged")) return;
    const originals =
      duplicates.length === 0 ? undefined : new Map(duplicates.map((duplicate) => [duplicate.position, duplicate]));
    for (const { completion, first, count } of this.#spans) {
      completion.acknowledged(
        this.partition,
        baseOffset < 0 ? -1 : baseOffset + first,
        count,
        originals?.get(first),
        appendTimeMs,
      );
    }
    this.#notifySettled();
  }

  reject(error: QuireError): void {
    if (!this.#settle("rejected")) return;
    for (const { completion, count } of this.#spans) completion.rejected(error, count);
    this.#notifySettled();
  }

  /**
   * Returns whether `forEachRecord` may be called. Otherwise restores the records of a compressed batch, and then calls
   * `onReady`. Keeping them just in case would cost memory in all topics.
   */
  uncompress(): boolean {
    if (this.#plainBody !== undefined) return this.#plainBody !== "awaited";
    const message = this.#message;
    if (this.#compression === undefined || message === undefined || this.#encoder !== undefined) return true;
    const { compressor, onReady } = this.#compression;
    if (message.compression !== compressor.code && !this.#isCompressing) return true;
    this.#plainBody = "awaited";
    if (this.#isCompressing) return false;
    compressor.uncompress(message.body, this.#bytes).then(
      (body) => {
        this.#plainBody = body;
        onReady();
      },
      // The codec has probably run out of memory. The next call tries again.
      () => {
        this.#plainBody = undefined;
      },
    );
    return false;
  }

  /** Decodes the records, in order. `isChosen` is as in `noteChoice`. */
  forEachRecord(visit: (record: OutgoingRecord, completion: Completion, isChosen: boolean) => void): void {
    const body = this.#plainBody ?? this.#encoder?.body ?? this.message().body;
    assert(body !== "awaited", "a batch is uncompressed before it is decoded");
    const cursor = new RecordsCursor(body);
    const jobs = new Map(this.jobs?.map(({ position, options }) => [position, options ?? undefined]));
    let bounds = 0;
    for (const { completion, first, count } of this.#spans) {
      for (let position = first; position < first + count && cursor.next(); position++) {
        if (this.#chosenBounds?.[bounds] === position) bounds += 1;
        const { key, value, timestampDeltaMs } = cursor;
        const timestampMs = this.#baseTimestampMs + timestampDeltaMs;
        const record = { key, value, headers: cursor.headers(), timestampMs, job: jobs.get(position) };
        visit(record, completion, bounds % 2 === 1);
      }
    }
  }

  /** Ends a batch whose records are now in other batches. Callers of `whenSettled` wait until those are `settled`. */
  dissolve(settled: Promise<unknown>): void {
    this.#settle("rejected");
    if (this.#onSettled.length > 0) void settled.then(() => this.#notifySettled());
  }

  /** Calls `run` when the batch has been acknowledged or rejected, or immediately if this has already happened. */
  whenSettled(run: () => void): void {
    if (this.#isSettled) run();
    else this.#onSettled.push(run);
  }

  #encode(): BatchMessage {
    assert(this.#encoder !== undefined, "a batch is encoded once");
    const { isRoomy } = this.#encoder;
    const body = isRoomy ? this.#encoder.take() : this.#encoder.body;
    if (isRoomy) this.#giveBackEncoder();
    const header = plainHeader(body, {
      recordCount: this.#records,
      baseTimestampMs: this.#baseTimestampMs,
      maxTimestampMs: this.#maxTimestampMs,
    });
    return withBody(header, body);
  }

  #giveBackEncoder(): void {
    if (this.#encoder !== undefined) this.#pool.giveBack(this.#encoder);
    this.#encoder = undefined;
  }

  #settle(outcome: "acknowledged" | "rejected"): boolean {
    if (this.#isSettled) return false;
    this.#isSettled = true;
    if (this.#windowEntry !== undefined) this.window?.leave(this.#windowEntry, outcome);
    return true;
  }

  #notifySettled(): void {
    for (const run of this.#onSettled) run();
    this.#onSettled = [];
  }
}
