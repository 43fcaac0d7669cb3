/** The RPCs about queue groups as a whole. */

import { type CallContext, maySee } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { checkQueueNumbers } from "../../base/queues/queue-settings.ts";
import { prefetchedJobs } from "../../core/broker/queues/prefetched-jobs.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import { allAnswered, askPartitions } from "../../server/routing/queues/ask-partitions.ts";
import { livePollersOf } from "../../server/routing/queues/live-pollers.ts";
import { toUseDeadLetterRoute } from "../../server/routing/queues/queue-authors.ts";
import * as routing from "../../server/routing/queues/queue-groups.ts";
import { checkReady } from "../../server/routing/topics.ts";
import type * as messages from "../../wire/generated/messages.ts";
import type { Empty, Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { ListPage } from "../list-page.ts";
import { stepRefusal } from "../security/authorize-step.ts";
import { authorsBytes, authorshipField, parseAuthors, showsAuthors } from "../security/authorship.ts";
import { toWork } from "../security/needs.ts";
import { count, integer, queueGroupName, refuseField, topicName } from "../validate.ts";
import { newestQueueNamed, queueNamed } from "./queue-fields.ts";
import { settingsIn } from "./settings-in.ts";

const GROUPS_PER_PAGE = 100;
/** The longest name that a protocol allows for a queue. */
const NAME_LENGTH_MAX = 255;
const RENEWALS_MAX = 10_000;

export async function configureQueue(
  edge: Edge,
  request: messages.ConfigureQueueRequest,
  context: CallContext,
): Promise<Init<messages.ConfigureQueueResponse>> {
  const settings = settingsIn(request.settings);
  checkQueueNumbers(settings);
  const { authorship } = request;
  const group = await routing.configureQueue(
    edge,
    {
      topic: topicName(request.topic, "topic"),
      name: queueGroupName(request.group, "group"),
      create: request.mustExist ? undefined : request.fromLatest ? "latest" : "earliest",
      settings,
      ...(request.shareGroup === true && { isShare: true }),
      ...(authorship && { by: { authors: parseAuthors(edge, authorship, context), isChosen: !authorship.isImplied } }),
    },
    context,
  );
  return { queue: queueMessage(group) };
}

export async function describeQueue(
  edge: Edge,
  request: messages.DescribeQueueRequest,
  context: CallContext,
): Promise<Init<messages.DescribeQueueResponse>> {
  const [queue] = await withStatus(edge, [await queueNamed(edge, request, context)], context);
  return { queue };
}

export async function listQueues(
  edge: Edge,
  request: messages.ListQueuesRequest,
  context: CallContext,
): Promise<Init<messages.ListQueuesResponse>> {
  const { topic, group, displayName } = request;
  if (topic !== "") topicName(topic, "topic");
  if (group !== "") queueGroupName(group, "group");
  integer(request.pageSize, "page_size", 0, GROUPS_PER_PAGE);
  if (displayName !== undefined && displayName.length > NAME_LENGTH_MAX)
    refuseField("display_name", `has ${displayName.length} characters`, `the limit is ${NAME_LENGTH_MAX}`);
  const page = new ListPage(request, `${topic} ${group}${displayName === undefined ? "" : ` ${displayName}`}`);
  checkReady(edge.view);
  const { view } = edge.queues;
  const all = topic === "" ? view.groups() : view.groupsOf(topic).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const named = all
    .filter((info) => group === "" || info.name === group)
    .filter((info) => displayName === undefined || edge.statistics.names.ofQueue(info)?.name === displayName);
  const selected = named.filter((info) => maySee(context, "topic", info.topic) && maySee(context, "group", info.name));
  const hasAuthors = showsAuthors(request, context);
  const { items, nextPageToken } = page.ofNames(
    selected,
    (info) => `${info.topic} ${info.name}`,
    (info) => (hasAuthors ? authorsBytes(edge, info.deadLetterRoute) : 0),
  );
  return { queues: await withStatus(edge, items, context, hasAuthors), nextPageToken };
}

export async function deleteQueue(
  edge: Edge,
  { topic, group }: messages.DeleteQueueRequest,
  context: CallContext,
): Promise<Empty> {
  const known = edge.queues.view.groupsOf(topic).find(({ name }) => name === group);
  if (known?.isShare === true) await checkNoConsumers(edge, known, context);
  if (known?.settings.orderByKey === true) await checkNoFifoConsumers(edge, known);
  await routing.changeQueues(
    edge,
    { kind: "delete-queue", topic: topicName(topic, "topic"), name: queueGroupName(group, "group") },
    context,
  );
  return {};
}

/**
 * Refuses while the group has consumers of another protocol. A member of a share group would create the group again at
 * once, by default at the end of the topic, and silently skip the records in between.
 */
async function checkNoConsumers(edge: Edge, group: QueueGroupInfo, context: CallContext): Promise<void> {
  const [report] = await routing.reportQueues(edge, [group], context);
  if ((report?.workers.length ?? 0) > 0) throw hasConsumers(group, "a Kafka share group");
}

/**
 * Refuses while an ordered group has RocketMQ consumers. A RocketMQ consumer would create the group again at once, but
 * without its order.
 */
async function checkNoFifoConsumers(edge: Edge, group: QueueGroupInfo): Promise<void> {
  if ((await livePollersOf(edge, group)).size > 0) throw hasConsumers(group, "a FIFO group of RocketMQ");
}

function hasConsumers({ name, topic }: QueueGroupInfo, kind: string): QuireError {
  const remedy = `stop them first, or discard its records with: quire queue drain ${name} --topic ${topic}`;
  return new QuireError("GROUP_NOT_EMPTY", `queue group ${name} is ${kind} with consumers; ${remedy}`, {
    details: { group: name },
  });
}

export async function drainQueue(
  edge: Edge,
  request: messages.DrainQueueRequest,
  context: CallContext,
): Promise<Init<messages.DrainQueueResponse>> {
  const group = await newestQueueNamed(edge, request, context);
  // An empty request first, so that a partition without a leader refuses the call before anything is discarded.
  allAnswered(await askPartitions(edge, routing.forPartitions(edge, group, { kind: "begin" }), context));
  const counts = allAnswered(await askPartitions(edge, routing.forPartitions(edge, group, { kind: "drain" }), context));
  return { discarded: counts.reduce((sum, discarded) => sum + discarded, 0) };
}

export async function renewLeases(
  edge: Edge,
  { workers }: messages.RenewLeasesRequest,
  context: CallContext,
): Promise<Empty> {
  count(workers, "workers", 1, RENEWALS_MAX);
  const { queues } = edge;
  for (const worker of workers) {
    if (queues.view.group(worker.queueId) === undefined || stepRefusal(context, toWork, worker, edge) !== undefined)
      continue;
    queues.queue(worker.queueId).renew(worker.workerId);
  }
  return {};
}

const queueMessage = ({ id, topic, name, settings, amqp, isShare }: QueueGroupInfo): Init<messages.QueueMessage> => ({
  id,
  topic,
  group: name,
  settings,
  ...(isShare && { shareGroup: true }),
  ...(amqp && { amqpQueue: { vhost: amqp.vhost, name: amqp.name } }),
});

async function withStatus(
  edge: Edge,
  groups: readonly QueueGroupInfo[],
  context: CallContext,
  hasAuthors = false,
): Promise<Init<messages.QueueMessage>[]> {
  const reports = await routing.reportQueues(edge, groups, context);
  return groups.map((group, at) => {
    const report = reports[at];
    const unreportedPartitions = Math.max(
      0,
      (edge.view.topic(group.topic)?.partitions ?? 0) - (report?.partitions.length ?? 0),
    );
    const route = hasAuthors ? group.deadLetterRoute : undefined;
    return {
      ...queueMessage(group),
      display: edge.statistics.names.ofQueue(group),
      ...(route && authorshipField(edge, route, toUseDeadLetterRoute(group), !route.isChosen)),
      status: { ...report, unreportedPartitions, prefetched: report && prefetchedJobs(report) },
    };
  });
}
