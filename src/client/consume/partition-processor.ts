import type { Slots } from "../../base/algorithms/slots.ts";
import { QuireError } from "../../base/errors.ts";
import type { Logger, Timer } from "../../base/ports.ts";
import { BodyDecompressor } from "../compression/body-decompressor.ts";
import type { HandlerContext } from "../handlers/handler.ts";
import type { FetchedBatch } from "../read/partition-subscription.ts";
import { ReceivedBatch, type ReceivedRecord } from "../read/received-record.ts";
import { endOfKnownVersions } from "../schema/checked-reading.ts";
import { schemaOf } from "../schema/topic-schema.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { Serializer } from "../shared/serializers.ts";
import { warnVisibly } from "../shared/warn-visibly.ts";
import { Transaction } from "../transaction/transaction.ts";
import type { ResolvedConsumeOptions } from "./consume-options.ts";
import type { HandledPartition, HandlerRunner } from "./handler-runner.ts";
import type { PartitionCommits } from "./partition-commits.ts";
import type { PartitionedReader } from "./partitioned-reader.ts";
import { RecordContext } from "./record-context.ts";
import { PartitionTransactions, type TransactionalCommits } from "./transactional-commits.ts";

/**
 * The time after which a processor with synchronous handlers yields to the event loop. It is checked after every
 * `RECORDS_PER_TURN_CHECK` records.
 */
const TURN_MS = 10;
const RECORDS_PER_TURN_CHECK = 32;

export interface PartitionProcessorParts<Value> {
  readonly options: ResolvedConsumeOptions;
  readonly ports: ClientPorts;
  readonly logger: Logger;
  readonly serializer: Serializer<Value>;
  readonly runner: HandlerRunner<Value>;
  /** Limits the number of partitions that are processed concurrently. */
  readonly slots: Slots;
  readonly reader: PartitionedReader;
  readonly commits: PartitionCommits;
  /** Undefined unless the consumer is transactional. */
  readonly transactional: TransactionalCommits | undefined;
}

/** Processes the records of one owned partition, one after the other, and reports the offsets to commit. */
export class PartitionProcessor<Value> implements HandledPartition {
  readonly topic: string;
  readonly partition: number;
  readonly #parts: PartitionProcessorParts<Value>;
  readonly #decompressor: BodyDecompressor;
  readonly #abort = new AbortController();
  /** Aborted only after `#isStopping` is set. */
  readonly signal: AbortSignal = this.#abort.signal;
  readonly #transactions: PartitionTransactions | undefined;
  /** The transaction of the latest handler call. */
  #tx: Transaction | undefined;
  #isStopping = false;
  #isPaused: boolean;
  #ended: Promise<void> | undefined;
  #drainTimer: Timer | undefined;
  #wake: () => void = () => {};
  readonly #releaseSlot = (): void => this.#parts.slots.release();
  #turnMs = 0;
  #recordsInTurn = 0;
  /**
   * With `commit: "before"`: the last committed offset. Records before this offset must be handled even if the
   * processor is stopped.
   */
  #committedAhead = 0;
  #position: number;
  #highWatermark: number;
  attemptSinceMs = 0;
  /** The offset of the record that is being handled or was handled last; -1 before the first one. */
  offset = -1;

  /** @param position the offset of the first record; -1 if it is unknown */
  constructor(parts: PartitionProcessorParts<Value>, isPaused: boolean, position: number, highWatermark: number) {
    this.#parts = parts;
    this.topic = parts.commits.owned.topic;
    this.partition = parts.commits.owned.partition;
    this.#decompressor = new BodyDecompressor(this.topic);
    this.#transactions =
      parts.transactional && new PartitionTransactions(parts.transactional, parts.commits, this.signal);
    this.#isPaused = isPaused;
    this.#position = position;
    this.#highWatermark = highWatermark;
  }

  /** The offset of the first record that is not handled yet; -1 if it is unknown. */
  get position(): number {
    return this.#position;
  }

  get highWatermark(): number {
    return this.#highWatermark;
  }

  /**
   * A record that is committed ahead is given up only when the signal is aborted, because no other member receives it.
   */
  isGivenUp(record: ReceivedRecord<unknown>): boolean {
    return this.#isStopping && (this.signal.aborted || record.offset >= this.#committedAhead);
  }

  context(record: ReceivedRecord<unknown>, attempt: number): HandlerContext {
    return new RecordContext(
      this.signal,
      record,
      attempt,
      this.#parts.options.commit === "manual" ? this.#parts.commits : this.beginTransaction(),
    );
  }

  beginTransaction(): Transaction | undefined {
    this.#tx?.end();
    this.#tx = this.#transactions && new Transaction();
    return this.#tx;
  }

  /** Processes records until the processor is stopped. @throws an error that must end the consumer */
  run(): Promise<void> {
    this.#ended ??= this.#transactions === undefined ? this.#run() : this.#runInTransactions();
    return this.#ended;
  }

  /** Called when the reader may have a new batch or has skipped deleted records. */
  readonly onChange = (): void => this.#wake();

  pause(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#parts.reader.pause(this.partition, isPaused);
    this.#wake();
  }

  /**
   * Stops after the current record. With `commit: "before"`, all records before the committed offset are handled first.
   * Resolves when the last handler call has ended. After `drainTimeoutMs`, aborts the signal of the handler, and no
   * further record is handled.
   */
  async stop(): Promise<void> {
    const { ports, options } = this.#parts;
    this.#isStopping = true;
    this.#drainTimer ??= calendarOf(ports.clock).after(options.drainTimeoutMs, () => {
      this.#abort.abort(new QuireError("CANCELLED", "the partition is being released"));
      this.#wake();
    });
    this.#wake();
    await this.ended();
    this.#drainTimer.cancel();
  }

  /** Resolves when the processor has ended. Never rejects. */
  async ended(): Promise<void> {
    // The caller of `run` handles the error.
    await this.#ended?.catch(() => {});
  }

  /**
   * Stops immediately and aborts the signal of the running handler call. Called if the consumer has lost the partition
   * or is ending.
   */
  abort(error: QuireError): void {
    this.#isStopping = true;
    this.#drainTimer?.cancel();
    this.#parts.commits.close(error);
    this.#abort.abort(error);
    this.#wake();
  }

  async #runInTransactions(): Promise<void> {
    try {
      await this.#run();
    } finally {
      this.#tx?.end();
      await this.#transactions?.drain();
    }
  }

  async #run(): Promise<void> {
    const { reader } = this.#parts;
    let isHandled = true;
    while (!this.#isStopping) {
      const batch = this.#isPaused ? undefined : reader.shift(this.partition);
      this.#skipBefore(batch ?? reader.peek(this.partition));
      if (batch === undefined) {
        await this.#change();
        continue;
      }
      try {
        isHandled = await this.#processBatch(batch);
      } finally {
        reader.release(batch);
      }
    }
    if (isHandled) this.#skipBefore(reader.peek(this.partition));
  }

  /**
   * Moves the position past deleted records that the reader has skipped, unless the batch `next` comes before them.
   * Commits the new position in every commit mode. Without this commit, the next owner would have to skip the deleted
   * records again. With `from: "latest"`, the next owner would also skip records that were written in the meantime.
   */
  #skipBefore(next: FetchedBatch | undefined): void {
    const offset = this.#parts.reader.skippedTo(this.partition);
    if (offset <= this.#position || (next !== undefined && next.from < offset)) return;
    this.#position = offset;
    this.#highWatermark = Math.max(this.#highWatermark, offset);
    if (this.#transactions === undefined) this.#parts.commits.markProcessed(offset);
    else this.#transactions.add(offset, offset);
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = () => {
        this.#wake = () => {};
        resolve();
      };
    });
  }

  /** Processes a batch. Returns whether all its records were handled. */
  async #processBatch(buffered: FetchedBatch): Promise<boolean> {
    const { reader, serializer, options, commits } = this.#parts;
    const { topic, partition } = this;
    const { from, to, highWatermark } = buffered;
    this.#highWatermark = Math.max(this.#highWatermark, highWatermark);
    if (from === to) return this.#passGap(to);
    const body = this.#decompressor.body(buffered, reader.peek(partition));
    const batch = new ReceivedBatch(
      { topic, partition, from, to, highWatermark },
      buffered.batch,
      body instanceof Promise ? await body : body,
      serializer,
    );
    const records = batch[Symbol.iterator]();
    const schema = schemaOf(serializer);
    // A record that is left for a newer program must not be committed ahead.
    const end = schema !== undefined && options.commit === "before" ? endOfKnownVersions(schema, batch) : batch.to;
    for (;;) {
      const record = this.#next(records, batch);
      if (record === undefined) return true;
      const newer = schema?.tooNew(record);
      if (newer !== undefined) return await this.#leaveForNewer(record, newer);
      // Each promise costs as much as decoding a small record, so the usual path has none.
      const mustPrepare = this.#isPaused || this.#isStopping || options.commit === "before";
      if (mustPrepare && !(await this.#mayBegin(record, end))) return false;
      const isHandled = this.#handle(record);
      if (isHandled !== true && !(await isHandled)) return false;
      // The program never sees an invalid record, so it cannot commit it.
      if (options.commit === "manual" && schema?.refusalOf(record) !== undefined)
        commits.markGap(record.offset, record.offset + 1);
      this.#tx?.end();
      this.#handled(record.offset, record.offset + 1, this.#tx);
      const room = this.#transactions?.room();
      if (room !== undefined) await room;
      if (++this.#recordsInTurn % RECORDS_PER_TURN_CHECK === 0) await this.#yieldTurn();
    }
  }

  /**
   * Waits until the partition is released. During a rolling deployment, a newer instance of the program then continues
   * at this record.
   */
  async #leaveForNewer({ offset }: ReceivedRecord<Value>, error: QuireError): Promise<false> {
    this.#position = offset;
    warnVisibly(
      this.#parts.logger,
      { group: this.#parts.options.group, error },
      "a partition waits for a consumer with a newer schema version",
    );
    while (!this.#isStopping) await this.#change();
    return false;
  }

  /**
   * Returns the next record, or undefined at the end of the batch. With `onFailure: "skip"`, skips the rest of the
   * batch if it cannot be read.
   *
   * @throws QuireError CORRUPT_BATCH, UNSUPPORTED
   */
  #next(
    records: Iterator<ReceivedRecord<Value>, undefined>,
    batch: ReceivedBatch<Value>,
  ): ReceivedRecord<Value> | undefined {
    try {
      return records.next().value;
    } catch (error) {
      if (this.#parts.options.onFailure !== "skip") throw error;
      const { topic, partition, from, to } = batch;
      this.#parts.logger.warn({ topic, partition, from, to, error }, "a batch cannot be read; skipping it");
      this.#handled(Math.max(from, this.#position), to);
      return undefined;
    }
  }

  /**
   * Waits while the partition is paused. With `commit: "before"`, then commits up to `aheadRecords` records, beginning
   * with this one. A record that is already committed skips both steps. Returns false if the record must not be
   * handled.
   */
  async #mayBegin(record: ReceivedRecord<Value>, batchEnd: number): Promise<boolean> {
    const { options, commits, reader } = this.#parts;
    // A record before the committed offset is not received again, so it is handled even if the processor is paused or
    // stopping.
    if (options.commit === "before" && record.offset < this.#committedAhead) return !this.signal.aborted;
    while (this.#isPaused && !this.#isStopping) await this.#change();
    if (this.#isStopping) return false;
    if (options.commit !== "before") return true;
    // The commit of the last record before a fence releases later records of the same keys, so it is committed alone.
    // Any batch may be the last one, because aborted or removed records may follow it.
    const end = reader.hasFenceAfter(this.partition, record.offset)
      ? Math.max(record.offset + 1, batchEnd - 1)
      : batchEnd;
    const ahead = Math.min(record.offset + options.aheadRecords, end);
    try {
      await commits.commit(ahead);
    } catch {
      // The consumer has lost or given up the partition, so the record belongs to the next owner.
      return false;
    }
    this.#committedAhead = ahead;
    return !this.signal.aborted;
  }

  /** Returns whether the record was handled. Returns a promise only if it must wait for a slot or for the handler. */
  #handle(record: ReceivedRecord<Value>): boolean | Promise<boolean> {
    const slot = this.#parts.slots.acquire();
    return slot === undefined ? this.#handleInSlot(record) : this.#handleLater(record, slot);
  }

  async #handleLater(record: ReceivedRecord<Value>, slot: Promise<void>): Promise<boolean> {
    return (await this.#waitForSlot(record, slot)) && (await this.#handleInSlot(record));
  }

  /** Calls the handler, and then releases the slot. */
  #handleInSlot(record: ReceivedRecord<Value>): boolean | Promise<boolean> {
    const isHandled = !this.isGivenUp(record) && this.#callHandler(record);
    if (typeof isHandled === "boolean") this.#releaseSlot();
    else isHandled.then(this.#releaseSlot, this.#releaseSlot);
    return isHandled;
  }

  #callHandler(record: ReceivedRecord<Value>): true | Promise<boolean> {
    this.offset = record.offset;
    this.#position = record.offset;
    return this.#parts.runner.handle(record, this);
  }

  /**
   * Waits for a slot, and while the partition is paused. Returns false if the record must not be handled any more. The
   * slot is then free for another partition, and this partition can be released although the handlers of others are
   * still running.
   */
  async #waitForSlot(record: ReceivedRecord<Value>, slot: Promise<void>): Promise<boolean> {
    const { slots } = this.#parts;
    for (let next: Promise<void> | undefined = slot; ; next = slots.acquire()) {
      let hasSlot = next === undefined;
      const taken = next?.then(() => {
        hasSlot = true;
        this.#wake();
      });
      while (!hasSlot && !this.isGivenUp(record)) await this.#change();
      if (hasSlot && !this.isGivenUp(record) && !this.#isPausedAt(record)) return true;
      if (hasSlot) slots.release();
      else void taken?.then(() => slots.release());
      while (this.#isPausedAt(record)) await this.#change();
      if (this.isGivenUp(record)) return false;
    }
  }

  #isPausedAt(record: ReceivedRecord<Value>): boolean {
    return this.#isPaused && !this.#isStopping && record.offset >= this.#committedAhead;
  }

  /**
   * Moves past records that are aborted, compacted or skipped by the filter. With `commit: "manual"`, the program may
   * not have finished the records before them.
   */
  #passGap(next: number): true {
    if (this.#parts.options.commit === "manual") this.#parts.commits.markGap(this.#position, next);
    this.#handled(next, next);
    if (this.#parts.options.commit === "before") this.#parts.commits.markProcessed(next);
    return true;
  }

  #handled(first: number, next: number, tx?: Transaction): void {
    this.#position = next;
    if (this.#transactions !== undefined) this.#transactions.add(first, next, tx);
    else if (this.#parts.options.commit === "after") this.#parts.commits.markProcessed(next);
  }

  async #yieldTurn(): Promise<void> {
    const { clock } = this.#parts.ports;
    if (clock.monotonicMs() - this.#turnMs < TURN_MS) return;
    await new Promise<void>((resolve) => clock.soon(resolve));
    this.#turnMs = clock.monotonicMs();
  }
}
