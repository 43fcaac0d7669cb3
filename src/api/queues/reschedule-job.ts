import type { CallContext } from "../../base/call-context.ts";
import { queueLimits } from "../../base/limits.ts";
import { CLOCK_TOLERANCE_MS, checkJobOptions, NO_JOB_OPTIONS, PROTOCOL_NAMES } from "../../base/queues/job-options.ts";
import { allAnswered, askPartitions } from "../../server/routing/queues/ask-partitions.ts";
import { forJobId } from "../../server/routing/queues/results/find-jobs.ts";
import type { RescheduleJobRequest, RescheduleJobResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { refuseField } from "../validate.ts";
import { placeField } from "./job-admin.ts";
import { newestQueueNamed } from "./queue-fields.ts";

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
