import type { Range } from "../../base/records/copied-batch.ts";
import type { QueueBackup } from "./manifest.ts";

/**
 * The jobs of one partition that a capture has as unfinished or as dead letters in at least one queue group. A backup
 * needs their records.
 */
export class UnfinishedJobs {
  /** For each group, the finished ranges in rising order. */
  readonly #finished: readonly (readonly Range[])[];
  readonly #dead: readonly number[];

  constructor(queues: readonly Pick<QueueBackup, "jobs">[], partition: number) {
    this.#finished = queues.map(({ jobs }) => (jobs[partition] ?? []).flatMap(({ finished }) => finished));
    const dead = queues.flatMap(({ jobs }) =>
      (jobs[partition] ?? []).flatMap(({ deadLetters }) => deadLetters.map(({ offset }) => offset)),
    );
    this.#dead = dead.sort((a, b) => a - b);
  }

  hasAnyIn({ from, to }: Range): boolean {
    const dead = this.#dead;
    if ((dead[firstPosition(dead.length, (at) => (dead[at] as number) >= from)] ?? to) < to) return true;
    return from < to && this.#finished.some((ranges) => nextUnfinished(ranges, from) < to);
  }
}

function nextUnfinished(finished: readonly Range[], from: number): number {
  let at = firstPosition(finished.length, (position) => (finished[position] as Range).to > from);
  let next = from;
  // The end of a page can divide a range.
  for (let range = finished[at]; range !== undefined && range.from <= next; range = finished[++at]) next = range.to;
  return next;
}

/** Returns the first position for which `isReached` is true, or `length`. */
function firstPosition(length: number, isReached: (position: number) => boolean): number {
  let at = 0;
  let end = length;
  while (at < end) {
    const middle = (at + end) >>> 1;
    if (isReached(middle)) end = middle;
    else at = middle + 1;
  }
  return at;
}
