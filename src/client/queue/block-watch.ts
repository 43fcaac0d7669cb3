/** The event loop counts as blocked after this time without a sign of life. A worker gives one in each tick. */
const BLOCKED_MS = 250;

/**
 * Whether a fetched job may begin, as far as blocks of the event loop are concerned.
 * - `current`: it may.
 * - `unconfirmed`: it has arrived after a block, and its cancellation may follow. It waits for the next pong.
 * - `stale`: it has waited during a block, and must be returned.
 */
export type Freshness = "current" | "unconfirmed" | "stale";

/**
 * Notices that the event loop was blocked, so that the messages of one stream may have waited unread. The pong of a
 * later ping shows that all of them are read. All times are monotonic, and `confirmedMs` is the time at which the last
 * answered ping was sent.
 */
export class BlockWatch {
  #awakeMs = Number.NEGATIVE_INFINITY;
  #endMs = Number.NEGATIVE_INFINITY;
  /**
   * Jobs wait for the pong of a ping from this time on. Further blocks do not move it meanwhile, or no job would begin
   * in a process that blocks all the time.
   */
  #barrierMs = Number.NEGATIVE_INFINITY;

  /** The end of the last block. */
  get endMs(): number {
    return this.#endMs;
  }

  /** Notes that the event loop runs. */
  awake(nowMs: number, confirmedMs: number): void {
    if (nowMs - this.#awakeMs >= BLOCKED_MS) {
      this.#endMs = Math.floor(nowMs);
      if (confirmedMs >= this.#barrierMs) this.#barrierMs = this.#endMs;
    }
    this.#awakeMs = nowMs;
  }

  freshness(receivedMs: number, confirmedMs: number): Freshness {
    if (receivedMs < this.#barrierMs) return "stale";
    return confirmedMs < this.#barrierMs ? "unconfirmed" : "current";
  }
}
