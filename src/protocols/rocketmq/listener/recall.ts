/**
 * A delayed message has a job id, which its partition keeps until the delivery time. A recall appends a record that
 * cancels the job with this id. The id has a prefix and the delivery time, so an invented handle reaches only messages
 * that still wait. A handle has no topic id, so it also works in a copy. It begins with the partition, or with `held`
 * for a message that waits in the companion of its topic.
 */
import { crc32 } from "../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../base/errors.ts";
import { queueLimits } from "../../../base/limits.ts";
import { IdMode, type JobOptions, NO_JOB_OPTIONS } from "../../../base/queues/job-options.ts";
import { shown } from "../../../base/shown.ts";
import { compactionOf } from "../../../base/topics/cleanup.ts";
import { write } from "../../../server/routing/streams/write.ts";
import { recallHeld } from "../service/delays/hold.ts";
import type { UnaryHandler } from "./edge.ts";
import { RocketmqHeader } from "./headers.ts";
import { topicOf } from "./names.ts";
import { Code, Refusal } from "./status.ts";

const HANDLE = /^(\d{1,5}|held):(rocketmq:([1-9]\d{0,14}):[0-9a-f]{1,8}:(.+))$/s;
/** Covers the retries of a send, and differences between the clocks of brokers. */
const MARGIN_MS = 30_000;

/**
 * The id also deduplicates the retries of a producer, which has a handle only for its last attempt. Clients in
 * containers can generate equal message ids, so the body counts too.
 */
export const recallableJob = (
  messageId: string,
  deliverAtMs: number,
  body: Buffer,
  nowMs: number,
): Partial<JobOptions> => ({
  deliverAtMs,
  jobId: `rocketmq:${deliverAtMs}:${crc32(body).toString(16)}:${messageId}`,
  deduplicateMs: Math.min(Math.max(0, Math.ceil(deliverAtMs - nowMs)) + MARGIN_MS, queueLimits.delayMs),
});

export const recallHandleOf = (partition: number | "held", job: JobOptions | null | undefined): string =>
  job?.jobId ? `${partition}:${job.jobId}` : "";

/** The leader checks the time, because the record may wait for an election. */
export const recallRecordOf = ({ jobId, messageId, dueMs }: { jobId: string; messageId: string; dueMs: number }) => ({
  headers: [{ key: RocketmqHeader.recalls, value: Buffer.from(messageId) }],
  job: { ...NO_JOB_OPTIONS, jobId, idMode: IdMode.recall, expiresAtMs: dueMs },
});

export const recallMessage: UnaryHandler<"RecallMessage"> = async (
  { routing },
  { topic: resource, recallHandle },
  call,
) => {
  const topic = topicOf(resource);
  const [, partition, jobId, deliverAtMs, messageId] = HANDLE.exec(recallHandle) ?? [];
  if (jobId === undefined || messageId === undefined) {
    throw new Refusal(
      Code.BAD_REQUEST,
      `${shown(recallHandle)} is no recall handle; use the one in the receipt of a delayed message`,
    );
  }
  const recall = recallRecordOf({ jobId, messageId, dueMs: Number(deliverAtMs) });
  if (partition === "held") {
    await recallHeld(routing, topic, recall, call);
    return { messageId };
  }
  const settings = routing.view.topic(topic)?.settings;
  const record = { ...(settings && compactionOf(settings) && { key: Buffer.from(jobId) }), ...recall };
  const [part] = await write(routing, topic, [record], call, { partition: Number(partition) });
  if (part?.outcome instanceof QuireError) throw part.outcome;
  return { messageId };
};
