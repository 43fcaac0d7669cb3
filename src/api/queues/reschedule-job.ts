import type { CallContext } from "../../base/call-context.js";
import { features } from "../../base/feature-level.js";
import { queueLimits } from "../../base/limits.js";
import { CLOCK_TOLERANCE_MS, checkJobOptions, NO_JOB_OPTIONS, PROTOCOL_NAMES } from "../../base/queues/job-options.js";
import { requireFeature } from "../../base/refusals.js";
import { allAnswered, askPartitions } from "../../server/routing/queues/ask-partitions.js";
import { forJobId } from "../../server/routing/queues/results/find-jobs.js";
import type { RescheduleJobRequest, RescheduleJobResponse } from "../../wire/generated/messages.js";
import type { Init } from "../../wire/messages/messages.js";
import type { Edge } from "../edge.js";
import { refuseField } from "../validate.js";
import { placeField } from "./job-admin.js";
import { newestQueueNamed } from "./queue-fields.js";

export async function rescheduleJob(
  edge: Edge,
  request: RescheduleJobRequest,
  context: CallContext,
): Promise<Init<RescheduleJobResponse>> {
  const jobId = request.job === "jobId" ? request.jobId.slice(0, queueLimits.nameBytes + 1) : "";
  const place = request.job === "place" ? placeField(request.place, "place") : undefined;
  if (place === undefined && jobId === "") refuseField("job", "is missing", "set job_id or place");
  const time = { delayMs: request.delayMs, deliverAtMs: request.deliverAtMs };
  checkJobOptions({ ...NO_JOB_OPTIONS, ...time }, edge.time.now().latestMs + CLOCK_TOLERANCE_MS, PROTOCOL_NAMES);
  const group = await newestQueueNamed(edge, request, context);
  requireFeature(edge.view, features.jobFeatures, "rescheduled jobs need");
  if (group.amqp !== undefined)
    refuseField("group", "serves an AMQP queue, whose messages keep their order", "publish the message again");
  const asked =
    place === undefined
      ? await forJobId(edge, group, { kind: "reschedule", jobId, ...time }, context)
      : [{ kind: "reschedule", topic: group.topic, group: group.id, ...place, ...time } as const];
  const outcomes = await askPartitions<"reschedule">(edge, asked, context);
  const rescheduled = outcomes.includes(true);
  // A partition without a leader matters only if the job may be there.
  if (!rescheduled) allAnswered(outcomes);
  return { rescheduled };
}
