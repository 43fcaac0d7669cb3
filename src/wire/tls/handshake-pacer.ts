import type { Clock } from "../../base/ports.ts";

/**
 * The share of time for the starts of handshakes. The end of a handshake, the new session and its close cost about as
 * much again, and cannot be measured separately. A flood of connections therefore takes less than half of the event
 * loop.
 */
const SHARE = 0.2;
/** After a quiet time, starts that take this long together run without a pause. */
const BURST_MS = 50;
/**
 * A longer start was interrupted, for example by a garbage collection. The waiting connections must not pay for that.
 */
const COST_MS_MAX = 5;
/**
 * A longer queue starts its newest handshake. Under sustained overload, the oldest clients are about to give up, and
 * all work for them would be lost.
 */
const IN_ORDER_MAX = 1_000;

/**
 * Starts TLS handshakes in order, one in each turn of the event loop, and pauses when they have used their share of
 * time. A handshake computes for about a millisecond on the event loop, so a thousand in a second would leave no time
 * for records and heartbeats. Each port has its own pacer, so a flood of clients does not delay the handshakes of
 * brokers.
 */
export class HandshakePacer {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  /** The time until which the starts so far have used up their share. */
  #usedUntilMs = Number.NEGATIVE_INFINITY;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get waiting(): number {
    return this.#waiting.length;
  }

  add(start: () => void): void {
    this.#waiting.push(start);
    this.#schedule();
  }

  remove(start: () => void): void {
    const at = this.#waiting.indexOf(start);
    if (at >= 0) this.#waiting.splice(at, 1);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return;
    this.#isScheduled = true;
    const pauseMs = this.#usedUntilMs - BURST_MS / SHARE - this.#clock.monotonicMs();
    if (pauseMs > 0) this.#clock.after(pauseMs, () => this.#startNext());
    else this.#clock.soon(() => this.#startNext());
  }

  #startNext(): void {
    const startedMs = this.#clock.monotonicMs();
    const start = this.#waiting.length > IN_ORDER_MAX ? this.#waiting.pop() : this.#waiting.shift();
    start?.();
    // Node answers the first message of a handshake in the next tick, which `start` has queued before this one.
    process.nextTick(() => {
      const costMs = Math.min(this.#clock.monotonicMs() - startedMs, COST_MS_MAX);
      this.#usedUntilMs = Math.max(this.#usedUntilMs, startedMs) + costMs / SHARE;
      this.#isScheduled = false;
      this.#schedule();
    });
  }
}
