import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import { mapInTurns } from "../../../../base/scheduler/long-lists.ts";
import { audited } from "../../../../server/routing/audited.ts";
import { reportQueues } from "../../../../server/routing/queues/queue-groups.ts";
import { lifetimeCounts } from "../../../../server/statistics/lifetime-counts.ts";
import { amqpQueueNotFound } from "../../model/amqp-refusals.ts";
import { queueJson } from "../../model/definitions-json.ts";
import { nodeName } from "../../model/node-name.ts";
import { tableOfJson } from "../../model/table-json.ts";
import { type CountedQueue, describeQueues, queueDescriber } from "../../service/definitions/describe-queues.ts";
import { listObjects } from "../../service/definitions/list-objects.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import { type Answer, declared, NO_CONTENT } from "./http-problem.ts";
import { listed, nameFilterOf, withColumns } from "./list-query.ts";
import { type ApiRequest, entryOf, laneOf, type Routes } from "./route.ts";

export const queueRoutes: Routes = {
  "GET queues/detailed": listQueues,
  "GET queues/:vhost?": listQueues,

  /** Counts at the leader, because autoscalers act on the answer. */
  async "GET queues/:vhost/:name"(request) {
    const { routing, statistics, at, call, query } = request;
    const queue = await routing.amqp.topology.useQueue(at, "describe", request);
    const [counts, { describe }, counters] = await Promise.all([
      queue.count(call),
      queueDescriber(routing, statistics, [queue], call),
      countersOf(request),
    ]);
    if (routing.amqp.topology.queue(at) === undefined) throw amqpQueueNotFound(at);
    return withColumns(statusJson({ ...describe(queue), ...counts, ...counters }, request), query);
  },

  async "PUT queues/:vhost/:name"(request) {
    const { routing, at, body } = request;
    const { durable, auto_delete: autoDelete, arguments: table } = entryOf("queues", { ...body, ...at });
    const existed = routing.amqp.topology.queue(at) !== undefined;
    await routing.amqp.topology.declareQueue(
      { ...at, durable, autoDelete, exclusive: false, arguments: tableOfJson(table) },
      request,
    );
    return declared(existed);
  },

  async "DELETE queues/:vhost/:name"(request) {
    const { routing, at, call, query } = request;
    await call.require([onQueue("delete", at)]);
    await routing.amqp.topology.useQueue(at, "describe", request);
    await routing.amqp.topology.deleteQueue(
      at,
      { ifUnused: query.get("if-unused") === "true", ifEmpty: query.get("if-empty") === "true" },
      request,
    );
    return NO_CONTENT;
  },

  async "DELETE queues/:vhost/:name/contents"(request) {
    const { routing, at, call } = request;
    const queue = await routing.amqp.topology.useQueue(at, "read", request);
    await audited(call, at, () => queue.purge(call));
    return NO_CONTENT;
  },
};

async function listQueues(request: ApiRequest): Promise<Answer> {
  const { routing, statistics, vhost, call, query } = request;
  const names = async () => (await listObjects(routing, "queue", vhost, call)).map(({ spec }) => spec.name);
  const matches = await nameFilterOf(request, names);
  const numbers =
    query.get("disable_stats") === "true" && query.get("enable_queue_totals") !== "true" ? undefined : statistics;
  const queues = await describeQueues(routing, numbers, { vhost, ...(matches && { matches }) }, call);
  const totalCount = matches && query.has("page") ? (await names()).length : undefined;
  return await listed(
    await mapInTurns(laneOf(request), queues, (queue) => statusJson(queue, request)),
    request,
    totalCount,
  );
}

/** The totals of a stored queue's group, which are replicated. Undefined unless all its partitions report. */
async function countersOf({ routing, at, call }: ApiRequest) {
  const id = amqpOf(routing.view).queue(at)?.group;
  const group = id === undefined ? undefined : routing.queues.view.group(id);
  if (group === undefined) return undefined;
  const [report] = await reportQueues(routing, [group], call);
  if (report === undefined || report.partitions.length !== routing.view.topic(group.topic)?.assignments.length)
    return undefined;
  return lifetimeCounts(report);
}

const rate = (perSecond: number | undefined) => (perSecond === undefined ? undefined : { rate: perSecond });

/** Like RabbitMQ, leaves out the numbers that are unknown. */
function statusJson(queue: CountedQueue, { routing }: ApiRequest) {
  const { type, exclusive, policy, nodeId, ready, unacknowledged = 0, consumers } = queue;
  const known = (count: number): number | undefined => (ready === undefined ? undefined : count);
  const rules = routing.amqp.topology.queue(queue)?.rules;
  return {
    type,
    ...queueJson(queue),
    exclusive,
    policy,
    effective_policy_definition: policy === undefined ? {} : amqpOf(routing.view).policyFor(type, queue)?.definition,
    delivery_limit: rules && (rules.deliveryLimit ?? (type === "quorum" ? "unlimited" : undefined)),
    consumers,
    state: nodeId === undefined ? undefined : "running",
    node: nodeId === undefined ? undefined : nodeName(nodeId),
    messages: known((ready ?? 0) + unacknowledged),
    messages_ready: ready,
    messages_unacknowledged: known(unacknowledged),
    message_stats: {
      publish: queue.received,
      ack: queue.acknowledged,
      publish_details: rate(queue.publishedPerSecond),
      deliver_get_details: rate(queue.deliveredPerSecond),
      ack_details: rate(queue.acknowledgedPerSecond),
    },
  };
}
