/**
 * Looks jobs up at the leaders of their partitions. The key of a job decides its partition, so an id is looked up in
 * all of them.
 */
import type { CallContext } from "../../../../base/call-context.js";
import { QuireError } from "../../../../base/errors.js";
import { resultLimits } from "../../../../base/queues/job-results.js";
import type { FoundJob, JobDetails, JobName } from "../../../../core/broker/queues/queues-port.js";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.js";
import type { Routing } from "../../routing.js";
import { allAnswered, askPartitions } from "../ask-partitions.js";
import { forPartitions } from "../queue-groups.js";

/** `partition` is set together with `offset`. */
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
  const byPartition = new Map<number | undefined, number[]>();
  for (const [at, { partition }] of jobs.entries())
    if (byPartition.get(partition)?.push(at) === undefined) byPartition.set(partition, [at]);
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
  const findings: Finding[] = jobs.map(() => null);
  for (const [number, { partition }] of asked.entries()) {
    const answer = answers[number];
    for (const [item, at] of positionsIn(partition).entries()) {
      const job = answer instanceof QuireError ? answer : (answer?.[item] ?? null);
      const finding = job === null || job instanceof QuireError ? job : { ...job, partition };
      if (rankOf(finding) > rankOf(findings[at] ?? null)) findings[at] = finding;
    }
  }
  return findings;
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
