/** Finds out what has become of jobs, without reading their records. */
import { QuireError } from "../../../../base/errors.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import { namesakesOf, uncommittedOwner } from "../ids/current-job.ts";
import type { FoundJob, JobName, PartitionRequest } from "../queues-port.ts";
import { hashesOf } from "../state/job-ids.ts";
import type { FinishedJob } from "./finished-page.ts";

const CONFIRM_MS_MAX = 2_000;

/**
 * Resolves when R replicas have confirmed that this broker still leads. A replaced leader would deny the jobs of its
 * successor.
 *
 * @throws QuireError NOT_READY
 */
export async function confirmLeader({ partition: led }: Pick<Dispatcher, "partition">): Promise<void> {
  const { topic, partition, replica, services } = led;
  const unconfirmed = (): QuireError =>
    new QuireError(
      "NOT_READY",
      `broker ${services.view.self} cannot confirm that it leads ${topic}/${partition}; try again in a moment`,
      {
        retryAfterMs: 100,
      },
    );
  await services.deadlines.within<unknown>(CONFIRM_MS_MAX, unconfirmed, (resolve, reject) => {
    replica.readIndex().then(resolve, () => reject(unconfirmed()));
  });
  if (!led.isLed) throw unconfirmed();
}

/**
 * Returns the time up to which finished jobs count as dropped. Their page stays until the time of its newest job is
 * over.
 */
export const droppedUntilMs = ({ state, partition }: Dispatcher): number =>
  partition.services.nowMs() - (state.finished?.keeping.ms ?? 0);

export function keptJob(dispatcher: Dispatcher, offset: number): FinishedJob | undefined {
  const job = dispatcher.state.finished?.get(offset);
  return job !== undefined && job.timeMs > droppedUntilMs(dispatcher) ? job : undefined;
}

export async function findJobs(
  dispatcher: Dispatcher,
  { jobs, bytesMax }: PartitionRequest<"find">,
): Promise<(FoundJob | null)[]> {
  const findAll = (names: readonly JobName[]): (FoundJob | null)[] => {
    let bytes = 0;
    return names.map((name) => {
      if (bytes > bytesMax && name.offset !== undefined) return { offset: name.offset };
      const job = findJob(dispatcher, name);
      if (job?.outcome !== undefined && bytes > bytesMax) return { offset: job.offset, isPast: true };
      bytes += (job?.result?.length ?? 0) + (job?.error?.length ?? 0);
      return job && forRelatives(dispatcher, name, job);
    });
  };
  // A success is final, and the caller asks again for an unfinished job. Every other answer may be outdated.
  const first = jobs.every(({ offset }) => offset !== undefined) ? findAll(jobs) : undefined;
  if (first?.every((job) => job !== null && (job.outcome ?? "done") === "done") === true) return first;
  await confirmLeader(dispatcher);
  const completed = new Map<JobName, JobName>();
  const incomplete = (): JobName[] => jobs.filter((name) => !completed.has(name) && isBareDuplicate(dispatcher, name));
  // Further jobs can become duplicates while a record is read.
  for (let names = incomplete(); names.length > 0; names = incomplete())
    for (const name of names) completed.set(name, await withId(dispatcher, name));
  return findAll(jobs.map((name) => completed.get(name) ?? name));
}

/** Adds what the caller needs to choose between this job and those of related partitions. */
function forRelatives({ partition }: Dispatcher, { offset, jobId }: JobName, job: FoundJob): FoundJob {
  if (jobId === undefined) return job;
  if (job.outcome === "duplicate") return { ...job, duplicateId: jobId };
  if (job.outcome !== undefined || offset !== undefined) return job;
  return {
    ...job,
    ...(partition.state.idEffects.replaced.has(job.offset) && { isPast: true }),
    ...(uncommittedOwner(partition, job.offset) && { isUncommitted: true }),
  };
}

export function findJob(dispatcher: Dispatcher, { offset, jobId, before }: JobName): FoundJob | null {
  const job = offset === undefined ? null : jobAt(dispatcher, offset);
  if (job?.outcome === "duplicate" && jobId !== undefined)
    return jobAt(dispatcher, newestWith(dispatcher, jobId, job.offset) ?? job.offset);
  const mayBeReplaced = job === null || job.outcome === "cancelled" || job.outcome === "forgotten";
  const newest = mayBeReplaced && jobId !== undefined ? newestWith(dispatcher, jobId, before) : undefined;
  return newest !== undefined && newest > (job?.offset ?? -1) ? jobAt(dispatcher, newest) : job;
}

/**
 * Returns the job before `end` that an id stands for: the newest unfinished one, or else the newest that the group
 * still has. Records of open transactions count, because their sender learns of the commit before this partition does.
 */
function newestWith(
  { state, partition }: Dispatcher,
  jobId: string,
  end = Number.POSITIVE_INFINITY,
): number | undefined {
  const known = namesakesOf(partition, jobId).filter((offset) => offset < end);
  const unfinished = known.find(
    (offset) => state.isUnfinished(offset) && !partition.state.idEffects.replaced.has(offset),
  );
  if (unfinished !== undefined) return unfinished;
  const open = known.find((offset) => state.isUnfinished(offset) || state.dead.offsets.has(offset));
  const finished = state.finished?.offsetOf(hashesOf(jobId), end);
  return open === undefined ? (finished ?? known[0]) : Math.max(open, finished ?? 0);
}

/** Whether a duplicate is named without its id. `send` names the original only if it is one for all groups. */
const isBareDuplicate = ({ state }: Dispatcher, { offset, jobId }: JobName): boolean =>
  offset !== undefined && jobId === undefined && state.finished?.get(offset)?.outcome === "duplicate";

/** Adds the id to the name of a duplicate, which then leads to its original. */
async function withId({ partition }: Dispatcher, { offset = 0 }: JobName): Promise<JobName> {
  const batch = await partition.batches.load(offset);
  return { offset, jobId: batch?.job(batch.positionOf(offset))?.jobId };
}

function jobAt(dispatcher: Dispatcher, offset: number): FoundJob | null {
  const { state, partition } = dispatcher;
  // The end of the log counts, because a sender may have its acknowledgement before the commit.
  if (state.isUnfinished(offset)) return offset < partition.replica.log.endOffset ? { offset } : null;
  const letter = state.dead.get(offset);
  if (letter !== undefined)
    return { offset, outcome: "dead", timeMs: letter.timeMs, error: letter.error, deadReason: letter.reason };
  const job = keptJob(dispatcher, offset);
  if (job === undefined) return { offset, outcome: "forgotten", timeMs: 0 };
  return { offset, outcome: job.outcome, timeMs: job.timeMs, error: job.error, result: job.result };
}
