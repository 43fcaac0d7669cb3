/** The connections and consumers of all brokers. */

import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import { splitAddress } from "../../../../base/address.ts";
import type {
  ConnectionDescription,
  ConnectionSelection,
} from "../../../../base/connections/connection-description.ts";
import { connectionNotFound, isConnectionId } from "../../../../base/connections/connection-id.ts";
import { type ConnectionPlace, placeOf } from "../../../../base/connections/connection-query.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { filterInTurns, mapInTurns } from "../../../../base/scheduler/long-lists.ts";
import { audited } from "../../../../server/routing/audited.ts";
import { closeConnection, listConnections } from "../../../../server/routing/connections.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { onVhost } from "../../model/amqp-permissions.ts";
import { nodeName } from "../../model/node-name.ts";
import type { ListedConnection } from "../../service/listed-channels.ts";
import type { ListedConsumer } from "../../service/listed-consumers.ts";
import { type Answer, NO_CONTENT } from "./http-problem.ts";
import { listed, listedByName, withColumns } from "./list-query.ts";
import { ALTER_CLUSTER, type ApiRequest, DESCRIBE_CLUSTER, laneOf, may, type Routes } from "./route.ts";

const PAGE = 1_000;
/** The name of a client without a login. */
const GUEST = "guest";

export const connectionRoutes: Routes = {
  "GET connections": async (request) => listedByName(await described(request, await amqpConnections(request)), request),
  async "GET vhosts/:vhost/connections"(request) {
    const all = await amqpConnections(request);
    const inVhost = (await described(request, all, true)).filter(({ vhost }) => vhost === request.vhost);
    return await listedByName(inVhost, request);
  },
  async "GET connections/username/:name"(request) {
    const ofUser = (await amqpConnections(request)).filter(({ user = GUEST }) => user === request.at.name);
    return await listedByName(await described(request, ofUser), request);
  },
  async "GET connections/:name"(request) {
    const [json = {}] = await described(request, [await existingConnection(request)]);
    return withColumns(json, request.query);
  },
  async "DELETE connections/:name"(request) {
    const { routing, connections, call } = request;
    await call.require([ALTER_CLUSTER]);
    const { id, protocol, address, user, clientId } = await existingConnection(request);
    await audited(call, { id, protocol, address, user, clientId }, () =>
      closeConnection({ ...routing, connections }, id, call),
    );
    return NO_CONTENT;
  },
  "GET consumers/:vhost?": listConsumers,
};

export const connectionsPage = (
  { routing, connections, call }: ApiRequest,
  selection: ConnectionSelection,
  after: ConnectionPlace | undefined,
  countMax: number,
) =>
  listConnections(
    { ...routing, connections },
    { selection: { ...selection, protocol: "amqp" }, order: "age", after, countMax },
    call,
  );

async function amqpConnections(request: ApiRequest): Promise<ConnectionDescription[]> {
  await request.call.require([DESCRIBE_CLUSTER]);
  const all: ConnectionDescription[] = [];
  for (;;) {
    const last = all.at(-1);
    const { connections, hasMore } = await connectionsPage(request, {}, last && placeOf("age", last), PAGE);
    all.push(...connections);
    if (!hasMore || connections.length === 0) return all;
  }
}

export async function existingConnection(request: ApiRequest): Promise<ConnectionDescription> {
  const { name: id } = request.at;
  await request.call.require([DESCRIBE_CLUSTER]);
  if (!isConnectionId(id)) throw connectionNotFound(id);
  const {
    connections: [connection],
    unreportedBrokers: [silent],
  } = await connectionsPage(request, { id }, undefined, 1);
  if (connection !== undefined) return connection;
  // A script that evicts a client would take a 404 for success.
  if (silent !== undefined)
    throw new QuireError(
      "BROKER_UNREACHABLE",
      `broker ${silent} has connection ${id}, and is down or cut off; try again`,
    );
  throw connectionNotFound(id);
}

/**
 * Adds what only AMQP knows. A connection that is still in its handshake has no such details.
 *
 * @param needsDetails whether a broker that does not answer is an error
 */
async function described(request: ApiRequest, connections: readonly ConnectionDescription[], needsDetails = false) {
  const { routing, call } = request;
  const lane = laneOf(request);
  const details = new Map<string, ListedConnection>();
  const describeAt = async ([nodeId, own]: [NodeId, readonly ConnectionDescription[]]): Promise<void> => {
    for (let at = 0; at < own.length; at += amqpLimits.listedChannels) {
      const ids = own.slice(at, at + amqpLimits.listedChannels).map(({ id }) => id);
      const some = await routing.amqp.temporary.listConnections(nodeId, ids, call);
      if (some === undefined && needsDetails)
        throw new QuireError("BROKER_UNREACHABLE", `broker ${nodeId} has not described its connections; try again`);
      if (some === undefined) return;
      await lane.each(some, (each) => {
        if (may(request, onVhost("describe", each.vhost))) details.set(each.id, each);
      });
    }
  };
  await Promise.all([...Map.groupBy(connections, ({ nodeId }) => nodeId as NodeId)].map(describeAt));
  return await mapInTurns(lane, connections, (each) => connectionJson(each, details.get(each.id)));
}

/** Describes a connection like RabbitMQ. The name is the id of `quire connection list`. */
function connectionJson(
  { id, nodeId, address, tls, user = GUEST, clientId, openedMs, bytesIn, bytesOut }: ConnectionDescription,
  details: ListedConnection | undefined,
) {
  const { host, port } = splitAddress(address);
  return {
    name: id,
    node: nodeName(nodeId),
    protocol: "AMQP 0-9-1",
    user,
    type: "network",
    vhost: details?.vhost,
    state: details && (details.isBlocked ? "blocked" : "running"),
    channels: details?.channels,
    channel_max: details?.channelMax,
    frame_max: details?.frameMax,
    timeout: details?.heartbeatSeconds,
    ssl: tls,
    connected_at: openedMs,
    peer_host: host,
    peer_port: port,
    recv_oct_details: { rate: bytesIn },
    send_oct_details: { rate: bytesOut },
    client_properties: clientId === "" ? {} : { connection_name: clientId },
  };
}

/** Lists the consumers. The addresses and users of other clients are facts about the cluster, like its connections. */
async function listConsumers(request: ApiRequest): Promise<Answer> {
  const { routing, vhost, call } = request;
  await call.require([DESCRIBE_CLUSTER]);
  const isVisible = ({ queue }: ListedConsumer): boolean =>
    may(request, onVhost("describe", queue.vhost)) && may(request, onQueue("describe", queue));
  const lane = laneOf(request);
  const consumers = await filterInTurns(lane, await routing.amqp.temporary.listConsumers(vhost, call), isVisible);
  return await listed(await mapInTurns(lane, consumers, consumerJson), request);
}

/** Only the leader of a queue knows which single consumer is active, so all count as active. */
function consumerJson({
  queue,
  tag,
  noAck,
  exclusive,
  prefetch,
  timeoutMs,
  arguments: table,
  ...owner
}: ListedConsumer) {
  return {
    queue,
    consumer_tag: tag,
    ack_required: !noAck,
    exclusive,
    prefetch_count: prefetch,
    consumer_timeout: timeoutMs,
    arguments: table,
    active: true,
    channel_details: channelDetails(owner),
  };
}

export function channelDetails({
  nodeId,
  address,
  connectionId,
  channel,
  user,
}: Pick<ListedConsumer, "nodeId" | "address" | "connectionId" | "channel" | "user">) {
  const { host, port } = splitAddress(address);
  return {
    name: `${connectionId} (${channel})`,
    number: channel,
    connection_name: connectionId,
    node: nodeName(nodeId),
    peer_host: host,
    peer_port: port,
    user,
  };
}
