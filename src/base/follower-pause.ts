const PAUSE_MS_MIN = 500;
const PAUSE_MS_MAX = 30_000;

/**
 * The time for which a reader stays with the leader after the follower in its rack has failed it. The pause doubles
 * until the follower delivers records again.
 */
export class FollowerPause {
  /** The monotonic time at which the reader may return to the follower. */
  untilMs = Number.NEGATIVE_INFINITY;
  #pauseMs = PAUSE_MS_MIN;

  failed(nowMs: number): void {
    this.untilMs = nowMs + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
  }

  delivered(): void {
    this.#pauseMs = PAUSE_MS_MIN;
  }
}
