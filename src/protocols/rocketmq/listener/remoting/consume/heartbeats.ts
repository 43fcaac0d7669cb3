/** The requests with which clients join, leave and list their groups. */
import { QuireError, toRefusal } from "../../../../../base/errors.ts";
import { protocolRefusal } from "../../../../../core/cluster/group-info.ts";
import { mapSome } from "../../../../../server/routing/map-some.ts";
import { onGroup } from "../../../../../server/routing/needs.ts";
import { newestGroup } from "../../../../../server/routing/newest-group.ts";
import { groupLimits } from "../../../service/groups/group-limits.ts";
import { clientIdsOf, GROUP_PROTOCOL } from "../../../service/groups/members.ts";
import { ResponseCode } from "../command.ts";
import type { Handler } from "../edge.ts";
import { jsonBody, jsonIn, textIn } from "../fields.ts";
import { groupOf, groupOfRetryTopic } from "../names.ts";
import { producerLeft, producersHeard } from "../producers.ts";
import { brokerCall, usedByGrpc } from "./ask-coordinator.ts";
import { clientIdOf, consumerFrom, detailsOf, objectsOf, textOf } from "./group-bodies.ts";
import { groupConnectionOf } from "./group-connection.ts";
import { ensureRetryTopic, toRead } from "./retry-topics.ts";

const GROUPS_AT_A_TIME = 64;
const PRODUCER_GROUPS_MAX = 10_000;

/**
 * Answers with the first refusal of a group, after the other groups have joined. The answer does not announce version 2
 * of the heartbeat, so each one has all subscriptions.
 */
export const heartbeat: Handler = async (edge, command, call, peer) => {
  const json = jsonIn(command);
  const connection = groupConnectionOf(edge, peer);
  const client = connection.identify(call, clientIdOf(json, "clientID"));
  const producers = objectsOf(json, "producerDataSet", PRODUCER_GROUPS_MAX);
  const groups = producers.flatMap(({ groupName }) => (typeof groupName === "string" ? groupName : []));
  producersHeard(edge, peer, call, { clientId: client.clientId, groups });
  const join = async (data: Readonly<Record<string, unknown>>): Promise<void> => {
    const clientName = textOf(data, "groupName");
    const group = groupOf(clientName);
    const consumer = consumerFrom(data);
    const details = detailsOf(consumer);
    const subscribed = consumer.subscriptions.map(({ topic }) => topic);
    const allowed = call.require([
      onGroup("read", group),
      ...subscribed.flatMap((topic) => toRead(edge, group, topic)),
    ]);
    // Without a wait, the heartbeat is noted before the connection's next request starts.
    if (allowed !== undefined) await allowed;
    const topics = consumer.kind === "broadcast" ? [] : subscribed;
    if (consumer.kind !== "broadcast") connection.watch(group, clientName);
    await connection.heartbeat(group, consumer, { ...client, topics, details });
    const readsRetries = topics.some((topic) => groupOfRetryTopic(topic) === group);
    if (readsRetries) await ensureRetryTopic(edge, group, call, { hasJoined: true });
  };
  const consumers = objectsOf(json, "consumerDataSet", groupLimits.groupsPerConnection);
  const outcomes = await mapSome(consumers, GROUPS_AT_A_TIME, (data) => join(data).catch(toRefusal));
  const refusal = outcomes.find((outcome) => outcome instanceof QuireError);
  if (refusal !== undefined) throw refusal;
  return {};
};

export const unregisterClient: Handler = async (edge, command, call, peer) => {
  const { consumerGroup, producerGroup } = command.fields;
  if (producerGroup) producerLeft(peer, producerGroup);
  if (!consumerGroup) return {};
  const group = groupOf(consumerGroup);
  const connection = groupConnectionOf(edge, peer);
  const { memberId } = connection.identify(call, clientIdOf(command.fields, "clientID"));
  const allowed = call.require([onGroup("read", group)]);
  if (allowed !== undefined) await allowed;
  await connection.leave(group, { memberId });
  return {};
};

/** Clients keep their queues after an error, but would give them all up after an empty list. */
export const listConsumers: Handler = async (edge, command, call, peer) => {
  const { routing } = edge;
  const clientName = textIn(command, "consumerGroup");
  const name = groupOf(clientName);
  await call.require([onGroup("read", name)]);
  const connection = groupConnectionOf(edge, peer);
  // After a failover, the next heartbeat can take 30 s.
  connection.watch(name, clientName);
  const known = routing.groups.group(name);
  const isCurrent = known?.members.get(connection.client?.memberId ?? "")?.details !== undefined;
  const group = isCurrent ? known : await newestGroup(routing, name, brokerCall(routing));
  const consumerIdList = clientIdsOf(group);
  if (consumerIdList.length > 0) return { body: jsonBody({ consumerIdList }) };
  const isQueue = group === undefined && routing.queues.view.groups().some((queue) => queue.name === name);
  const refusal = isQueue ? usedByGrpc(name) : protocolRefusal(group, GROUP_PROTOCOL);
  return { code: ResponseCode.SYSTEM_ERROR, remark: refusal?.message ?? `group ${name} has no consumers` };
};
