import type { Clock, Timer } from "../../../base/ports.ts";

/** The minimum time between two checks. Sessions that end within this time share a check. */
const CHECK_MS_MIN = 50;
/**
 * The delay that a timer may have in a healthy process. If a timer is later than this, the broker was blocked and could
 * not receive heartbeats.
 */
const LATE_MS = 500;

/** One timer for all member sessions of a broker. */
export class SessionTimer {
  readonly #clock: Clock;
  readonly #expire: (nowMs: number, lateMs: number) => number;
  #timer: Timer | undefined;
  #dueMs = Number.POSITIVE_INFINITY;

  /**
   * @param expire ends sessions, and returns the time at which the next one may end; `lateMs` is the time for which
   *   this broker could not receive heartbeats
   */
  constructor(clock: Clock, expire: (nowMs: number, lateMs: number) => number) {
    this.#clock = clock;
    this.#expire = expire;
  }

  /**
   * Schedules a check for a session that may end at `dueMs` on the monotonic clock. The first check is `LATE_MS`
   * earlier. If the broker is blocked then, that check is late, and the extended session still has time for the
   * heartbeats that wait to be read. A check at `dueMs` alone would end the session first.
   */
  arm(dueMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const earlyMs = dueMs - LATE_MS;
    const checkMs = Math.max(earlyMs > nowMs ? earlyMs : dueMs, nowMs + CHECK_MS_MIN);
    // Frequent calls for a session that is about to end must not postpone the check.
    if (checkMs >= this.#dueMs) return;
    this.#timer?.cancel();
    this.#dueMs = checkMs;
    this.#timer = this.#clock.after(checkMs - nowMs, () => this.#check());
  }

  stop(): void {
    this.#timer?.cancel();
    // With this value, later calls to `arm` do nothing.
    this.#dueMs = Number.NEGATIVE_INFINITY;
  }

  #check(): void {
    const nowMs = this.#clock.monotonicMs();
    const lateMs = nowMs - this.#dueMs;
    this.#dueMs = Number.POSITIVE_INFINITY;
    const nextMs = this.#expire(nowMs, lateMs > LATE_MS ? lateMs : 0);
    if (nextMs < Number.POSITIVE_INFINITY) this.arm(nextMs);
  }
}
