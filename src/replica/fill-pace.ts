import { Fifo } from "../base/fifo.js";
import type { Clock, Timer } from "../base/ports.js";

/** The longest wait before the rate is read again, so that a raised throttle takes effect soon. */
const WAIT_MS_MAX = 500;
/** Unused allowance is kept for this time. Timers fire late, and the rate would otherwise stay below the throttle. */
const SAVED_MS_MAX = 50;

/** The throttle for the reads from disk with which this broker fills learners. All replica sets share it, in the order in which they ask. */
export class FillPace {
  readonly #clock: Pick<Clock, "monotonicMs" | "after">;
  readonly #bytesPerSecond: () => number;
  readonly #waiting = new Fifo<() => void>();
  /** The bytes that were read beyond the allowance. Negative for unused allowance. */
  #debtBytes = 0;
  #updatedMs = 0;
  #timer: Timer | undefined;

  /** @param bytesPerSecond returns the present throttle; 0 means no limit */
  constructor(clock: Pick<Clock, "monotonicMs" | "after">, bytesPerSecond: () => number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  get isLimited(): boolean {
    return this.#bytesPerSecond() > 0;
  }

  /** Calls `read` when the throttle allows it, which may be immediately. `read` must `count` its bytes. */
  whenAllowed(read: () => void): void {
    this.#waiting.push(read);
    if (this.#timer === undefined) this.#serve();
  }

  /** Adds bytes that were read, or returns them if `bytes` is negative. */
  count(bytes: number): void {
    this.#debtBytes += bytes;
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

  #waitMs(): number {
    const bytesPerMs = this.#bytesPerSecond() / 1_000;
    const nowMs = this.#clock.monotonicMs();
    this.#debtBytes = bytesPerMs === 0 ? 0 : Math.max(this.#debtBytes - (nowMs - this.#updatedMs) * bytesPerMs, -SAVED_MS_MAX * bytesPerMs);
    this.#updatedMs = nowMs;
    return this.#debtBytes <= 0 ? 0 : this.#debtBytes / bytesPerMs;
  }
}
