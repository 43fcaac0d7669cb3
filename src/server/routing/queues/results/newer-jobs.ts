/** After a growth, the jobs of one id can be in several partitions. Those before a fence are the older ones. */
import { QuireError } from "../../../../base/errors.js";
import { ancestorsOf, type GrownTopic } from "../../../../base/topics/growth.js";
import type { FoundJob } from "../../../../core/broker/queues/queues-port.js";

/** The answer of a partition that has the job, or may have it. */
export interface Candidate {
  readonly partition: number;
  readonly found: FoundJob | QuireError;
}

export const isLive = (found: FoundJob | QuireError): boolean =>
  !(found instanceof QuireError) && found.outcome === undefined && found.isPast !== true;

/**
 * Returns the candidate for which an id stands instead of `older`, if there is one. As within a partition, that is the
 * newest unfinished job that is not replaced, or else the newest job.
 */
export function newerThan(topic: GrownTopic, older: Candidate, all: readonly Candidate[]): Candidate | undefined {
  const job = older.found;
  if (job instanceof QuireError) return undefined;
  return all.find(({ partition, found }) => {
    const fence = ancestorsOf(topic, partition).find((ancestor) => ancestor.partition === older.partition)?.fence;
    if (job.offset >= (fence ?? 0) || (isLive(job) && !isLive(found))) return false;
    return found instanceof QuireError || (found.outcome !== "duplicate" && found.outcome !== "forgotten");
  });
}
