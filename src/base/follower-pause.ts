import { Backoff } from "./retry.ts";

const PAUSE_MS_MIN = 500;
const PAUSE_MS_MAX = 30_000;

/**
 * The time for which a reader stays with the leader after the follower in its rack has failed it. The pause doubles
 * until the follower delivers records again.
 */
export class FollowerPause {
  /** The monotonic time at which the reader may return to the follower. */
  untilMs = Number.NEGATIVE_INFINITY;
  readonly #backoff = new Backoff(PAUSE_MS_MIN, PAUSE_MS_MAX);

  failed(nowMs: number): void {
    this.untilMs = nowMs + this.#backoff.next();
  }

  delivered(): void {
    this.#backoff.reset();
  }
}
