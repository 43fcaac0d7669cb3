/** Reads and compares the finished jobs of queue groups. */

import { QuireError } from "../../base/errors.ts";
import type { Range } from "../../base/records/copied-batch.ts";
import type { Quire } from "../../client/index.ts";
import { hasReason } from "./mirror-context.ts";
import type { JobProgress, QueuePartition } from "./mirror-source.ts";

/** Reads the jobs of one cluster with the call that a backup uses, which names a group by its id. */
export class FinishedJobsReader {
  readonly #quire: Quire;
  #ids = new Map<string, number>();

  constructor(quire: Quire) {
    this.#quire = quire;
  }

  /** Returns the progress from an offset on. `held` is empty without `withHeld`. @throws QuireError GROUP_NOT_FOUND */
  async read(
    { topic, group, partition }: QueuePartition,
    from: number,
    { withHeld = false } = {},
  ): Promise<JobProgress> {
    const calls = await this.#quire.backupCalls();
    const name = `${topic}/${group}`;
    const capture = async (): Promise<JobProgress> => {
      const id = this.#ids.get(name);
      if (id === undefined)
        throw new QuireError("GROUP_NOT_FOUND", `queue group ${group} of ${topic} has just been deleted`);
      const pages = await calls.captureJobs({ id, topic }, partition, { from, withoutDeadLetters: !withHeld });
      return {
        finished: pages.flatMap(({ finished }) => finished),
        held: pages.flatMap(({ deadLetters }) => deadLetters.filter(({ heldKey }) => heldKey !== 0)),
      };
    };
    return await capture().catch(async (thrown: unknown) => {
      if (!hasReason(thrown, "GROUP_NOT_FOUND")) throw thrown;
      this.#ids = new Map((await calls.queues()).map((queue) => [`${queue.topic}/${queue.group}`, queue.id]));
      return await capture();
    });
  }
}

/** Returns the parts of `ranges` outside of `removed`. Both are in rising order. */
export function without(ranges: readonly Range[], removed: readonly Range[]): Range[] {
  const left: Range[] = [];
  let at = 0;
  for (const { from, to } of ranges) {
    for (let next = from; next < to;) {
      while ((removed[at]?.to ?? Number.POSITIVE_INFINITY) <= next) at++;
      const end = Math.min(to, removed[at]?.from ?? to);
      if (next < end) left.push({ from: next, to: end });
      next = removed[at]?.to ?? to;
    }
  }
  return left;
}
