import { Fifo } from "../../base/algorithms/fifo.js";
import { YieldingRate } from "../../base/algorithms/yielding-rate.js";
import { MIB } from "../../base/limits.js";
import type { Clock, Timer } from "../../base/ports.js";

/** The longest wait before the rate is read again, so that a raised throttle takes effect soon. */
const WAIT_MS_MAX = 500;
/** Unused allowance is kept for this time. Timers fire late, and the rate would otherwise stay below the throttle. */
const SAVED_MS_MAX = 50;
/**
 * Without a throttle, the lowest rate is the higher of `BYTES_PER_SECOND_MIN` and the committed bytes per second ×
 * `WRITTEN_TIMES_MIN`. The growth of the logs is sent in addition. However late batches are, the pace thus lets
 * learners fill more than three times as fast as producers write.
 */
const BYTES_PER_SECOND_MIN = 40 * MIB;
const WRITTEN_TIMES_MIN = 2.3;

/**
 * Limits the reads from disk with which this broker fills learners: to the operator's throttle or, without one, to a
 * rate that yields to producers. All replica sets share the limit, in the order in which they ask.
 */
export class FillPace {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  readonly #throttle: () => number;
  readonly #yielding: YieldingRate;
  readonly #waiting = new Fifo<() => void>();
  /** The bytes that were read beyond the allowance. Negative for unused allowance. */
  #debtBytes = 0;
  #updatedMs = 0;
  #timer: Timer | undefined;

  /** @param throttle returns the present throttle in bytes per second; 0 if there is none */
  constructor(clock: Pick<Clock, "monotonicMs" | "after">, throttle: () => number) {
    this.#clock = clock;
    this.#throttle = throttle;
    this.#yielding = new YieldingRate(clock, (committed) =>
      Math.max(BYTES_PER_SECOND_MIN, committed * WRITTEN_TIMES_MIN),
    );
  }

  get isLimited(): boolean {
    return Number.isFinite(this.#bytesPerSecond());
  }

  /** Reports a producer's committed batch. `tookMs` is the time from its admission to its commit. */
  committed(bytes: number, tookMs: number): void {
    this.#yielding.adjust();
    this.#yielding.committed(bytes, tookMs);
  }

  /** Calls `read` when the throttle allows it, which may be immediately. `read` must `count` its bytes. */
  whenAllowed(read: () => void): void {
    this.#waiting.push(read);
    if (this.#timer === undefined) this.#serve();
  }

  /** Adds bytes that were read, or returns them if `bytes` is negative. */
  count(bytes: number): void {
    this.#debtBytes += bytes;
    this.#yielding.read(bytes);
    if (bytes >= 0 || this.#timer === undefined) return;
    // The wait was computed with the returned bytes. If it continued, a small partition would take as long as a full
    // read.
    this.#timer.cancel();
    this.#timer = undefined;
    this.#serve();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#waiting.clear();
  }

  #serve(): void {
    while (this.#waiting.size > 0 && this.#timer === undefined) {
      const waitMs = this.#waitMs();
      if (waitMs <= 0) this.#waiting.shift()?.();
      else {
        this.#timer = this.#clock.after(Math.min(Math.ceil(waitMs), WAIT_MS_MAX), () => {
          this.#timer = undefined;
          this.#serve();
        });
      }
    }
  }

  #bytesPerSecond(): number {
    this.#yielding.adjust();
    return this.#throttle() || this.#yielding.bytesPerSecond;
  }

  #waitMs(): number {
    const bytesPerMs = this.#bytesPerSecond() / 1_000;
    const nowMs = this.#clock.monotonicMs();
    this.#debtBytes = Number.isFinite(bytesPerMs)
      ? Math.max(this.#debtBytes - (nowMs - this.#updatedMs) * bytesPerMs, -SAVED_MS_MAX * bytesPerMs)
      : 0;
    this.#updatedMs = nowMs;
    return this.#debtBytes <= 0 ? 0 : this.#debtBytes / bytesPerMs;
  }
}
