import { resultBytesOf, resultLimits } from "../../../../base/queues/job-results.js";
import type { JobsProgress } from "../transactions-port.js";

const NO_ROOM =
  `the open transactions of the partition held ${resultLimits.heldBytesPerPartition} bytes of results, ` +
  "which is the limit; commit more often";

/** Bounds the results that wait in a partition for the end of their transactions. */
export class HeldResults {
  #bytes = 0;

  /** Returns the results to keep for the jobs that are not `held` yet, or the reason why they have none. */
  of(
    { offsets, results: all, error }: JobsProgress,
    held: ReadonlySet<number>,
  ): Pick<JobsProgress, "results" | "error"> {
    if (all === undefined) return error === undefined ? {} : { error };
    if (this.#bytes >= resultLimits.heldBytesPerPartition) return { error: NO_ROOM };
    return { results: all.filter((_, at) => !held.has(offsets[at] as number)) };
  }

  add(jobs: JobsProgress): void {
    this.#bytes += resultBytesOf(jobs);
  }

  delete(jobs: JobsProgress): void {
    this.#bytes -= resultBytesOf(jobs);
  }
}
