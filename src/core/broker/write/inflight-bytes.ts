import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Clock } from "../../../base/ports.ts";
import { isLarge } from "../../../base/topics/size-limits.ts";

/** With the default limit, two of the largest batches are written at a time. */
const LARGE_TIMES = 2;

/**
 * Limits the memory of admitted batches. A new batch is admitted if their total size is below the limit, so the total
 * can exceed the limit by less than one batch. A batch counts until the replica has finished with it, even if its
 * producer already has an answer: after a timeout, the batch is still in memory.
 */
export class InflightBytes {
  readonly max: number;
  readonly #clock: Clock;
  #bytes = 0;
  #waiting = new Set<() => void>();
  #isScheduled = false;
  #large: InflightBytes | undefined;

  constructor(max: number, clock: Clock) {
    assert(max > 0, "some bytes may be in flight");
    this.max = max;
    this.#clock = clock;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The budget of large batches. Each of them would otherwise stop all other producers until it is committed. */
  get large(): InflightBytes {
    this.#large ??= new InflightBytes(LARGE_TIMES * this.max, this.#clock);
    return this.#large;
  }

  /** @throws QuireError THROTTLED */
  take(bytes: number): void {
    this.#budgetOf(bytes).#take(bytes);
  }

  #budgetOf(bytes: number): InflightBytes {
    return isLarge(bytes) ? this.large : this;
  }

  #take(bytes: number): void {
    if (this.#bytes >= this.max) {
      throw new QuireError(
        "THROTTLED",
        `${this.#bytes} bytes wait to be written on this broker; ` +
          `the limit is ${this.max} (produce.inflightBytesMax); try again in a moment`,
        {
          details: { bytes: this.#bytes, limit: this.max },
          retryAfterMs: 100,
        },
      );
    }
    this.#bytes += bytes;
  }

  /** Like `take`, for a batch that was admitted earlier and has waited since. The limit does not apply again. */
  takeAgain(bytes: number): void {
    this.#budgetOf(bytes).#bytes += bytes;
  }

  give(bytes: number): void {
    const budget = this.#budgetOf(bytes);
    budget.#bytes -= bytes;
    assert(budget.#bytes >= 0, "no more bytes are returned than were taken");
    budget.#schedule();
  }

  /**
   * Calls `run` once, when the total size is below the limit. Waiting callbacks are called in the order of their
   * registration. They are never called synchronously, because a batch that is proposed in the callback of another
   * proposal is not appended immediately. Until then, the next batch of an idempotent producer would be refused. The
   * returned function cancels the call.
   */
  onDrain(run: () => void): () => void {
    const waiter = (): void => run();
    this.#waiting.add(waiter);
    this.#schedule();
    return () => {
      this.#waiting.delete(waiter);
    };
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0 || this.#bytes >= this.max) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      this.#isScheduled = false;
      // The loop runs over a copy, so that a waiter that registers again is not called until the next round.
      const round = [...this.#waiting];
      for (const waiter of round) {
        if (this.#bytes >= this.max) break;
        if (this.#waiting.delete(waiter)) waiter();
      }
      this.#schedule();
    });
  }
}
