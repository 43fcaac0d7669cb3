/** The overview, health checks, connections and consumers. */

import type { Permission } from "../../../../base/access/access.js";
import { onQueue } from "../../../../base/access/scoped-rule-names.js";
import { portOf, splitAddress } from "../../../../base/address.js";
import type {
  ConnectionDescription,
  ConnectionSelection,
} from "../../../../base/connections/connection-description.js";
import { connectionNotFound } from "../../../../base/connections/connection-id.js";
import { type ConnectionPlace, placeOf } from "../../../../base/connections/connection-query.js";
import { features, supports } from "../../../../base/feature-level.js";
import { filterInTurns, mapInTurns } from "../../../../base/scheduler/long-lists.js";
import { shown } from "../../../../base/shown.js";
import { audited } from "../../../../server/routing/audited.js";
import { closeConnection, listConnections } from "../../../../server/routing/connections.js";
import { onVhost } from "../../model/amqp-permissions.js";
import { listObjects } from "../../service/definitions/list-objects.js";
import { UserAccess } from "../../service/definitions/user-access.js";
import type { ListedConsumer } from "../../service/listed-consumers.js";
import { type Answer, badRequest, NO_CONTENT, ok } from "./http-problem.js";
import { listed, listedByName, withColumns } from "./list-query.js";
import { QueueSums, visitQueues } from "./queue-sums.js";
import { type ApiRequest, laneOf, nodeName, type Routes } from "./route.js";

export const DESCRIBE_CLUSTER: Permission = { operation: "describe", resource: "cluster", name: "" };
export const ALTER_CLUSTER: Permission = { operation: "alter", resource: "cluster", name: "" };
const PAGE = 1_000;
const HEALTHY = ok({ status: "ok" });

/** The flags of RabbitMQ that stand for something that clients can use here. None can be disabled. */
const FEATURE_FLAGS = Object.entries({
  quorum_queue: "Queues of the type quorum",
  stream_queue: "Queues of the type stream",
  implicit_default_bindings: "Each queue is bound to the default exchange",
  detailed_queues_endpoint: "The path /api/queues/detailed",
}).map(([name, desc]) => ({ name, desc, doc_url: "", state: "enabled", stability: "required", provided_by: "quire" }));

export const clusterRoutes: Routes = {
  "GET overview": overview,
  "GET cluster-name": ({ routing }) => ok({ name: routing.view.clusterId }),
  "GET feature-flags": (request) => listedByName(FEATURE_FLAGS, request),
  async "PUT feature-flags/:name/enable"({ at, call }) {
    await call.require([ALTER_CLUSTER]);
    if (FEATURE_FLAGS.some(({ name }) => name === at.name)) return NO_CONTENT;
    throw badRequest(`Quire does not have the feature ${shown(at.name)}`);
  },
  "GET whoami": (request) => ok({ name: request.user, tags: tagsOfCaller(request) }),

  "GET health/checks/alarms": (request) => checkDisks(request, undefined),
  "GET health/checks/local-alarms": (request) => checkDisks(request, request.routing.view.self),
  "GET health/checks/virtual-hosts": checkServing,
  "GET health/checks/is-in-service": checkServing,
  "GET health/checks/ready-to-serve-clients": checkServing,
  "GET aliveness-test/:vhost": checkServing,
  "GET health/checks/port-listener/:name": ({ ports, at }) =>
    ports.some(({ listen }) => String(portOf(listen)) === at.name)
      ? HEALTHY
      : failed("No active listener", { missing: Number(at.name) }),
  "GET health/checks/protocol-listener/:name"(request) {
    const protocols = listenersOf(request).map(({ protocol }) => protocol);
    const missing = request.at.name
      .split(",")
      .filter((name) => !protocols.includes(name.toLowerCase().replace(/^amqp.*9.?1$/, "amqp")));
    return missing.length === 0 ? HEALTHY : failed("No active listener", { missing, protocols });
  },

  "GET connections": async (request) => listedByName((await amqpConnections(request)).map(connectionJson), request),
  "GET connections/:name": async (request) =>
    withColumns(connectionJson(await existingConnection(request)), request.query),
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

export const may = ({ call }: ApiRequest, permission: Permission): boolean =>
  call.permissions?.allows(permission) ?? true;

/**
 * The tags of the stored user, and the tag for its rights on the cluster, which can also come from a role.
 * A user without tags has `management`, because it can use this API.
 */
function tagsOfCaller(request: ApiRequest): string[] {
  const { routing, user } = request;
  const stored = routing.view.access.user(user);
  const tags = stored && new UserAccess(routing, stored).tags;
  if (!may(request, DESCRIBE_CLUSTER) && !may(request, ALTER_CLUSTER)) return tags?.length ? tags : ["management"];
  return [...new Set([...(tags ?? []), may(request, ALTER_CLUSTER) ? "administrator" : "monitoring"])];
}

/** Counts only what the user may see. */
async function overview(request: ApiRequest): Promise<Answer> {
  const { routing, about, call, query } = request;
  const seesCluster = may(request, DESCRIBE_CLUSTER);
  const sums = new QueueSums();
  const [connections, channels] = await Promise.all([
    seesCluster ? connectionsPage(request, {}, undefined, 1) : undefined,
    seesCluster && supports(routing.view, features.amqpLimits) ? routing.amqp.limits.channels() : undefined,
    visitQueues(request, (queue) => sums.add(queue)),
  ]);
  const exchanges = (await listObjects(routing, "exchange", undefined, call)).length;
  const json = {
    product_name: about.product,
    product_version: about.release,
    rabbitmq_version: about.version,
    management_version: about.version,
    cluster_name: routing.view.clusterId,
    node: nodeName(routing.view.self),
    listeners: listenersOf(request),
    disable_stats: false,
    queue_totals: sums.messages,
    object_totals: {
      connections: connections?.total,
      channels,
      consumers: sums.consumers,
      exchanges,
      queues: sums.queues,
    },
    message_stats: sums.messageStats,
  };
  return withColumns(json, query);
}

const listenersOf = ({ routing, ports }: ApiRequest) =>
  ports.map(({ name, listen }) => ({
    node: nodeName(routing.view.self),
    protocol: name,
    ip_address: splitAddress(listen).host,
    port: portOf(listen),
  }));

const failed = (reason: string, details: object = {}): Answer => ({
  status: 503,
  json: { status: "failed", reason, ...details },
});

function checkServing({ routing: { view } }: ApiRequest): Answer {
  return view.controller === undefined
    ? failed("this broker has no controller: it is cut off, or the cluster has no quorum")
    : HEALTHY;
}

/** Answers the health check for alarms. A full disk is the only alarm. */
async function checkDisks({ statistics }: ApiRequest, only: number | undefined): Promise<Answer> {
  const { problems } = await statistics.cluster();
  const full = problems.flatMap(({ kind, nodeId }) =>
    kind === "DISK_FULL" && nodeId !== undefined && nodeId === (only ?? nodeId) ? nodeId : [],
  );
  return full.length === 0
    ? HEALTHY
    : failed("a disk is full", { alarms: full.map((nodeId) => ({ node: nodeName(nodeId), resource: "disk" })) });
}

const connectionsPage = (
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

async function amqpConnections(
  request: ApiRequest,
  selection: ConnectionSelection = {},
): Promise<ConnectionDescription[]> {
  await request.call.require([DESCRIBE_CLUSTER]);
  const all: ConnectionDescription[] = [];
  for (;;) {
    const last = all.at(-1);
    const { connections, hasMore } = await connectionsPage(request, selection, last && placeOf("age", last), PAGE);
    all.push(...connections);
    if (!hasMore || connections.length === 0) return all;
  }
}

export async function existingConnection(request: ApiRequest): Promise<ConnectionDescription> {
  const [connection] = await amqpConnections(request, { id: request.at.name });
  if (connection === undefined) throw connectionNotFound(request.at.name);
  return connection;
}

/** Describes a connection like RabbitMQ. The name is the id of `quire connection list`. */
function connectionJson({
  id,
  nodeId,
  address,
  tls,
  user = "guest",
  clientId,
  openedMs,
  bytesIn,
  bytesOut,
}: ConnectionDescription) {
  const { host, port } = splitAddress(address);
  return {
    name: id,
    node: nodeName(nodeId),
    protocol: "AMQP 0-9-1",
    user,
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
  nodeId,
  address,
  channel,
  user,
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
    channel_details: channelDetails({ nodeId, address, channel, user }),
  };
}

export function channelDetails({
  nodeId,
  address,
  channel,
  user,
}: Pick<ListedConsumer, "nodeId" | "address" | "channel" | "user">) {
  const { host, port } = splitAddress(address);
  return {
    name: `${address} (${channel})`,
    number: channel,
    connection_name: address,
    node: nodeName(nodeId),
    peer_host: host,
    peer_port: port,
    user,
  };
}
