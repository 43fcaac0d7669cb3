import { QuireError } from "../../../../base/errors.ts";
import type { OriginalPlace } from "../../../../base/queues/job-options.ts";
import { NAMESAKES_MAX } from "./current-job.ts";
import type { InheritedId } from "./inherited-ids.ts";
import type { Places } from "./places.ts";

/** Whether this partition has replaced a job of an ancestor, whose answer may be older than that. */
export type HasReplaced = (ancestor: number, offset: number) => boolean;

/** Joins the answers of the ancestors about one job id. */
export class InheritedJobs {
  readonly #answers: readonly InheritedId[];
  readonly #hasReplaced: HasReplaced;

  /** @param answers at least one, the nearest ancestor first */
  constructor(answers: readonly InheritedId[], hasReplaced: HasReplaced) {
    this.#answers = answers;
    this.#hasReplaced = hasReplaced;
  }

  get newest(): InheritedId {
    return this.#answers[0] as InheritedId;
  }

  get owners(): InheritedId["owner"][] {
    return this.#answers.map(({ owner }) => owner);
  }

  /** The jobs that a replacement cancels. */
  get namesakes(): Places {
    return this.#answers
      .flatMap(({ partition, namesakes }) => namesakes.flatMap((offset) => [partition, offset]))
      .slice(0, 2 * NAMESAKES_MAX);
  }

  /** Returns the newest record while its deduplication lasts. */
  originalAt(nowMs: number): OriginalPlace | undefined {
    const { partition, offset, uniqueUntilMs } = this.newest;
    return uniqueUntilMs > nowMs ? { partition, offset } : undefined;
  }

  /** Returns a job that holds the unique id, if every group has one. */
  commonHolder(): OriginalPlace | undefined {
    const holders = this.#holders();
    return holders.size === this.newest.holders.length ? holders.values().next().value : undefined;
  }

  /**
   * Returns the job that holds the unique id, for each group that has one.
   *
   * @throws QuireError NOT_READY while the partitions have different groups. A new partition begins without any, and a
   *   verdict for all of its groups would also bind those that it lacks.
   */
  holdersFor(groups: readonly number[]): ReadonlyMap<number, OriginalPlace> {
    for (const { partition, holders } of this.#answers) {
      const isAlike = holders.length === groups.length && holders.every(([group]) => groups.includes(group));
      if (isAlike || holders.every(([, offset]) => offset === null)) continue;
      throw new QuireError(
        "NOT_READY",
        `a queue group is just beginning or ending here or in partition ${partition}, which has a job with the same ` +
          "id; try again in a moment",
        { retryAfterMs: 20 },
      );
    }
    return this.#holders();
  }

  #holders(): Map<number, OriginalPlace> {
    const places = new Map<number, OriginalPlace>();
    for (const { partition, holders, replacesOlder } of this.#answers) {
      for (const [group, offset] of holders)
        if (offset !== null && !places.has(group) && !this.#hasReplaced(partition, offset))
          places.set(group, { partition, offset });
      if (replacesOlder === true) break;
    }
    return places;
  }
}
