/** The requests with which orderly consumers lock and unlock queues. */

import { onGroup } from "../../../../../server/routing/needs.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import type { LockRequest } from "../../../service/groups/group-request.ts";
import type { Command } from "../command.ts";
import type { Handler, RemotingEdge } from "../edge.ts";
import { jsonBody, jsonIn } from "../fields.ts";
import { groupOf, topicOf } from "../names.ts";
import { askCoordinator } from "./ask-coordinator.ts";
import { type ClientQueue, clientIdOf, queuesOf, textOf } from "./group-bodies.ts";
import { type GroupConnection, groupConnectionOf } from "./group-connection.ts";
import { toRead } from "./retry-topics.ts";

/** Takes and renews locks. */
export const lockQueues: Handler = async (edge, command, call, peer) => {
  const connection = groupConnectionOf(edge, peer);
  const { group, asked, request } = await checked(edge, connection, command, call);
  connection.noteLock(group);
  const { locked } = await askCoordinator(edge.routing, group, { ...request, type: "lock" });
  return { body: jsonBody({ lockOKMQSet: locked.map((at) => asked[at]) }) };
};

/** Writes the connection's offsets first, so that the next owner continues after them. */
export const unlockQueues: Handler = async (edge, command, call, peer) => {
  const connection = groupConnectionOf(edge, peer);
  const { group, request } = await checked(edge, connection, command, call);
  connection.noteLock(group);
  await connection.offsets.flushQueues(request.queues.map((queue) => ({ ...queue, group })));
  await askCoordinator(edge.routing, group, { ...request, type: "unlock" });
  return {};
};

async function checked(
  edge: RemotingEdge,
  connection: GroupConnection,
  command: Command,
  call: SessionCall,
): Promise<{ group: string; asked: readonly ClientQueue[]; request: Omit<LockRequest, "type"> }> {
  const json = jsonIn(command);
  const group = groupOf(textOf(json, "consumerGroup"));
  const asked = queuesOf(json);
  const queues = asked.map(({ topic, queueId }) => ({ topic: topicOf(topic), partition: queueId }));
  const client = connection.identify(call, clientIdOf(json, "clientId"));
  const topics = [...new Set(queues.map(({ topic }) => topic))];
  await call.require([onGroup("read", group), ...topics.flatMap((topic) => toRead(edge, group, topic))]);
  return { group, asked, request: { ...client, queues, sequence: command.opaque } };
}
