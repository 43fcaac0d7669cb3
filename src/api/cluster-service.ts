import { type CallContext, maySee } from "../base/call-context.ts";
import { notConnected } from "../base/refusals.ts";
import { runSliced } from "../base/scheduler/sliced.ts";
import type { ServerStream } from "../server/listener/grpc/server-stream.ts";
import { checkReady } from "../server/routing/topics.ts";
import type {
  DescribeClusterRequest,
  DescribeClusterResponse,
  GetMetadataRequest,
  GetMetadataResponse,
  WatchMetadataRequest,
  WatchMetadataResponse,
} from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import { clusterService } from "../wire/services.ts";
import { describeCluster } from "./describe-cluster.ts";
import type { Edge } from "./edge.ts";
import type { MetadataFeed } from "./metadata-feed.ts";
import { metadata } from "./metadata-messages.ts";
import { allTopics, type Selection, type TopicPage, topicPage } from "./metadata-pages.ts";
import { MetadataWatch } from "./metadata-watch.ts";
import { decodePageToken, encodePageToken } from "./page-token.ts";
import { responseBytesMax } from "./response-size.ts";
import { visibleTopics } from "./security/visible-topics.ts";
import { count, integerOr, nodeIdField, refuseField, topicName } from "./validate.ts";

const TOPIC_NAMES_MAX = 10_000;

/**
 * Returns a page of the selected topics. A client that does not ask for pages gets all of these topics, or
 * INVALID_FIELD if they do not fit into one response.
 */
export async function getMetadata(
  edge: Edge,
  request: GetMetadataRequest,
  context: CallContext,
): Promise<Init<GetMetadataResponse>> {
  const selection = request.topics.length === 0 ? allTopics : parseNames(request.topics);
  const after = decodePageToken(request.pageToken, "")?.after ?? "";
  const isPaged = request.pageSize !== 0 || after !== "";
  const pageSize = integerOr(request.pageSize, "page_size", 1, TOPIC_NAMES_MAX, TOPIC_NAMES_MAX);
  checkReady(edge.view);
  const select = (): TopicPage =>
    topicPage(
      visibleTopics(edge.view, context),
      selection,
      after,
      isPaged ? { topicsMax: pageSize } : { bytesMax: responseBytesMax },
    );
  let page = select();
  // Asks the controller, because a client may name topics that were just created or enlarged. This broker's cluster
  // view may not show them yet.
  if (
    selection !== allTopics &&
    (await edge.topicLookup.catchUp([...page.topics.map(({ name }) => name), ...page.missing], context))
  )
    page = select();
  if (page.next !== undefined && !isPaged) {
    const total = selection?.length ?? visibleTopics(edge.view, context).topics().length;
    refuseField(
      "topics",
      `selects ${total} topics, which do not fit into one response`,
      "request fewer topics, or set page_size",
    );
  }
  return {
    metadata: metadata(edge.view, page, edge.limits),
    nextPageToken: page.next === undefined ? "" : encodePageToken({ after: page.next, prefix: "" }),
  };
}

export async function getClusterDescription(
  edge: Edge,
  request: DescribeClusterRequest,
  context: CallContext,
): Promise<Init<DescribeClusterResponse>> {
  checkReady(edge.view);
  if (request.nodeId !== 0 && request.nodeId !== edge.view.self) return await viewOfOther(edge, request, context);
  const completeness = request.skipReplicas ? undefined : await edge.completeness.ofCluster();
  const description = await runSliced(edge.scheduler.of(context), describeCluster(edge.view, completeness));
  const incomplete = description.incomplete
    ?.filter(({ topic }) => !topic || maySee(context, "topic", topic))
    .map((replica) => ({ ...replica, display: edge.statistics.names.of(replica.topic ?? "") }));
  return { ...description, incomplete, oneWayNodeIds: edge.oneWayPeers?.() ?? [] };
}

/** Asks another broker for a client that cannot reach it. @throws QuireError BROKER_UNREACHABLE, INVALID_FIELD */
async function viewOfOther(
  { view, brokerCalls }: Edge,
  request: DescribeClusterRequest,
  context: CallContext,
): Promise<DescribeClusterResponse> {
  const nodeId = nodeIdField(request.nodeId, "node_id");
  const other = view.isAlive(nodeId) ? view.broker(nodeId) : undefined;
  if (other === undefined || brokerCalls === undefined || context.forwarded) throw notConnected(nodeId);
  return await brokerCalls.call(other, context, clusterService.DescribeCluster, request);
}

export function watchMetadata(
  edge: Edge,
  feed: MetadataFeed,
  { topics, namedOnly }: WatchMetadataRequest,
  stream: ServerStream<Init<WatchMetadataResponse>>,
): void {
  checkReady(edge.view);
  new MetadataWatch(edge, feed, topics.length === 0 && !namedOnly ? allTopics : parseNames(topics), stream);
}

/** Returns the names sorted and without duplicates. @throws QuireError INVALID_FIELD, INVALID_NAME */
function parseNames(names: readonly string[]): Selection {
  count(names, "topics", 0, TOPIC_NAMES_MAX);
  for (const [i, name] of names.entries()) topicName(name, `topics[${i}]`);
  return [...new Set(names)].sort();
}
