import type { QueueBackup, Range } from "./manifest.js";

/** The jobs of one partition that a capture has as unfinished in at least one queue group. A backup needs their records. */
export class UnfinishedJobs {
  /** For each group, the finished ranges in rising order. */
  readonly #finished: readonly (readonly Range[])[];

  constructor(queues: readonly Pick<QueueBackup, "jobs">[], partition: number) {
    this.#finished = queues.map(({ jobs }) => (jobs[partition] ?? []).flatMap(({ finished }) => finished));
  }

  hasAnyIn({ from, to }: Range): boolean {
    return from < to && this.#finished.some((ranges) => nextUnfinished(ranges, from) < to);
  }
}

function nextUnfinished(finished: readonly Range[], from: number): number {
  let [at, end] = [0, finished.length];
  while (at < end) {
    const middle = (at + end) >>> 1;
    if ((finished[middle] as Range).to > from) end = middle;
    else at = middle + 1;
  }
  let next = from;
  // The end of a page can divide a range.
  for (let range = finished[at]; range !== undefined && range.from <= next; range = finished[++at]) next = range.to;
  return next;
}
