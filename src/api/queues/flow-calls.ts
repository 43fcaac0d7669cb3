/** The RPCs that read flows. */

import { checkPermissions } from "../../base/access/check-permissions.ts";
import type { CallContext } from "../../base/call-context.ts";
import { queueLimits } from "../../base/limits.ts";
import { flowLimits } from "../../base/queues/flow-link.ts";
import type { TopicPartition } from "../../core/cluster/view.ts";
import { onTopic } from "../../server/routing/needs.ts";
import { askFlows, listFlow } from "../../server/routing/queues/flows.ts";
import { checkReady } from "../../server/routing/topics.ts";
import type * as messages from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { count, integer, offsetField, partitionNumber, topicName } from "../validate.ts";

function partitionOf({ view }: Edge, { topic, partition }: TopicPartition): TopicPartition {
  const at = { topic: topicName(topic, "topic"), partition: partitionNumber(partition, "partition") };
  checkReady(view);
  return at;
}

export async function getFlow(
  edge: Edge,
  request: messages.GetFlowRequest,
  context: CallContext,
): Promise<Init<messages.GetFlowResponse>> {
  return { jobs: await listFlow(edge, partitionOf(edge, request), offsetField(request.offset, "offset"), context) };
}

export async function getChildren(
  edge: Edge,
  request: messages.GetChildrenRequest,
  context: CallContext,
): Promise<Init<messages.GetChildrenResponse>> {
  const at = partitionOf(edge, request);
  count(request.offsets, "offsets", 1, queueLimits.jobsAtOnce);
  const offsets = request.offsets.map((offset) => offsetField(offset, "offsets"));
  const pages = await askFlows(
    edge,
    { kind: "children", ...at, offsets, skip: integer(request.skip, "skip", 0, flowLimits.children) },
    context,
  );
  // The whole call is refused, because a parent must not run with a result silently missing.
  const sources = new Set(
    pages.flatMap(({ children }) => children.flatMap(({ topic, end }) => (end?.result || end?.error ? topic : []))),
  );
  if (context.permissions !== undefined)
    checkPermissions(
      context.permissions,
      [...sources].map((topic) => onTopic("read", topic)),
    );
  const parents = pages.map((page) => ({
    childCount: page.count,
    forgotten: page.isForgotten,
    children: page.children.map(({ topic, partition, onFailure, end }) => {
      const { offset = -1, jobId = "", state = "pending", error = "", result = "" } = end ?? {};
      return { topic, partition, onFailure, offset, jobId, state, error, result: Buffer.from(result, "base64") };
    }),
  }));
  return { parents };
}
