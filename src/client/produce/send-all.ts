import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { abortable } from "../../base/waiting.ts";
import { checkNames, refuse } from "../options/option-checks.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { AddHeaders } from "../tracing/tracing.ts";
import type { Completion } from "./outgoing-batch.ts";
import { JOB_NAMES, type SendJobOptions } from "./send-job-options.ts";
import { type Headers, type Key, SEND_NAMES, writeRequest } from "./send-options.ts";
import type { SendWindow } from "./send-window.ts";
import type { TopicWriter, WriteRequest } from "./topic-writer.ts";

export interface SendAllOptions<Value> {
  /** Returns the key of each value. Default: records without keys. */
  readonly key?: (value: Value) => Key | undefined;
  readonly headers?: (value: Value) => Headers | undefined;
  /** Returns the timestamp of each record, in milliseconds since 1970. Default: the current time. */
  readonly timestampMs?: (value: Value) => number | undefined;
  /** Returns the options with which queue groups deliver each record, such as `priority` and `delayMs`. */
  readonly job?: (value: Value) => SendJobOptions | undefined;
  /**
   * The number of the partition for all records. Default: the partition of each record's key, or any partition if there
   * is no key.
   */
  readonly partition?: number;
  /**
   * Called when records are acknowledged. `acknowledged` is the number of all records acknowledged so far, and
   * `partition` is the partition of the latest ones. If it throws, `sendAll` takes no further values, and rejects with
   * that error.
   */
  readonly onProgress?: (acknowledged: number, partition: number) => void;
  /**
   * Cancels `sendAll`, which then rejects with the signal's reason. While `sendAll` waits for an asynchronous iterable,
   * it rejects only when the iterable yields a value or ends. Records that are already in the send buffer may still be
   * written.
   */
  readonly signal?: AbortSignal;
}

export interface SendAllResult {
  readonly records: number;
  /**
   * The number and the offsets of the sent records, by partition number. Other records can be between `firstOffset` and
   * `lastOffset`. Both offsets are -1 with `acks: "none"`.
   */
  readonly partitions: ReadonlyMap<
    number,
    { readonly records: number; readonly firstOffset: number; readonly lastOffset: number }
  >;
}

const SEND_ALL_NAMES = [...SEND_NAMES, "job", "onProgress"];
/** The options that are values in `send`, and functions here. */
const PER_VALUE_NAMES = ["key", "headers", "timestampMs", "job"] as const;
/** The number of records after which the event loop can run other work. */
const RECORDS_PER_TURN = 1_000;
/** The time after which the event loop can run other work, however few records there were. */
const TURN_MS_MAX = 50;
/**
 * The clock is usually read once for this many records, because reading it costs as much as encoding a small record.
 */
const RECORDS_PER_CLOCK_READ = 8;

/** @internal */
export interface SendAllParts<Value> {
  readonly serializer: Serializer<Value>;
  readonly writer: TopicWriter;
  readonly clock: Clock;
  /** Undefined if the records are not traced. */
  readonly addHeaders: AddHeaders | undefined;
}

/** Implements `Topic.sendAll`. @internal */
export async function sendAll<Value>(
  values: Iterable<Value> | AsyncIterable<Value>,
  options: SendAllOptions<Value>,
  parts: SendAllParts<Value>,
): Promise<SendAllResult> {
  checkNames("sendAll", options, SEND_ALL_NAMES);
  for (const name of PER_VALUE_NAMES) {
    const given = options[name];
    if (given !== undefined && given !== null && typeof given !== "function")
      refuse(name, `${name} of sendAll must be a function of the value, such as ${name}: (value) => …`);
  }
  const { signal } = options;
  const outcome = new BulkCompletion(options.onProgress);
  if (typeof values === "object" && Symbol.asyncIterator in values) await sendAsync(values, options, parts, outcome);
  else if (parts.writer.needsTopic) await sendAfterLookup(values, options, parts, outcome);
  else await sendSync(values, options, parts, outcome);
  return await (signal === undefined ? outcome.result() : abortable(outcome.result(), signal));
}

async function sendAsync<Value>(
  values: AsyncIterable<Value>,
  options: SendAllOptions<Value>,
  { serializer, writer, clock, addHeaders }: SendAllParts<Value>,
  outcome: BulkCompletion,
): Promise<void> {
  const { signal } = options;
  const pace = new Pace(writer.window, signal);
  const turn = new Turn(clock);
  for await (const value of values) {
    signal?.throwIfAborted();
    await room(writer, signal);
    if (outcome.hasFailed) return;
    const request = bulkRequest(value, serializer, clock.wallMs(), options);
    outcome.add();
    const sentMs = clock.monotonicMs();
    writer.write(addHeaders?.(request) ?? request, outcome, sentMs);
    if (pace.mustWait()) await pace.wait();
    else if (turn.isLong(sentMs)) await turn.end();
  }
}

/**
 * Begins to send in a callback of the topic's lookup. After an `await`, the sends that have joined the lookup later
 * would come first.
 */
async function sendAfterLookup<Value>(
  values: Iterable<Value>,
  options: SendAllOptions<Value>,
  parts: SendAllParts<Value>,
  outcome: BulkCompletion,
): Promise<void> {
  const { signal } = options;
  const iterator = values[Symbol.iterator]();
  const first = iterator.next();
  if (first.done === true) return;
  let hasBegun = false;
  const sent = parts.writer.lookUpTopic().then(() => {
    signal?.throwIfAborted();
    hasBegun = true;
    return sendSync(resumed(first, iterator), options, parts, outcome);
  });
  try {
    await (signal === undefined ? sent : abortable(sent, signal));
  } finally {
    if (!hasBegun) iterator.return?.();
  }
}

/** Returns the values of an iterator whose first result was already taken. */
function resumed<Value>(first: IteratorResult<Value>, iterator: Iterator<Value>): Iterable<Value> {
  let taken = 0;
  const next = (): IteratorResult<Value> => (taken++ === 0 ? first : iterator.next());
  return { [Symbol.iterator]: () => ({ next, return: () => iterator.return?.() ?? { done: true, value: undefined } }) };
}

/**
 * Sends the values of a synchronous iterable without a promise for each record, which allows up to a million records
 * per second.
 */
async function sendSync<Value>(
  values: Iterable<Value>,
  options: SendAllOptions<Value>,
  { serializer, writer, clock, addHeaders }: SendAllParts<Value>,
  outcome: BulkCompletion,
): Promise<void> {
  const { signal } = options;
  let records = 0;
  let wallMs = -1;
  let sentMs = 0;
  const pace = new Pace(writer.window, signal);
  const turn = new Turn(clock);
  // The window does not interrupt the records of the first turn. If the topic is known and there is room, they are in
  // the send buffer when the program calls `send`, `flush` or `close`.
  let isPaced = false;
  for (const value of values) {
    const isTurnOver: boolean = ++records % RECORDS_PER_TURN === 0 || (isPaced && wallMs >= 0 && turn.isLong(sentMs));
    if (isTurnOver) await turn.end();
    signal?.throwIfAborted();
    const canExtend: boolean = wallMs >= 0 && !isTurnOver && writer.canExtend;
    const mustWait: boolean = !canExtend && !writer.hasRoom;
    if (mustWait) await room(writer, signal);
    if (outcome.hasFailed) return;
    // The first record can wait for room, which `flush` also waits for.
    isPaced ||= isTurnOver || (mustWait && records > 1);
    const nowMs =
      mustWait || isTurnOver || wallMs < 0 || records % RECORDS_PER_CLOCK_READ === 1 ? clock.wallMs() : wallMs;
    const isSameMoment = nowMs === wallMs;
    if (!isSameMoment) sentMs = clock.monotonicMs();
    wallMs = nowMs;
    const request = bulkRequest(value, serializer, nowMs, options);
    outcome.add();
    if (canExtend && isSameMoment) writer.extend(addHeaders?.(request) ?? request, outcome, sentMs);
    else writer.write(addHeaders?.(request) ?? request, outcome, sentMs);
    if (isPaced && pace.mustWait()) {
      await pace.wait();
      wallMs = -1;
    }
  }
}

/**
 * Measures how long `sendAll` has blocked the event loop. In that time, no batch is sent, but the delivery timeouts
 * run.
 */
class Turn {
  readonly #clock: Clock;
  #beganMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts from the first call in this turn of the event loop. */
  isLong(nowMs: number): boolean {
    if (this.#beganMs !== undefined) return nowMs - this.#beganMs >= TURN_MS_MAX;
    this.#beganMs = nowMs;
    this.#clock.soon(() => {
      this.#beganMs = undefined;
    });
    return false;
  }

  end(): Promise<void> {
    return new Promise((resolve) => this.#clock.soon(resolve));
  }
}

/**
 * Makes one call of `sendAll` wait for the window. After each wait, the call may fill a batch, so several calls take
 * turns.
 */
class Pace {
  readonly #window: SendWindow | undefined;
  readonly #signal: AbortSignal | undefined;
  #fullBatches: number;

  constructor(window: SendWindow | undefined, signal: AbortSignal | undefined) {
    this.#window = window;
    this.#signal = signal;
    this.#fullBatches = window?.fullBatches ?? 0;
  }

  /** Whether the window is full, and a batch has become full since the last call or wait. */
  mustWait(): boolean {
    const window = this.#window;
    if (window === undefined || window.fullBatches === this.#fullBatches) return false;
    const hasJustWaited = this.#fullBatches < 0;
    this.#fullBatches = window.fullBatches;
    return !hasJustWaited && window.isFull;
  }

  async wait(): Promise<void> {
    const window = this.#window;
    if (window === undefined) return;
    await (this.#signal === undefined ? window.room() : abortable(window.room(), this.#signal));
    // Ignores the batches that other calls have filled since the window opened, up to this call's first record.
    this.#fullBatches = -1;
  }
}

function room(writer: TopicWriter, signal: AbortSignal | undefined): Promise<void> {
  const hasRoom = writer.room();
  return signal === undefined ? hasRoom : abortable(hasRoom, signal);
}

const bulkRequest = <Value>(
  value: Value,
  serializer: Serializer<Value>,
  nowMs: number,
  options: SendAllOptions<Value>,
): WriteRequest =>
  writeRequest(
    value,
    serializer,
    nowMs,
    {
      key: options.key?.(value),
      headers: options.headers?.(value),
      timestampMs: options.timestampMs?.(value),
      partition: options.partition,
    },
    options.job === undefined ? undefined : checkedJob(options.job(value)),
  );

function checkedJob(job: SendJobOptions | undefined): SendJobOptions | undefined {
  if (job !== undefined) checkNames("job", job, JOB_NAMES);
  return job;
}

/** Combines the outcomes of many records into one promise. */
class BulkCompletion implements Completion {
  readonly #onProgress: SendAllOptions<unknown>["onProgress"];
  readonly #partitions = new Map<number, { records: number; firstOffset: number; lastOffset: number }>();
  #sent = 0;
  #acknowledged = 0;
  #rejected = 0;
  #failure: QuireError | undefined;
  #progressFailure: { readonly thrown: unknown } | undefined;
  #done: (() => void) | undefined;

  constructor(onProgress: SendAllOptions<unknown>["onProgress"]) {
    this.#onProgress = onProgress;
  }

  /** After a failure, `sendAll` adds no further records to the send buffer. */
  get hasFailed(): boolean {
    return this.#failure !== undefined || this.#progressFailure !== undefined;
  }

  /** Counts a record that is about to be sent. */
  add(): void {
    this.#sent += 1;
  }

  acknowledged(partition: number, baseOffset: number, count: number): void {
    this.#acknowledged += count;
    const lastOffset = baseOffset < 0 ? -1 : baseOffset + count - 1;
    const known = this.#partitions.get(partition);
    if (known === undefined) this.#partitions.set(partition, { records: count, firstOffset: baseOffset, lastOffset });
    else {
      known.records += count;
      known.lastOffset = lastOffset;
    }
    try {
      this.#onProgress?.(this.#acknowledged, partition);
    } catch (thrown) {
      // The caller must still report the other records of the batch, and free its memory.
      this.#progressFailure ??= { thrown };
    }
    this.#checkDone();
  }

  rejected(error: QuireError, count: number): void {
    this.#rejected += count;
    this.#failure ??= error;
    this.#checkDone();
  }

  /**
   * Waits until every record is acknowledged or rejected.
   *
   * @throws QuireError the first failure, with the number of acknowledged records
   */
  async result(): Promise<SendAllResult> {
    await new Promise<void>((resolve) => {
      this.#done = resolve;
      this.#checkDone();
    });
    const failure = this.#failure;
    if (failure === undefined && this.#progressFailure !== undefined) throw this.#progressFailure.thrown;
    if (failure === undefined) return { records: this.#acknowledged, partitions: this.#partitions };
    throw new QuireError(
      failure.reason,
      `${this.#acknowledged} of ${this.#sent} records were acknowledged; the first failure: ${failure.message}`,
      {
        cause: failure,
        fields: failure.fields,
        details: { ...failure.details, acknowledged: this.#acknowledged, notAcknowledged: this.#rejected },
      },
    );
  }

  #checkDone(): void {
    if (this.#acknowledged + this.#rejected === this.#sent) this.#done?.();
  }
}
