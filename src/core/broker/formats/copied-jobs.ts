/** What backups and mirrors must know about the record index of a batch. */
import { QuireError } from "../../../base/errors.ts";
import { type RenameTopic, renamedLink } from "../../../base/queues/flow-link.ts";
import type { CopiedBatch } from "../../../base/records/copied-batch.ts";
import { decodeJobIndex, encodeJobIndex, type IndexedJob } from "./job-index.ts";

/** Whether the job has an id mode, retries of its own or a flow. */
export const usesJobFeatures = ({ idMode, retries, flow }: IndexedJob): boolean => Boolean(idMode || retries || flow);

/** @throws QuireError UNSUPPORTED for the index of a newer release */
export function jobsOf({ jobs }: Pick<CopiedBatch, "jobs">): readonly IndexedJob[] {
  try {
    return jobs.length === 0 ? [] : decodeJobIndex(jobs).jobs;
  } catch (thrown) {
    // The target refuses a malformed index, and names its batch.
    if (thrown instanceof QuireError && thrown.reason === "LOG_CORRUPT") return [];
    throw thrown;
  }
}

export function withRenamedLinks(batch: CopiedBatch, rename: RenameTopic): CopiedBatch {
  const given = jobsOf(batch);
  if (given.every(({ flow }) => flow === undefined)) return batch;
  const jobs = given.map((job) => ({ ...job, flow: job.flow && renamedLink(job.flow, rename) }));
  return { ...batch, jobs: encodeJobIndex({ occurrence: undefined, jobs }) };
}
