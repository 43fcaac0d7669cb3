import type { Clock, Timer } from "../../base/ports.ts";
import { calendarOf } from "../shared/calendar-of.ts";
import { BatchCall, type BatchHandler } from "./batch-call.ts";
import type { BatchShape } from "./batch-options.ts";
import type { Job } from "./job.ts";
import type { CheckReturned } from "./returned-failures.ts";

/**
 * Tells a `JobRunner` when to begin jobs, so that they form batches. Jobs wait for their batch in the runner's buffer,
 * and have not begun until then. They can therefore expire, be cancelled or be returned without an attempt, and their
 * timeouts do not run.
 *
 * @internal
 */
export class BatchSlots {
  readonly #shape: BatchShape;
  readonly #clock: Clock;
  readonly #handler: BatchHandler<unknown>;
  readonly #checkReturned: CheckReturned;
  readonly #calls = new Map<Job<unknown>, BatchCall>();
  /** The sealed calls of which some job has not ended. */
  #busy = 0;
  #open: BatchCall | undefined;
  /**
   * Runs only while a slot is free, because the worker fetches few jobs before. Returned jobs do not reset it, or a
   * process that often blocks would run none.
   */
  #timer: Timer | undefined;
  #hasWaited = false;

  constructor(shape: BatchShape, clock: Clock, handler: BatchHandler<unknown>, checkReturned: CheckReturned) {
    this.#shape = shape;
    this.#clock = clock;
    this.#handler = handler;
    this.#checkReturned = checkReturned;
  }

  get size(): number {
    return this.#shape.size;
  }

  get hasFreeSlot(): boolean {
    return this.#busy < this.#shape.slots;
  }

  /** A small batch counts as a full one, so that the worker fetches no jobs that would wait behind it. */
  get occupied(): number {
    return this.#busy * this.#shape.size;
  }

  /** Whether the runner is in the middle of beginning a batch. */
  get isOpen(): boolean {
    return this.#open !== undefined;
  }

  /** Whether a batch may begin with the buffered jobs. If they are too few, `retry` is called when the wait is over. */
  mayOpen(buffered: number, isAlone: boolean, retry: () => void): boolean {
    const { size, waitMs } = this.#shape;
    if (!this.hasFreeSlot) return false;
    if (buffered >= size || isAlone || waitMs === 0 || this.#hasWaited) return true;
    this.#timer ??= calendarOf(this.#clock).after(waitMs, () => {
      this.#hasWaited = true;
      retry();
    });
    return false;
  }

  /** Adds a job to the open batch. `run` must lead to `arrive` or `ended`. */
  begin(job: Job<unknown>, run: () => void): void {
    const call = this.#open ?? new BatchCall(this.#handler, this.#checkReturned);
    this.#open = call;
    this.#calls.set(job, call);
    call.add(job);
    run();
    if (call.size === this.#shape.size) this.seal();
  }

  seal(): void {
    const call = this.#open;
    if (call === undefined) return;
    this.#open = undefined;
    this.endWait();
    if (call.size > 0) this.#busy += 1;
    call.seal();
  }

  /** The worker's handler for a single job. */
  readonly arrive = (value: unknown, job: Job<unknown>): unknown => this.#calls.get(job)?.arrive(value, job);

  ended(job: Job<unknown>): void {
    const call = this.#calls.get(job) as BatchCall;
    this.#calls.delete(job);
    call.ended(job);
    if (call.size === 0 && call !== this.#open) this.#busy -= 1;
  }

  endWait(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#hasWaited = false;
  }
}
