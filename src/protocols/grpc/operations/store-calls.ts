/** The RPCs of `OperationsService` for `quire restore --attach`. */
import type { CallContext } from "../../../base/call-context.js";
import { checkTopicName } from "../../../base/names.js";
import { askController } from "../../../routing/operations/ask-controller.js";
import { checkTiersEnabled } from "../../../routing/operations/store-of.js";
import { awaitAttached } from "../../../routing/topics.js";
import type { Empty, Init } from "../../../wire/messages/messages.js";
import type * as messages from "../../../wire/messages/operations-messages.js";
import type { Edge } from "../edge.js";
import { integerOr, refuseField } from "../validate.js";

/** An id becomes part of a key in the store. */
function idField(topicId: string, field: string): string {
  if (!/^[\w-]{1,64}$/.test(topicId)) refuseField(field, "is no id of a topic", "use a topic_id from DescribeStore");
  return topicId;
}

export async function describeStore(edge: Edge, request: messages.DescribeStoreRequest, context: CallContext): Promise<Init<messages.DescribeStoreResponse>> {
  const afterTopicId = request.afterTopicId && idField(request.afterTopicId, "after_topic_id");
  checkTiersEnabled(edge.view);
  return await askController(edge, { kind: "describe-store", afterTopicId }, context);
}

export async function takeOverStore(edge: Edge, _request: Empty, context: CallContext): Promise<messages.TakeOverStoreResponse> {
  checkTiersEnabled(edge.view);
  return { waitMs: await askController(edge, { kind: "take-over-store" }, context) };
}

export async function attachTopic(edge: Edge, request: messages.AttachTopicRequest, context: CallContext): Promise<Init<messages.AttachTopicResponse>> {
  const { name, readOnly, validateOnly } = request;
  const [topicId, replicasMax] = [idField(request.topicId, "topic_id"), integerOr(request.replicasMax, "replicas_max", 1, 2 ** 31 - 1, 0)];
  if (name !== "") checkTopicName(name);
  checkTiersEnabled(edge.view);
  const result = await askController(edge, { kind: "attach-topic", topicId, name, replicasMax, readOnly, validateOnly }, context);
  if (!validateOnly && !result.wasPresent) await awaitAttached(edge, result.name, readOnly, context);
  return result;
}
