import type { Clock, Timer } from "../../../../base/ports.ts";

/** The timer is set for at most this time, because cluster time may be corrected. */
const TIMER_MS_MAX = 1_000;
/**
 * The timer fires at most once in each such period. Otherwise, many due jobs would cause a small lease for each
 * partition in every millisecond.
 */
const TIMER_STEP_MS = 10;

/** Wakes a dispatcher when its next job is due. */
export class DueTimer {
  readonly #clock: Clock;
  readonly #wake: () => void;
  #timer: { readonly dueMs: number; readonly timer: Timer } | undefined;
  /** The time at which the timer has last fired. */
  #timedMs = 0;

  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  set(dueMs: number, nowMs: number): void {
    if (dueMs - nowMs > TIMER_MS_MAX || dueMs >= (this.#timer?.dueMs ?? Number.POSITIVE_INFINITY)) return;
    this.cancel();
    const nextStepMs = (Math.floor(Math.min(this.#timedMs, nowMs) / TIMER_STEP_MS) + 1) * TIMER_STEP_MS;
    const atMs = Math.max(nowMs + 1, dueMs, nextStepMs);
    const timer = this.#clock.after(atMs - nowMs, () => {
      this.#timedMs = atMs;
      this.#timer = undefined;
      this.#wake();
    });
    this.#timer = { dueMs, timer };
  }

  cancel(): void {
    this.#timer?.timer.cancel();
  }
}
