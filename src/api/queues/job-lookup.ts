/** GetJob and AwaitJobs. */
import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { queueLimits } from "../../base/limits.ts";
import { resultLimits } from "../../base/queues/job-results.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import { awaitJobs as awaitAny } from "../../server/routing/queues/results/await-jobs.ts";
import { type Finding, inspectJob, type JobReference } from "../../server/routing/queues/results/find-jobs.ts";
import type * as messages from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { JOB_STATE_NAMES } from "../../wire/messages/queue-messages.ts";
import type { Edge } from "../edge.ts";
import { count, integer, refuseField, required } from "../validate.ts";
import { placeField } from "./job-admin.ts";
import { bytesOf, listedJobMessage } from "./job-lists.ts";
import { newestQueueNamed, type QueueName, queueNamed } from "./queue-fields.ts";

export async function getJob(
  edge: Edge,
  request: messages.GetJobRequest,
  context: CallContext,
): Promise<Init<messages.GetJobResponse>> {
  const reference = referenceField(required(request.job, "job"), "job");
  const group = await newestQueueNamed(edge, request, context);
  const details = await inspectJob(edge, group, reference, context);
  if (details === null) return {};
  const { job, state, stack, result } = details;
  // Only the record has the text of the id, and retention may have deleted it.
  const jobId = job.jobId || (reference.jobId ?? "");
  return {
    job: listedJobMessage({ ...job, jobId }),
    state: JOB_STATE_NAMES.indexOf(state),
    stack,
    result: bytesOf(result),
  };
}

export async function awaitJobs(
  edge: Edge,
  request: messages.AwaitJobsRequest,
  context: CallContext,
): Promise<Init<messages.AwaitJobsResponse>> {
  count(request.jobs, "jobs", 1, queueLimits.jobsAtOnce);
  const jobs = request.jobs.map((job, at) => referenceField(job, `jobs[${at}]`));
  const ids = jobs.filter(({ offset }) => offset === undefined).length;
  if (ids > resultLimits.idsAtOnce)
    refuseField(
      "jobs",
      `has ${ids} items without a place`,
      `the limit is ${resultLimits.idsAtOnce}: send several requests`,
    );
  const waitMs = integer(request.maxWaitMs, "max_wait_ms", 0, resultLimits.waitMs);
  const findings = await inKeepingQueue(edge, request, context, (group) =>
    awaitAny(edge, group, { jobs, waitMs }, context),
  );
  let bytes = 0;
  return {
    jobs: findings.map((finding) => {
      if (finding === null) return { outcome: "unknown" };
      if (finding instanceof QuireError) return {};
      const { partition, offset, outcome, result, error, deadReason } = finding;
      bytes += (result?.length ?? 0) + 3 * (error?.length ?? 0);
      return {
        place: { partition, offset },
        ...(bytes <= resultLimits.messageBytes && { outcome, result: bytesOf(result), error, deadReason }),
      };
    }),
  };
}

/**
 * Asks the controller only before a refusal, because the setting, the group or the partition of a job may be newer than
 * the metadata of this broker.
 */
async function inKeepingQueue(
  edge: Edge,
  name: QueueName,
  context: CallContext,
  find: (group: QueueGroupInfo) => Promise<Finding[]>,
): Promise<Finding[]> {
  const known = await queueNamed(edge, name, context);
  try {
    const findings = known.settings.keepFinishedMs ? await find(known) : undefined;
    if (findings?.includes(null) === false) return findings;
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.reason === "GROUP_NOT_FOUND")) throw thrown;
  }
  const newest = await newestQueueNamed(edge, name, context);
  if (newest.settings.keepFinishedMs) return await find(newest);
  const { topic, group } = name;
  const remedy = `set keepFinished, or run: quire queue update ${group} --topic ${topic} --keep-finished 1h`;
  throw new QuireError("RESULT_NOT_KEPT", `queue group ${group} keeps no results; ${remedy}`, {
    details: { topic, group },
  });
}

function referenceField({ jobId, place }: messages.JobReferenceMessage, field: string): JobReference {
  if (jobId === "" && place === null) refuseField(field, "is empty", "set job_id or place");
  const bytes = Buffer.byteLength(jobId);
  if (bytes > queueLimits.nameBytes)
    refuseField(`${field}.job_id`, `has ${bytes} bytes`, `the limit is ${queueLimits.nameBytes}`);
  return { jobId: jobId || undefined, ...(place && placeField(place, `${field}.place`)) };
}
