/** The RPCs of `OperationsService` for `quire restore --attach`. */

import type { CallContext } from "../../base/call-context.ts";
import { checkTopicName } from "../../base/names.ts";
import { describeBounds, isWithin } from "../../base/topics/number-bounds.ts";
import { topicBounds } from "../../base/topics/topic-settings.ts";
import { awaitAttached, checkReady } from "../../server/routing/topics.ts";
import type * as messages from "../../wire/generated/messages.ts";
import type { Empty, Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { integerOr, refuseField } from "../validate.ts";

/** An id becomes part of a key in the store. */
function idField(topicId: string, field: string): string {
  if (!/^[\w-]{1,64}$/.test(topicId)) refuseField(field, "is no id of a topic", "use a topic_id from DescribeStore");
  return topicId;
}

function retentionField(request: messages.AttachTopicRequest, name: "retentionMs" | "retentionBytes", field: string) {
  const value = request[name];
  if (value === undefined) return {};
  if (!isWithin(value, topicBounds[name]))
    refuseField(field, `is ${value}`, `use ${describeBounds(topicBounds[name])}`);
  if (request.readOnly)
    refuseField(field, "does not apply to a read-only topic", "leave it out, or take the store over");
  return { [name]: value };
}

export async function describeStore(
  edge: Edge,
  request: messages.DescribeStoreRequest,
  context: CallContext,
): Promise<Init<messages.DescribeStoreResponse>> {
  const afterTopicId = request.afterTopicId && idField(request.afterTopicId, "after_topic_id");
  checkReady(edge.view);
  return await edge.controllerCalls.describeStore({ afterTopicId }, context);
}

export async function takeOverStore(
  edge: Edge,
  _request: Empty,
  context: CallContext,
): Promise<messages.TakeOverStoreResponse> {
  checkReady(edge.view);
  return { waitMs: await edge.controllerCalls.takeOverStore({}, context) };
}

export async function attachTopic(
  edge: Edge,
  request: messages.AttachTopicRequest,
  context: CallContext,
): Promise<Init<messages.AttachTopicResponse>> {
  const { name, readOnly, validateOnly } = request;
  const topicId = idField(request.topicId, "topic_id");
  const replicasMax = integerOr(request.replicasMax, "replicas_max", 1, 2 ** 31 - 1, 0);
  const retention = {
    ...retentionField(request, "retentionMs", "retention_ms"),
    ...retentionField(request, "retentionBytes", "retention_bytes"),
  };
  if (name !== "") checkTopicName(name);
  checkReady(edge.view);
  const result = await edge.controllerCalls.attachTopic(
    { topicId, name, replicasMax, retention, readOnly, validateOnly },
    context,
  );
  if (!validateOnly && !result.wasPresent) await awaitAttached(edge, result.name, readOnly, context);
  return result;
}
