/** The overview and health checks. */

import { portOf, splitAddress } from "../../../../base/address.ts";
import { shown } from "../../../../base/shown.ts";
import { nodeName } from "../../model/node-name.ts";
import { listObjects } from "../../service/definitions/list-objects.ts";
import { UserAccess } from "../../service/definitions/user-access.ts";
import { connectionsPage } from "./connection-routes.ts";
import { type Answer, badRequest, NO_CONTENT, ok } from "./http-problem.ts";
import { listedByName, withColumns } from "./list-query.ts";
import { QueueSums, visitQueues } from "./queue-sums.ts";
import { ALTER_CLUSTER, type ApiRequest, DESCRIBE_CLUSTER, may, type Routes } from "./route.ts";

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
  "GET health/checks/port-listener/:name"(request) {
    const ports = listenersOf(request).map(({ port }) => port);
    const port = ports.find((each) => String(each) === request.at.name);
    if (port !== undefined) return ok({ status: "ok", port });
    return failed("No active listener", { missing: Number(request.at.name), ports });
  },
  "GET health/checks/protocol-listener/:name"(request) {
    const protocols = listenersOf(request).map(({ protocol }) => protocol);
    const missing = request.at.name
      .split(",")
      .filter((name) => !protocols.includes(name.toLowerCase().replace(/^amqp.*9.?1$/, "amqp")));
    return missing.length === 0
      ? ok({ status: "ok", protocols })
      : failed("No active listener", { missing, protocols });
  },
};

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
    seesCluster ? routing.amqp.limits.channels() : undefined,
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
