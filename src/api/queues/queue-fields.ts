/** Checks of the fields that several requests about queue groups have. */

import type { CallContext } from "../../base/call-context.ts";
import { limits, queueLimits } from "../../base/limits.ts";
import { type EncodedResults, resultLimits } from "../../base/queues/job-results.ts";
import type { LeasedOffsets, Settlement } from "../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import { catchUpWithTopic } from "../../server/routing/newest-topic.ts";
import { findQueue } from "../../server/routing/queues/queue-groups.ts";
import type { JobResultMessage } from "../../wire/generated/messages.ts";
import { OUTCOMES } from "../../wire/messages/queue-messages.ts";
import type { Edge } from "../edge.ts";
import { integer, integerOr, queueGroupName, refuseField, topicName } from "../validate.ts";
import { singleResult } from "./result-fields.ts";

export interface QueueName {
  readonly topic: string;
  readonly group: string;
}

export const queueNamed = (
  edge: Edge,
  { topic, group }: QueueName,
  context: CallContext,
  create?: "earliest",
): Promise<QueueGroupInfo> =>
  findQueue(edge, topicName(topic, "topic"), queueGroupName(group, "group"), context, create);

/**
 * Like `queueNamed`, for requests about jobs, which must reach the present group of that name and all of its
 * partitions.
 */
export async function newestQueueNamed(edge: Edge, name: QueueName, context: CallContext): Promise<QueueGroupInfo> {
  queueGroupName(name.group, "group");
  await catchUpWithTopic(edge, topicName(name.topic, "topic"), context);
  return await queueNamed(edge, name, context);
}

export const queueIdField = (value: number, field: string): number => integer(value, field, 1, Number.MAX_SAFE_INTEGER);

export const leaseMsField = (value: number, field: string, otherwise: number): number =>
  integerOr(value, field, queueLimits.leaseMsMin, queueLimits.leaseMsMax, otherwise);

export const concurrencyField = (value: number | undefined, field: string): number | undefined =>
  value === undefined ? undefined : integer(value, field, 0, 2 ** 31 - 1);

export function descriptionField(value: string, field: string): string {
  if (value.length > limits.topicNameLength)
    refuseField(field, `has ${value.length} characters`, `the limit is ${limits.topicNameLength}`);
  return value;
}

/** @param field the path of the message */
export function resultFields(
  result: Omit<JobResultMessage, "token" | "result" | "stack"> & Partial<JobResultMessage>,
  field: string,
): Omit<Settlement, keyof LeasedOffsets | "results"> & { readonly results?: EncodedResults } {
  const { error, progress } = result;
  const outcome =
    OUTCOMES[result.outcome] ??
    refuseField(`${field}.outcome`, `is ${result.outcome}`, `use a value from 0 to ${OUTCOMES.length - 1}`);
  if (progress !== undefined && !(progress >= 0 && progress <= 1))
    refuseField(`${field}.progress`, `is ${progress}`, "it must be from 0 to 1");
  const delayMs = integer(result.delayMs, `${field}.delay_ms`, 0, queueLimits.delayMs);
  const reported =
    outcome === "done"
      ? singleResult(result.result)
      : result.stack && { stack: shortened(result.stack, resultLimits.stackLength) };
  const pause = result.pauseTenantMs
    ? { pauseTenantMs: integer(result.pauseTenantMs, `${field}.pause_tenant_ms`, 0, queueLimits.delayMs) }
    : undefined;
  return { outcome, error: shortened(error), delayMs, progress, ...reported, ...pause };
}

/**
 * Copies the beginning, because a slice keeps the whole text in memory, and thousands of results may wait for a leader.
 */
export const shortened = (text: string, lengthMax: number = queueLimits.errorLength): string =>
  text.length <= lengthMax ? text : Buffer.from(text.slice(0, lengthMax)).toString();
