/** Answers the requests of `StatisticsService`. Every broker answers for the whole cluster. */

import { checkPermissions } from "../base/access/check-permissions.ts";
import { type CallContext, maySee } from "../base/call-context.ts";
import { QuireError } from "../base/errors.ts";
import { kafkaGroupLimits, limits } from "../base/limits.ts";
import { filterSliced, runSliced } from "../base/scheduler/sliced.ts";
import { type DisplayName, displayContains } from "../base/topics/display-name.ts";
import { checkReady, findTopic } from "../server/routing/topics.ts";
import { groupKeyOf, KAFKA_BEGUN_AFTER } from "../server/statistics/group-facts.ts";
import type { GroupProgress } from "../server/statistics/group-progress.ts";
import {
  brokerSubject,
  clusterSubject,
  groupSubject,
  queueSubject,
  type Subject,
  topicSubject,
} from "../server/statistics/history/subjects.ts";
import { shortenProblems } from "../server/statistics/problems/shorten-problems.ts";
import { visiblePart } from "../server/statistics/problems/visible-part.ts";
import type { QueueProgress } from "../server/statistics/queue-progress.ts";
import type { TopicState } from "../server/statistics/snapshot.ts";
import type { GroupOrder, QueueOrder, TopicOrder } from "../server/statistics/sorted-states.ts";
import type {
  GetClusterStatisticsRequest,
  GetClusterStatisticsResponse,
  GetHistoryRequest,
  GetHistoryResponse,
  GroupStatisticsMessage,
  ListGroupStatisticsRequest,
  ListGroupStatisticsResponse,
  ListPartitionStatisticsRequest,
  ListPartitionStatisticsResponse,
  ListQueueStatisticsRequest,
  ListQueueStatisticsResponse,
  ListTopicStatisticsRequest,
  ListTopicStatisticsResponse,
} from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { Edge } from "./edge.ts";
import { ListPage } from "./list-page.ts";
import { toSeeQueueHistory } from "./security/needs.ts";
import {
  brokerMessage,
  groupMessage,
  listedTopics,
  partitionMessage,
  problemMessage,
  queueMessage,
  topicMessage,
} from "./statistics-messages.ts";
import { groupName, integerOr, nodeIdField, queueGroupName, refuseField, required, topicName } from "./validate.ts";

/** The maximum sizes of the items of lists, without their texts. */
const TOPIC_BYTES = 160;
const PARTITION_BYTES = 140;
const GROUP_BYTES = 200;
const QUEUE_BYTES = 150;
const PROBLEMS_MAX = 100;
const DURATION_MS = { min: 60_000, max: 86_400_000, otherwise: 3_600_000 };

/** Filters a list that may have a row for every queue. The time counts for the caller. */
const select = <Item>(
  edge: Edge,
  { lane }: CallContext,
  items: readonly Item[],
  isKept: (item: Item) => boolean,
): Promise<Item[]> => runSliced(lane ?? edge.scheduler.background("statistics"), filterSliced(items, isKept));

const selects = (wanted: string, value: string | undefined): boolean => wanted === "" || wanted === value;

export async function getClusterStatistics(
  edge: Edge,
  { problemKind, problemTopic, problemGroup }: GetClusterStatisticsRequest,
  context: CallContext,
): Promise<Init<GetClusterStatisticsResponse>> {
  checkReady(edge.view);
  const { snapshot, problems: all } = await edge.statistics.cluster();
  const problems = await select(
    edge,
    context,
    all,
    ({ kind, topic, group }) =>
      selects(problemKind, kind) &&
      selects(problemTopic, topic) &&
      selects(problemGroup, group) &&
      (!topic || maySee(context, "topic", topic)) &&
      (!group || maySee(context, "group", group)),
  );
  const { listed, shortenedKinds } = shortenProblems(problems, PROBLEMS_MAX);
  let partitions = 0;
  let movingPartitions =
    (snapshot.coordinators?.moving ?? 0) +
    (snapshot.kafkaCoordinators?.moving ?? 0) +
    (snapshot.mqttCoordinators?.moving ?? 0);
  for (const { topic, moving } of snapshot.topics.values()) {
    partitions += topic.partitions;
    movingPartitions += moving;
  }
  return {
    measuredMs: snapshot.measuredMs,
    traffic: snapshot.traffic,
    brokers: snapshot.brokers.map((broker) => brokerMessage(broker, snapshot.connectivity)),
    problems: listed.map((problem) => problemMessage(visiblePart(problem, context), edge.statistics.names)),
    problemCount: problems.length,
    shortenedProblemKinds: shortenedKinds,
    topics: snapshot.topics.size,
    partitions,
    movingPartitions,
    groups: snapshot.groups.size,
    queues: snapshot.queues.length,
    answeredByNodeId: edge.view.self,
  };
}

export async function listTopicStatistics(
  edge: Edge,
  request: ListTopicStatisticsRequest,
  context: CallContext,
): Promise<Init<ListTopicStatisticsResponse>> {
  const order =
    topicOrders[request.order] ?? refuseOrder(request.order, "use 1 (name), 2 (traffic), 3 (size) or 4 (health)");
  const contains = textField(request.contains, "contains");
  const owner = request.ownerTopic === undefined ? undefined : topicName(request.ownerTopic, "owner_topic");
  const withoutDerived = request.withoutDerived === true;
  const { byDisplayName = false } = request;
  const page = new ListPage(
    request,
    `${orderKey(order, byDisplayName)}${withoutDerived ? "-" : ""}${owner ? `:${owner}` : ""} ${contains}`,
  );
  checkReady(edge.view);
  const { names } = edge.statistics;
  const { sorted } = await edge.statistics.cluster();
  const needsNames = withoutDerived || owner !== undefined || contains !== "";
  let derived = 0;
  const found = await select(edge, context, await sorted.topics(order, byDisplayName), ({ topic }) => {
    const display = needsNames ? names.ofTopic(topic) : undefined;
    if (owner !== undefined && display?.ownerTopic !== owner) return false;
    if (!topic.name.toLowerCase().includes(contains) && !displayContains(display, contains)) return false;
    if (!maySee(context, "topic", topic.name)) return false;
    const isLeftOut = withoutDerived && display?.isDerived === true;
    if (isLeftOut) derived += 1;
    return !isLeftOut;
  });
  const nameOf = ({ topic }: TopicState): string => topic.name;
  const bytesOf = ({ topic }: TopicState): number =>
    TOPIC_BYTES + topic.name.length + bytesOfDisplay(names.ofTopic(topic));
  const { items, nextPageToken } =
    order === "name" && !byDisplayName ? page.ofNames(found, nameOf, bytesOf) : page.ofItems(found, bytesOf);
  return {
    topics: items.map((state) => ({ ...topicMessage(state), display: names.ofTopic(state.topic) })),
    nextPageToken,
    total: found.length,
    ...(withoutDerived && { derived }),
  };
}

/** Its JSON is larger than its message. */
const bytesOfDisplay = (display: DisplayName | undefined): number =>
  display === undefined ? 0 : Buffer.byteLength(JSON.stringify(display));

export async function listPartitionStatistics(
  edge: Edge,
  request: ListPartitionStatisticsRequest,
  context: CallContext,
): Promise<Init<ListPartitionStatisticsResponse>> {
  const name = topicName(request.topic, "topic");
  const page = new ListPage(request, name);
  const { assignments } = await findTopic(edge, name, context);
  const { items, nextPageToken } = page.ofItems(assignments, ({ replicas }) => PARTITION_BYTES + 6 * replicas.length);
  const reports = await edge.statistics.partitions({
    topic: name,
    first: items[0]?.partition ?? 0,
    count: items.length,
  });
  return {
    partitions: items.map((info) => partitionMessage(edge.view, info, reports.get(info.partition))),
    nextPageToken,
  };
}

export async function listGroupStatistics(
  edge: Edge,
  request: ListGroupStatisticsRequest,
  context: CallContext,
): Promise<Init<ListGroupStatisticsResponse>> {
  const order =
    groupOrders[request.order] ?? refuseOrder(request.order, "use 1 (name), 2 (lag in time) or 3 (lag in records)");
  const contains = textField(request.contains, "contains");
  const topic = request.topic === "" ? undefined : topicName(request.topic, "topic");
  const page = new ListPage(request, `${order} ${topic ?? ""} ${contains}`);
  checkReady(edge.view);
  const { sorted } = await edge.statistics.cluster();
  const all = topic === undefined ? sorted.groups(order) : sorted.groupsOf(topic, order);
  const found = all
    .filter(({ group }) => request.withKafka || group.info.kafka === undefined)
    .filter(
      ({ group }) => group.info.name.toLowerCase().includes(contains) && maySee(context, "group", group.info.name),
    );
  const nameOf = ({ group }: GroupProgress): string => groupKeyOf(group.info);
  const bytesOf = (group: GroupProgress): number =>
    listedTopics(group).reduce((sum, listed) => sum + listed.length + 3, GROUP_BYTES + bytesOfTexts(group));
  const { items, nextPageToken } =
    order === "name" ? page.ofNames(found, nameOf, bytesOf) : page.ofItems(found, bytesOf);
  return {
    groups: items.map((group) => withVisibleTopics(groupMessage(edge, group), context)),
    nextPageToken,
    total: found.length,
  };
}

/** The names in a Kafka group can be long. */
function bytesOfTexts({ group: { info }, stalled }: GroupProgress): number {
  return (
    Buffer.byteLength(info.name) +
    (info.kafka !== undefined && stalled !== undefined ? 4 * kafkaGroupLimits.idBytes : 0)
  );
}

function withVisibleTopics(group: Init<GroupStatisticsMessage>, context: CallContext): Init<GroupStatisticsMessage> {
  const { topics = [], stalled } = group;
  const isVisible = (topic = ""): boolean => maySee(context, "topic", topic);
  return { ...group, topics: topics.filter(isVisible), stalled: stalled && isVisible(stalled.topic) ? stalled : null };
}

export async function listQueueStatistics(
  edge: Edge,
  request: ListQueueStatisticsRequest,
  context: CallContext,
): Promise<Init<ListQueueStatisticsResponse>> {
  const order =
    queueOrders[request.order] ??
    refuseOrder(request.order, "use 1 (name), 2 (oldest waiting), 3 (waiting) or 4 (dead)");
  const contains = textField(request.contains, "contains");
  const topic = request.topic === "" ? undefined : topicName(request.topic, "topic");
  const { byDisplayName = false } = request;
  const page = new ListPage(request, `${orderKey(order, byDisplayName)} ${topic ?? ""} ${contains}`);
  checkReady(edge.view);
  const { sorted } = await edge.statistics.cluster();
  const { names } = edge.statistics;
  const nameOf = ({ info }: QueueProgress): string => `${info.topic} ${info.name}`;
  const all =
    topic === undefined ? await sorted.queues(order, byDisplayName) : sorted.queuesOf(topic, order, byDisplayName);
  const found = await select(edge, context, all, (queue) => {
    const { info } = queue;
    if (
      contains !== "" &&
      !nameOf(queue).toLowerCase().includes(contains) &&
      !displayContains(names.ofQueue(info), contains)
    )
      return false;
    return maySee(context, "topic", info.topic) && maySee(context, "group", info.name);
  });
  const bytesOf = (queue: QueueProgress): number =>
    QUEUE_BYTES + nameOf(queue).length + bytesOfDisplay(names.ofQueue(queue.info));
  const { items, nextPageToken } =
    order === "name" && !byDisplayName ? page.ofNames(found, nameOf, bytesOf) : page.ofItems(found, bytesOf);
  const queues = items.map((queue) => ({ ...queueMessage(queue), display: names.ofQueue(queue.info) }));
  return { queues, nextPageToken, total: found.length };
}

export async function getHistory(
  edge: Edge,
  request: GetHistoryRequest,
  context: CallContext,
): Promise<Init<GetHistoryResponse>> {
  const durationMs = integerOr(
    request.durationMs,
    "duration_ms",
    DURATION_MS.min,
    DURATION_MS.max,
    DURATION_MS.otherwise,
  );
  const subject = subjectOf(edge, request, context);
  checkReady(edge.view);
  const { history } = edge.statistics;
  if (history.isBehind)
    throw new QuireError("NOT_READY", "this broker has not copied the history from the others yet; try again", {
      retryAfterMs: 200,
    });
  const range = { durationMs, nowMs: edge.clock.wallMs() };
  const own = history.of(subject, range);
  const topic = request.subject === "queue" ? edge.view.topic(request.queue?.topic ?? "") : undefined;
  if (topic === undefined || own.series.length === 0) return own;
  // The records of the topic are the new jobs of each of its queue groups, so the groups keep no copy of this series.
  const sent = history.of(topicSubject(topic), range).series.filter(({ name }) => name === "records_in");
  return { ...own, series: [...own.series, ...sent] };
}

function subjectOf(
  { view, groups, queues }: Edge,
  request: GetHistoryRequest,
  { permissions }: CallContext,
): Subject | undefined {
  switch (request.subject) {
    case "cluster":
      return request.cluster ? clusterSubject : refuseField("cluster", "is false", "use true");
    case "nodeId":
      return brokerSubject(nodeIdField(request.nodeId, "node_id"));
    case "topic": {
      const topic = view.topic(topicName(request.topic, "topic"));
      return topic && topicSubject(topic);
    }
    case "group": {
      const group = groups.group(groupName(request.group, "group"));
      return group && groupSubject(group);
    }
    case "kafkaGroup":
      return groupSubject({ name: request.kafkaGroup, begunAfter: KAFKA_BEGUN_AFTER });
    case "queue": {
      const { topic, group } = required(request.queue, "queue");
      const name = queueGroupName(group, "queue.group");
      const queue = queues.view.groupsOf(topicName(topic, "queue.topic")).find((other) => other.name === name);
      // Another group may have taken this name since the call was permitted.
      if (queue && permissions) checkPermissions(permissions, toSeeQueueHistory(queue, permissions));
      return queue && queueSubject(queue);
    }
    case undefined:
      return refuseField("subject", "is missing", "set one of cluster, node_id, topic, group and queue");
  }
}

/** The orders by their numbers in `TopicOrder`, `GroupOrder` and `QueueOrder`. */
const topicOrders: readonly (TopicOrder | undefined)[] = ["name", "name", "traffic", "size", "health"];
const groupOrders: readonly (GroupOrder | undefined)[] = ["name", "name", "lagTime", "lagRecords"];
const queueOrders: readonly (QueueOrder | undefined)[] = ["name", "name", "oldestWaiting", "waiting", "dead"];

/** The page token of the order by name contains a name, and all others a number. */
const orderKey = (order: string, byDisplayName: boolean): string =>
  order === "name" && byDisplayName ? "displayName" : order;

const refuseOrder = (order: number, remedy: string): never =>
  refuseField("order", `is ${order}, which this broker does not know`, remedy);

/** A search ignores case, so texts and names are compared in small letters. */
function textField(text: string, field: string): string {
  if (text.length > limits.topicNameLength)
    refuseField(field, `is ${text.length} characters long`, `the limit is ${limits.topicNameLength}`);
  return text.toLowerCase();
}
