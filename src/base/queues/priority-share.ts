/** The highest priority gets this many jobs for each job of the lower ones. */
const JOBS_PER_LOWER_JOB = 15;

/** A set of priorities as bits: bit `p` is set if priority `p` has jobs. */
export type PrioritySet = number;

/** Returns -1 for an empty set. */
export const highestOf = (priorities: PrioritySet): number => 31 - Math.clz32(priorities);

/** Always chooses the highest priority, as AMQP demands. */
export const STRICT_PRIORITIES: Pick<PriorityShare, "choose" | "run" | "served"> = {
  choose: highestOf,
  run: () => Number.POSITIVE_INFINITY,
  served() {},
};

/**
 * Chooses the priority that is served next: the highest, but one job in sixteen goes to the lower ones in turn, so that
 * none of them starves.
 */
export class PriorityShare {
  /**
   * The jobs of the highest priority that the lower ones have not been compensated for. Negative if the lower ones are
   * ahead.
   */
  #lead = 0;
  #lastLower = 0;

  /** Returns -1 for an empty set. */
  choose(priorities: PrioritySet): number {
    const highest = highestOf(priorities);
    const lower = priorities & ~(1 << highest);
    if (lower === 0 || this.#lead < JOBS_PER_LOWER_JOB) return highest;
    return highestOf(lower & ((1 << this.#lastLower) - 1) || lower);
  }

  /** Returns how many jobs of the chosen priority may be served before the next choice. */
  run(priorities: PrioritySet): number {
    return (priorities & (priorities - 1)) === 0
      ? Number.POSITIVE_INFINITY
      : Math.max(1, JOBS_PER_LOWER_JOB - this.#lead);
  }

  /** Notes that `count` jobs of `priority` were served while `priorities` had jobs. */
  served(priorities: PrioritySet, priority: number, count: number): void {
    if ((priorities & (priorities - 1)) === 0 || count === 0) return;
    if (priority >= highestOf(priorities)) this.#lead += count;
    else {
      this.#lead -= count * JOBS_PER_LOWER_JOB;
      this.#lastLower = priority;
    }
  }
}
