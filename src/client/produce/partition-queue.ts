import { assert } from "../../base/assert.ts";

export interface QueuedBatch {
  /** The position of the batch among all batches of the partition. The queue sets it. */
  order: number;
  /** The monotonic time until which the batch waits for more records, even if no other batch is in flight. */
  readonly lingersUntilMs: number;
  /** The monotonic time at which the batch is rejected if it has not been acknowledged. */
  readonly deadlineMs: number;
  /** Whether the batch can be sent. False while it is being compressed. Later batches wait until it is ready. */
  readonly isReady: boolean;
  /** Called at most once, when the batch accepts no more records. */
  close(): void;
}

export interface PartitionQueueOptions {
  /**
   * The maximum number of batches in flight. At the beginning and after a failure, the maximum is 1 until the leader
   * accepts a batch.
   */
  readonly inFlightMax: number;
  /** The number of the first run. Default: 1. */
  readonly firstRun?: number;
}

/**
 * Queues the batches of one partition. Decides which batch `PartitionProducer` sends next, and how an answer affects
 * the other batches.
 *
 * To keep the records in order, batches are sent in numbered runs. A run begins with the oldest batch that is not
 * acknowledged, and has no gaps. A broker that refuses a batch for a temporary reason also refuses all later batches
 * with the same run number. The next run begins only after every batch of the previous run has been answered or given
 * up. At the beginning and after a failure, only one batch is in flight until the leader accepts it, because a leader
 * that refuses it would also refuse further batches.
 */
export class PartitionQueue<Batch extends QueuedBatch> {
  readonly #options: PartitionQueueOptions;
  #nextOrder = 0;
  #open: Batch | undefined;
  /**
   * Closed batches that wait to be sent, oldest first. When a new run begins, the failed batches are added at the
   * front.
   */
  #waiting: Batch[] = [];
  /** Sent batches without an answer, oldest first. */
  #inFlight: Batch[] = [];
  /** Refused or lost batches, oldest first. They are sent again when no batch is in flight. */
  #failed: Batch[] = [];
  /** The current maximum number of batches in flight. */
  #window = 1;
  #run: number;
  /** Whether the current run has ended because a batch failed. No more batches are sent in this run. */
  #isRunBroken = false;
  #failuresInRow = 0;
  #resumeMs = 0;

  constructor(options: PartitionQueueOptions) {
    this.#options = options;
    this.#run = options.firstRun ?? 1;
  }

  /** The batch that still accepts records. */
  get open(): Batch | undefined {
    return this.#open;
  }

  get inFlight(): readonly Batch[] {
    return this.#inFlight;
  }

  /** The oldest closed batch, if no batch is in flight. */
  get next(): Batch | undefined {
    return this.#inFlight.length > 0 ? undefined : (this.#failed[0] ?? this.#waiting[0]);
  }

  get run(): number {
    return this.#run;
  }

  get failuresInRow(): number {
    return this.#failuresInRow;
  }

  get size(): number {
    return this.#waiting.length + this.#inFlight.length + this.#failed.length + (this.#open === undefined ? 0 : 1);
  }

  get isEmpty(): boolean {
    return this.#open === undefined && this.#waiting.length + this.#inFlight.length + this.#failed.length === 0;
  }

  /** Adds a new open batch, and closes the previous one. */
  begin(batch: Batch): void {
    this.close();
    batch.order = this.#nextOrder;
    this.#nextOrder += 1;
    this.#open = batch;
  }

  close(): void {
    const closed = this.#open;
    if (closed === undefined) return;
    this.#open = undefined;
    this.#waiting.push(closed);
    closed.close();
  }

  /**
   * Returns the next batch to send, if one can be sent now, and counts it as in flight. Returns the open batch only
   * when no other batch is in flight. Until then, new records join it.
   *
   * @param isFlushing whether to ignore `lingersUntilMs`
   */
  take(nowMs: number, isFlushing: boolean): Batch | undefined {
    if (!this.#canTake(nowMs)) return undefined;
    if (this.#waiting.length === 0 && this.#open !== undefined && this.#inFlight.length === 0) {
      if (!isFlushing && nowMs < this.#open.lingersUntilMs) return undefined;
      this.close();
    }
    const batch = this.#waiting[0];
    if (batch?.isReady !== true) return undefined;
    this.#waiting.shift();
    this.#inFlight.push(batch);
    return batch;
  }

  /**
   * Returns the monotonic time at which to call `take` again. Undefined while a batch is in flight or the next one is
   * being compressed, because `take` is then called after the answer or the compression.
   */
  wakeMs(): number | undefined {
    if (this.#inFlight.length > 0 || this.#waiting[0]?.isReady === false) return undefined;
    const lingering = this.#waiting.length + this.#failed.length === 0 ? this.#open : undefined;
    return Math.max(this.#resumeMs, lingering?.lingersUntilMs ?? 0);
  }

  /**
   * Removes a batch that was written. Also removes and returns the earlier batches that have failed: those whose
   * outcome the broker reported as unknown, and refused ones if the broker ignores run numbers. The caller must reject
   * them, because a retry could write them out of order.
   *
   * @param provesWritten whether an earlier batch stays for a retry, because the broker will recognise it as written
   */
  acknowledged(batch: Batch, provesWritten?: (acknowledged: Batch, earlier: Batch) => boolean): readonly Batch[] {
    this.#removeInFlight(batch);
    this.#failuresInRow = 0;
    const overtaken = this.#failed.filter(
      (failed) => failed.order < batch.order && provesWritten?.(batch, failed) !== true,
    );
    if (overtaken.length > 0) this.#failed = this.#failed.filter((failed) => !overtaken.includes(failed));
    this.#window = this.#isRunBroken ? 1 : this.#options.inFlightMax;
    return overtaken;
  }

  /**
   * Removes a batch that is not sent again.
   *
   * @param isCertain whether the run can continue, because the batch was certainly not written and leaves no gap
   */
  rejected(batch: Batch, isCertain: boolean): void {
    this.#removeInFlight(batch);
    if (!isCertain) this.#breakRun();
  }

  /** Queues a refused or lost batch for a retry, before all later batches. */
  failed(batch: Batch): void {
    this.#removeInFlight(batch);
    const at = this.#failed.findIndex((other) => other.order > batch.order);
    this.#failed.splice(at < 0 ? this.#failed.length : at, 0, batch);
    this.#breakRun();
  }

  /** Makes `take` return no batch before `resumeMs`, a monotonic time. */
  pauseUntil(resumeMs: number): void {
    this.#resumeMs = resumeMs;
  }

  /**
   * Lets the pauses begin with the shortest again. A new leader often refuses its first batch, but is ready a moment
   * later.
   */
  forgetFailures(): void {
    this.#failuresInRow = 0;
  }

  resume(): void {
    this.#resumeMs = 0;
  }

  /**
   * Returns the batches whose deadline has passed, and removes those that are not in flight. Batches in flight stay
   * until they are answered, which keeps the order.
   */
  expire(nowMs: number): readonly Batch[] {
    const isExpired = (batch: Batch): boolean => batch.deadlineMs <= nowMs;
    const expired = this.batches().filter(isExpired);
    if (expired.length === 0) return expired;
    this.#failed = this.#failed.filter((batch) => !isExpired(batch));
    this.#waiting = this.#waiting.filter((batch) => !isExpired(batch));
    if (this.#open !== undefined && isExpired(this.#open)) this.#open = undefined;
    return expired;
  }

  /** Returns all batches: first those in flight, then the others, oldest first. */
  batches(): readonly Batch[] {
    return [...this.#inFlight, ...this.#failed, ...this.#waiting, ...(this.#open === undefined ? [] : [this.#open])];
  }

  /** Removes and returns all batches, and ends the pause that their failures have caused. */
  clear(): readonly Batch[] {
    const all = this.batches();
    this.forgetFailures();
    this.resume();
    this.#inFlight = [];
    this.#failed = [];
    this.#waiting = [];
    this.#open = undefined;
    return all;
  }

  #canTake(nowMs: number): boolean {
    if (this.#isRunBroken) {
      if (this.#inFlight.length > 0) return false;
      this.#isRunBroken = false;
      this.#run += 1;
      this.#waiting = [...this.#failed, ...this.#waiting];
      this.#failed = [];
    }
    return nowMs >= this.#resumeMs && this.#inFlight.length < this.#window;
  }

  #breakRun(): void {
    if (!this.#isRunBroken) this.#failuresInRow += 1;
    this.#isRunBroken = true;
    this.#window = 1;
  }

  #removeInFlight(batch: Batch): void {
    const at = this.#inFlight.indexOf(batch);
    assert(at >= 0, "an answered batch is in flight");
    this.#inFlight.splice(at, 1);
  }
}
