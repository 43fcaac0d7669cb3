/**
 * Looks jobs up at the leaders of their partitions. The key of a job decides its partition, so an id is looked up in
 * all of them.
 */
import { type CallContext, ownCall } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { resultLimits } from "../../../../base/queues/job-results.ts";
import { ancestorsOf, descendantsOf, type GrownTopic } from "../../../../base/topics/growth.ts";
import type { FoundJob, JobDetails, JobName } from "../../../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import type { Routing } from "../../routing.ts";
import { allAnswered, askPartitions } from "../ask-partitions.ts";
import { forPartitions } from "../queue-groups.ts";

/** `offset` needs `partition`. */
export interface JobReference extends JobName {
  readonly partition?: number | undefined;
}

export interface PlacedJob extends FoundJob {
  readonly partition: number;
}

/** Null for an unknown job, and the error of a partition that may have it. */
export type Finding = PlacedJob | null | QuireError;

/** If an id was sent with several keys, an unfinished job counts, or else the one that has ended last. */
const rankOf = (finding: Finding): number =>
  finding === null ? -2 : finding instanceof QuireError ? -1 : (finding.timeMs ?? Number.POSITIVE_INFINITY);

export async function findJobs(
  routing: Routing,
  group: QueueGroupInfo,
  jobs: readonly JobReference[],
  context: CallContext,
): Promise<Finding[]> {
  const known = routing.view.topic(group.topic);
  const topic = known?.growths && known;
  const findings = (await candidatesOf(routing, group, jobs, context)).map((all) => bestOf(topic, all));
  if (topic === undefined) return findings;
  /** Looks for each finding in the partitions that `relativesOf` names. Returns whether it has found any. */
  const follow = async (relativesOf: (job: PlacedJob, at: number) => JobReference[]): Promise<boolean> => {
    const names = findings.map((job, at) => (job === null || job instanceof QuireError ? [] : relativesOf(job, at)));
    const answers = await candidatesOf(routing, group, names.flat(), context);
    let next = 0;
    let hasFound = false;
    for (const [at, { length }] of names.entries()) {
      const finding = bestOf(
        topic,
        answers
          .slice(next, next + length)
          .flat()
          .filter(isNoDuplicate),
      );
      next += length;
      findings[at] = finding ?? findings[at] ?? null;
      hasFound ||= finding !== null;
    }
    return hasFound;
  };
  await follow((job) => originalsOf(topic, job));
  // A successor is committed before its predecessor is cancelled, so only a later look is sure to find it.
  while (await follow((job, at) => successorsOf(topic, job, jobs[at]?.jobId)));
  return findings;
}

const isNoDuplicate = ({ found }: Candidate): boolean => found instanceof QuireError || found.outcome !== "duplicate";

const originalsOf = (topic: GrownTopic, { partition: own, duplicateId: jobId }: PlacedJob): JobReference[] =>
  jobId === undefined
    ? []
    : ancestorsOf(topic, own).map(({ partition, fence }) => ({ partition, jobId, before: fence ?? undefined }));

const successorsOf = (topic: GrownTopic, job: PlacedJob, jobId: string | undefined): JobReference[] =>
  jobId === undefined || (job.outcome !== "cancelled" && job.outcome !== "forgotten")
    ? []
    : descendantsOf(topic, job.partition)
        .filter(({ fence }) => job.offset < (fence ?? Number.POSITIVE_INFINITY))
        .map(({ partition }) => ({ partition, jobId }));

/** Chooses among the answers of the partitions. `topic` is undefined if it never grew. */
function bestOf(topic: GrownTopic | undefined, all: readonly Candidate[]): Finding {
  let best: Finding = null;
  for (const candidate of all) {
    const { partition, found } = candidate;
    if (topic !== undefined && newerThan(topic, candidate, all) !== undefined) continue;
    const finding = found instanceof QuireError ? found : { ...found, partition };
    if (rankOf(finding) > rankOf(best)) best = finding;
  }
  return best;
}

/**
 * Returns the requests that change the job of an id: one for each partition, except those whose job with that id has a
 * successor in a descendant.
 *
 * @throws QuireError NOT_READY if that depends on an open transaction
 */
export async function forJobId<
  const Request extends { readonly kind: "cancel" | "reschedule"; readonly jobId: string },
>(
  routing: Routing,
  group: QueueGroupInfo,
  request: Request,
  context: CallContext,
): Promise<(Request & TopicPartition & { readonly group: number })[]> {
  const { jobId } = request;
  const requests = forPartitions(routing, group, request);
  const topic = routing.view.topic(group.topic);
  if (topic?.growths === undefined) return requests;
  // The caller may change jobs without the permission to read them.
  const [all = []] = await candidatesOf(routing, group, [{ jobId }], ownCall(context.remainingMs, context.signal));
  const older = new Set<number>();
  for (const candidate of all) {
    const { found } = newerThan(topic, candidate, all) ?? {};
    if (found === undefined) continue;
    if (!(found instanceof QuireError) && found.isUncommitted && isLive(candidate.found))
      throw new QuireError("NOT_READY", "an open transaction has the job id; try again when that has ended", {
        retryAfterMs: 20,
      });
    older.add(candidate.partition);
  }
  return requests.filter(({ partition }) => !older.has(partition));
}

async function candidatesOf(
  routing: Routing,
  group: QueueGroupInfo,
  jobs: readonly JobReference[],
  context: CallContext,
): Promise<Candidate[][]> {
  if (jobs.length === 0) return [];
  const byPartition = new Map<number | undefined, number[]>();
  for (const [at, { partition }] of jobs.entries()) byPartition.getOrInsert(partition, []).push(at);
  const positionsIn = (partition: number): number[] => [
    ...(byPartition.get(partition) ?? []),
    ...(byPartition.get(undefined) ?? []),
  ];
  const asked = forPartitions(routing, group, { kind: "find" }).filter(
    ({ partition }) => byPartition.has(partition) || byPartition.has(undefined),
  );
  const bytesMax = resultLimits.messageBytes / Math.max(2, asked.length);
  const requests = asked.map((request) => ({
    ...request,
    bytesMax,
    jobs: positionsIn(request.partition).map((at) => jobs[at] as JobName),
  }));
  const answers = await askPartitions<"find">(routing, requests, context);
  const candidates: Candidate[][] = jobs.map(() => []);
  for (const [number, { partition }] of asked.entries()) {
    const answer = answers[number];
    for (const [item, at] of positionsIn(partition).entries()) {
      const found = answer instanceof QuireError ? answer : answer?.[item];
      if (found != null) candidates[at]?.push({ partition, found });
    }
  }
  return candidates;
}

/** Returns null for a job that is unknown or not kept. */
export async function inspectJob(
  routing: Routing,
  group: QueueGroupInfo,
  job: JobReference,
  context: CallContext,
): Promise<JobDetails | null> {
  const [found] = allAnswered(await findJobs(routing, group, [job], context));
  if (found == null) return null;
  const offset = job.offset === undefined ? undefined : found.offset;
  const request = {
    kind: "inspect",
    topic: group.topic,
    group: group.id,
    partition: found.partition,
    offset,
    jobId: job.jobId,
  } as const;
  return allAnswered(await askPartitions(routing, [request], context))[0] ?? null;
}

/** The answer of a partition that has the job, or may have it. */
interface Candidate {
  readonly partition: number;
  readonly found: FoundJob | QuireError;
}

/** After a growth, the jobs of one id can be in several partitions. Those before a fence are the older ones. */
const isLive = (found: FoundJob | QuireError): boolean =>
  !(found instanceof QuireError) && found.outcome === undefined && found.isPast !== true;

/**
 * Returns the candidate for which an id stands instead of `older`, if there is one. As within a partition, that is the
 * newest unfinished job that is not replaced, or else the newest job.
 */
function newerThan(topic: GrownTopic, older: Candidate, all: readonly Candidate[]): Candidate | undefined {
  const job = older.found;
  if (job instanceof QuireError) return undefined;
  return all.find(({ partition, found }) => {
    const fence = ancestorsOf(topic, partition).find((ancestor) => ancestor.partition === older.partition)?.fence;
    if (job.offset >= (fence ?? 0) || (isLive(job) && !isLive(found))) return false;
    return found instanceof QuireError || (found.outcome !== "duplicate" && found.outcome !== "forgotten");
  });
}
