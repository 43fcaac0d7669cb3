/**
 * Turns the subscription that each receive names into a queue group with that filter.
 *
 * Consumers that disagree about a filter are refused. If each receive stored its filter, two versions of a program
 * would skip each other's messages during a deployment. Unlike RocketMQ's, a group also filters while no consumer runs.
 * Otherwise its backlog would be unknown exactly when an alert needs it.
 */

import type { Permission } from "../../../../base/access/access.ts";
import { ownCall } from "../../../../base/call-context.ts";
import { describeFilter, type Filter } from "../../../../base/filters/filter.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import { audited } from "../../../../server/routing/audited.ts";
import { askAll, liveAmong } from "../../../../server/routing/queues/live-pollers.ts";
import { configureQueue } from "../../../../server/routing/queues/queue-groups.ts";
import { rocketmqMetrics } from "../../model/rocketmq-metrics.ts";
import { isRemotingGroup } from "../../service/groups/members.ts";
import type { RocketmqRouting } from "../../service/rocketmq-routing.ts";
import type { RocketmqCall, RocketmqEdge } from "../edge.ts";
import type { Resource } from "../messages.ts";
import { deadLetterTopicOf, groupOf } from "../names.ts";
import { Code, Refusal } from "../status.ts";
import { GROUP_DEFAULTS } from "./consume-limits.ts";
import { workerOf } from "./worker-of.ts";

export interface Subscription {
  readonly topic: string;
  readonly group: Resource | null;
  readonly filter: Filter | undefined;
}

export const toConsume = (topic: string, group: string): Permission[] => [
  { operation: "read", resource: "group", name: group },
  { operation: "read", resource: "topic", name: topic },
];

export const knownGroup = ({ queues }: RocketmqRouting, topic: string, name: string): QueueGroupInfo | undefined =>
  queues.view.groupsOf(topic).find((group) => group.name === name);

const whereOf = ({ settings }: QueueGroupInfo): string => settings.filter?.where ?? "";

/** The caller checks the permissions. @throws Refusal ILLEGAL_FILTER_EXPRESSION, ILLEGAL_CONSUMER_GROUP */
export async function subscribe(
  edge: RocketmqEdge,
  subscription: Subscription,
  call: RocketmqCall,
): Promise<QueueGroupInfo> {
  const { routing } = edge;
  const group =
    knownGroup(routing, subscription.topic, groupOf(subscription.group)) ??
    (await createGroup(routing, subscription, call));
  if (group.amqp !== undefined)
    throw new Refusal(
      Code.ILLEGAL_CONSUMER_GROUP,
      `group ${group.name} serves an AMQP queue; use another consumer group`,
    );
  const where = subscription.filter?.where ?? "";
  routing.queues.pollers.note(group.id, { worker: workerOf(call), where });
  if (where === whereOf(group)) return group;
  const changed = await changeFilter(edge, group, where, call);
  if (where !== whereOf(changed)) throw disagreement(edge, changed, "another consumer");
  return changed;
}

/**
 * Creates the queue group. It begins with the oldest message, because a consumer that starts after its producer must
 * miss nothing.
 */
async function createGroup(
  routing: RocketmqRouting,
  { topic, group, filter }: Subscription,
  call: RocketmqCall,
): Promise<QueueGroupInfo> {
  const name = groupOf(group);
  const deadLetterTopic = deadLetterTopicOf(group);
  if (isRemotingGroup(routing.groups.group(name)))
    throw new Refusal(
      Code.ILLEGAL_CONSUMER_GROUP,
      `group ${name} is one of Remoting consumers, whose offsets gRPC consumers cannot share; ` +
        `use another consumer group, or stop them and run "quire group delete ${name}"`,
    );
  const defaults = {
    ...GROUP_DEFAULTS,
    ...(deadLetterTopic !== topic && { deadLetterTopic }),
    ...(filter && { filter }),
  };
  return await configureQueue(routing, { topic, name, create: "earliest", settings: {}, defaults }, call);
}

/**
 * Skipped messages never return, so the filter changes only when no live consumer relies on it. An operator's pattern
 * of keys stays.
 */
async function changeFilter(
  edge: RocketmqEdge,
  group: QueueGroupInfo,
  where: string,
  call: RocketmqCall,
): Promise<QueueGroupInfo> {
  const { routing, logger } = edge;
  const { id, topic, name, settings } = group;
  const worker = workerOf(call);
  const users = await askAll(
    routing,
    routing.queueCalls.users,
    { group: id, where: whereOf(group) },
    { needsAll: true },
  );
  const pollers = users.flatMap((answer) => answer.pollers).filter((other) => other !== worker);
  const [other] = [
    ...users.flatMap(({ takers }) => takers),
    ...(await liveAmong(routing, pollers, { needsAll: true })),
  ];
  if (other !== undefined) throw disagreement(edge, group, `consumer ${other}`);
  const filter = { ...settings.filter, where };
  // The broker's own call, because a consumer need not be allowed to alter its group. It could skip any message by
  // acknowledging it.
  const change = () =>
    configureQueue(
      routing,
      { topic, name, create: undefined, settings: { filter } },
      ownCall(call.remainingMs, call.signal),
    );
  const changed = await audited(call, { topic, group: name, settings: { filter } }, change);
  logger.info(
    { topic, group: name, worker, filter: describeFilter(changed.settings.filter) },
    "a consumer has changed the filter of its group",
  );
  return changed;
}

function disagreement({ metrics }: RocketmqEdge, { topic, name, settings }: QueueGroupInfo, other: string): Refusal {
  metricsOf(metrics, rocketmqMetrics).counter("quire_rocketmq_filter_conflicts_total", {}).add();
  return new Refusal(
    Code.ILLEGAL_FILTER_EXPRESSION,
    `${other} of group ${name} receives ${topic} with another filter (${describeFilter(settings.filter)}); ` +
      "this filter applies when all such consumers have stopped, or at once in a group of its own",
  );
}
