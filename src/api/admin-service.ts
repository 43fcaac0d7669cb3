import { placeOf } from "../base/algorithms/sorted-names.ts";
import { type CallContext, maySee } from "../base/call-context.ts";
import type { ReplicaSetId } from "../base/ids.ts";
import { limits } from "../base/limits.ts";
import { isInternalTopic } from "../base/topics/coordinator-topic.ts";
import type { Quorums } from "../core/cluster/completeness.ts";
import type { TopicInfo } from "../core/cluster/view.ts";
import { raiseClusterFeatureLevel } from "../server/routing/feature-level.ts";
import { confirmTopic } from "../server/routing/newest-topic.ts";
import * as routing from "../server/routing/topics.ts";
import type {
  CreateTopicRequest,
  CreateTopicResponse,
  DeleteTopicRequest,
  GetTopicRequest,
  GetTopicResponse,
  ListTopicsRequest,
  ListTopicsResponse,
  RaiseFeatureLevelResponse,
  TopicMessage,
  TransferLeaderRequest,
  TrimRecordsRequest,
  TrimRecordsResponse,
  UpdateTopicRequest,
  UpdateTopicResponse,
} from "../wire/generated/messages.ts";
import type { Empty, Init } from "../wire/messages/messages.ts";
import { adminService } from "../wire/services.ts";
import { parseCreateTopic, parseUpdateTopic } from "./admin-requests.ts";
import { otherQuorums, partitionStates } from "./describe-cluster.ts";
import type { Edge } from "./edge.ts";
import { listedAtOnce } from "./metadata-pages.ts";
import { decodePageToken, tokenAfterPage } from "./page-token.ts";
import { topicMessage } from "./topic-messages.ts";
import { integerOr, nodeIdField, offsetField, partitionNumber, refuseField, topicName } from "./validate.ts";
import { atWidestView } from "./widest-view.ts";

const PAGE_SIZE_DEFAULT = 100;

export async function createTopic(
  edge: Edge,
  request: CreateTopicRequest,
  context: CallContext,
): Promise<Init<CreateTopicResponse>> {
  return { topic: topicMessage(await routing.createTopic(edge, parseCreateTopic(request), context)) };
}

function described({ view, statistics }: Edge, topic: TopicInfo): Init<TopicMessage> {
  const owner = view.queuesOfTopic(topic.name).find(({ ownsTopic }) => ownsTopic);
  return {
    ...topicMessage(routing.describeTopic(view, topic)),
    ...(owner && { amqpQueue: { vhost: owner.vhost, name: owner.name } }),
    // By name, because a list passes the topic without its `kafkaConfigs`.
    display: statistics.names.of(topic.name),
  };
}

/** Only operators ask for the states of replicas. Other requests are frequent, and get this broker's view. */
export const getTopic: typeof getTopicHere = (edge, request, context) =>
  (request.replicaStates ? atWidestView(adminService.GetTopic, getTopicHere) : getTopicHere)(edge, request, context);

async function getTopicHere(
  edge: Edge,
  request: GetTopicRequest,
  context: CallContext,
): Promise<Init<GetTopicResponse>> {
  const name = topicName(request.name, "name");
  // A partition can have records before this broker knows it.
  if (request.confirmed) await confirmTopic(edge, name, context);
  await edge.topicLookup.catchUp([name], context);
  const topic = await routing.findTopic(edge, name, context);
  const message = described(edge, topic);
  if (!request.replicaStates) return { topic: message };
  return {
    topic: { ...message, partitionStates: partitionStates(edge.view, topic, await edge.completeness.ofTopic(topic)) },
  };
}

export async function listTopics(
  edge: Edge,
  request: ListTopicsRequest,
  context: CallContext,
): Promise<Init<ListTopicsResponse>> {
  const pageSize = integerOr(request.pageSize, "page_size", 1, limits.pageSize, PAGE_SIZE_DEFAULT);
  const prefix = request.namePrefix;
  if (prefix.length > limits.topicNameLength)
    refuseField("name_prefix", `is ${prefix.length} characters long`, `the limit is ${limits.topicNameLength}`);
  const after = decodePageToken(request.pageToken, prefix)?.after;
  routing.checkReady(edge.view);
  // One topic beyond the page shows that a further page exists.
  const found: TopicInfo[] = [];
  const all = edge.view.topics();
  for (let at = placeOf(all, after !== undefined && after > prefix ? after : prefix); found.length <= pageSize; at++) {
    const topic = all[at];
    if (topic === undefined || !topic.name.startsWith(prefix)) break;
    if (topic.name !== after && maySee(context, "topic", topic.name)) found.push(topic);
  }
  const selected = found.slice(0, pageSize);
  const page = selected.slice(0, listedAtOnce(selected, request.quorumsInEffect));
  // A topic in its first version uses the quorums with which it was created.
  const changed = request.quorumsInEffect ? page.filter(({ version }) => version > 1) : [];
  const quorums = await edge.completeness.quorumsOf(changed);
  return {
    topics: page.map((topic) => listed(edge, topic, quorums)),
    nextPageToken: tokenAfterPage(page, found, prefix, ({ name }) => name),
  };
}

function listed(edge: Edge, topic: TopicInfo, quorums: ReadonlyMap<ReplicaSetId, Quorums>): Init<TopicMessage> {
  // With the configurations of Kafka clients, a page could exceed the size of a message.
  const message = described(edge, { ...topic, settings: { ...topic.settings, kafkaConfigs: {} } });
  if (quorums.size === 0) return message;
  const states = topic.assignments.map(({ partition, replicaSetId }) => ({
    ...message.partitionStates?.[partition],
    quorumsInEffect: otherQuorums(topic, quorums.get(replicaSetId)),
  }));
  return { ...message, partitionStates: states };
}

export async function updateTopic(
  edge: Edge,
  request: UpdateTopicRequest,
  context: CallContext,
): Promise<Init<UpdateTopicResponse>> {
  const { name, change } = parseUpdateTopic(request);
  return { topic: topicMessage(await routing.updateTopic(edge, name, change, context)) };
}

export async function deleteTopic(edge: Edge, request: DeleteTopicRequest, context: CallContext): Promise<Empty> {
  await routing.deleteTopic(edge, topicName(request.name, "name"), context);
  return {};
}

export async function transferLeader(edge: Edge, request: TransferLeaderRequest, context: CallContext): Promise<Empty> {
  // Brokers also balance the leaders of the internal topic.
  const topic = context.forwarded && isInternalTopic(request.topic) ? request.topic : topicName(request.topic, "topic");
  const at = { topic, partition: partitionNumber(request.partition, "partition") };
  await routing.transferLeader(edge, at, nodeIdField(request.nodeId, "node_id"), context);
  return {};
}

export async function trimRecords(
  edge: Edge,
  request: TrimRecordsRequest,
  context: CallContext,
): Promise<Init<TrimRecordsResponse>> {
  const at = { topic: topicName(request.topic, "topic"), partition: partitionNumber(request.partition, "partition") };
  return { logStartOffset: await routing.trim(edge, at, offsetField(request.beforeOffset, "before_offset"), context) };
}

export async function raiseFeatureLevel(
  edge: Edge,
  _request: Empty,
  context: CallContext,
): Promise<RaiseFeatureLevelResponse> {
  return { featureLevel: await raiseClusterFeatureLevel(edge, context) };
}
