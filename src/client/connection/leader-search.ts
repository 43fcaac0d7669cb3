/** The factor by which the search slows down after all brokers were tried. */
const SLOW_SEARCH_FACTOR = 10;
/** Longer than the ticks on which producers, readers and workers report a missing leader. */
const REPORT_GAP_MS_MIN = 1_500;

/**
 * Paces the switches to other brokers while a partition has no leader that answers. Each outage begins with one quick
 * round of all brokers, however soon it follows the last one.
 */
export class LeaderSearch {
  readonly #stallMs: number;
  #switches = 0;
  #switchedAtMs = Number.NEGATIVE_INFINITY;
  #reportedAtMs = Number.NEGATIVE_INFINITY;

  constructor(stallMs: number) {
    this.#stallMs = stallMs;
  }

  /**
   * Notes that a leader is still missing. The reports of an outage begin after `stallMs`, so a gap in them separates
   * two outages.
   */
  report(nowMs: number): void {
    if (nowMs - this.#reportedAtMs >= Math.max(this.#stallMs, REPORT_GAP_MS_MIN)) this.#switches = 0;
    this.#reportedAtMs = nowMs;
  }

  /** Returns whether a switch is due, and counts it. */
  takeSwitch(nowMs: number, brokers: number): boolean {
    const intervalMs = this.#switches < brokers ? this.#stallMs : SLOW_SEARCH_FACTOR * this.#stallMs;
    if (nowMs - this.#switchedAtMs < intervalMs) return false;
    this.#switches += 1;
    this.#switchedAtMs = nowMs;
    return true;
  }
}
