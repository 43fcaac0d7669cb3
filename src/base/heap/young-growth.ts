/** Decides whether the space for new objects may grow. */

/**
 * The space grows while this many of its collections fall within `WINDOW_MS`. New objects then live about a quarter of
 * a second, which outlasts a commit. The collections of a short burst do not suffice.
 */
const COLLECTIONS = 8;
const WINDOW_MS = 2_000;

/**
 * V8 doubles the space whenever the survivors of its collections add up to its size, however long that takes, and
 * shrinks it only in an idle process. A small steady load would therefore reach the maximum size.
 */
export class YoungGrowth {
  /** The times of the latest collections, oldest first. */
  readonly #collectedMs: number[] = [];

  collected(atMs: number): void {
    if (this.#collectedMs.push(atMs) > COLLECTIONS) this.#collectedMs.shift();
  }

  /** The factor by which V8 may enlarge the space at its next collection. */
  get factor(): 1 | 2 {
    const times = this.#collectedMs;
    return times.length === COLLECTIONS && Number(times.at(-1)) - Number(times[0]) <= WINDOW_MS ? 2 : 1;
  }
}
