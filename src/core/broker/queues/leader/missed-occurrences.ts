import { queueLimits } from "../../../../base/limits.ts";
import { nextOrObstacle } from "../../../../base/queues/recurrence.ts";

type Times = Parameters<typeof nextOrObstacle>[0];

/** The number of occurrences that one call finds. A cron expression can take a millisecond for each. */
const SLICE = 10;

/**
 * Yields the occurrences after `afterMs` through `throughMs`, newest first. It halves the range, so that a long outage
 * costs hardly more than a short one.
 */
export function* newestOccurrences(times: Times, afterMs: number, throughMs: number): Generator<number, undefined> {
  if (afterMs >= throughMs) return;
  const firstMs = nextOrObstacle(times, afterMs);
  if (typeof firstMs === "string" || firstMs > throughMs) return;
  const middleMs = Math.floor((firstMs + throughMs) / 2);
  yield* newestOccurrences(times, middleMs, throughMs);
  yield* newestOccurrences(times, firstMs, middleMs);
  yield firstMs;
}

/**
 * The due occurrences of a schedule with `missed: "all"`: the newest `queueLimits.missedOccurrences`. A new leader
 * finds them again.
 */
export class OccurrenceBacklog {
  readonly #times: Times;
  /** Newest first. */
  #dueMs: number[] = [];
  #searchedToMs = 0;
  #search: { readonly rest: Iterator<number, undefined>; readonly foundMs: number[] } | undefined;

  constructor(times: Times) {
    this.#times = times;
  }

  /**
   * Returns the next occurrence to append, given the first one that is due. Returns undefined if the search needs
   * another call.
   */
  next(firstMs: number, nowMs: number): number | undefined {
    if (this.#search === undefined) {
      this.#search = {
        rest: newestOccurrences(this.#times, Math.max(firstMs - 1, this.#searchedToMs), nowMs),
        foundMs: [],
      };
      this.#searchedToMs = Math.max(this.#searchedToMs, nowMs);
    }
    const { rest, foundMs } = this.#search;
    while (foundMs.length < queueLimits.missedOccurrences) {
      const timeMs = rest.next().value;
      if (timeMs === undefined) break;
      if (foundMs.push(timeMs) % SLICE === 0) return undefined;
    }
    this.#search = undefined;
    this.#dueMs = [...foundMs, ...this.#dueMs]
      .filter((timeMs) => timeMs >= firstMs)
      .slice(0, queueLimits.missedOccurrences);
    return this.#dueMs.at(-1) ?? firstMs;
  }
}
