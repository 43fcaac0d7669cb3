/** Creates, finds, describes and changes queue groups through any broker. */

import { type CallContext, countdown } from "../../../base/call-context.ts";
import { compileFilter } from "../../../base/filters/compile-filter.ts";
import { normalFilter } from "../../../base/filters/filter.ts";
import type { NodeId } from "../../../base/ids.ts";
import { ABANDONED_BY_DEFAULT } from "../../../base/queues/abandonment-rules.ts";
import { metadataBehind, queueNotFound } from "../../../base/refusals.ts";
import { sumReports } from "../../../core/broker/queues/queue-report.ts";
import type { QueueReport } from "../../../core/broker/queues/queues-port.ts";
import type { ConfigureQueue, QueueChange, QueueCommand, QueueGroupInfo } from "../../../core/cluster/queue-info.ts";
import { shownLeader } from "../../../core/cluster/shown-leader.ts";
import { awaitView } from "../await-view.ts";
import type { Routing } from "../routing.ts";
import { checkReady } from "../topics.ts";
import { allAnswered, askPartitions } from "./ask-partitions.ts";

/** The maximum time that a request waits until this broker has applied a change. */
const VISIBLE_MS_MAX = 2_000;
/** The maximum time that a new group or a change of settings waits for the leaders of its partitions. */
const LEADERS_MS_MAX = 1_000;
/** A broker that has not reported within this time counts as missing. */
const REPORT_MS_MAX = 2_000;

/** Changes groups or schedules, and waits until this broker has applied the change. */
export async function changeQueues(
  routing: Routing,
  command: QueueCommand,
  context: CallContext,
): Promise<QueueChange> {
  const { view } = routing;
  checkReady(view);
  const change = await routing.queueCalls.change({ command }, context);
  const isVisible = (): boolean => routing.queues.view.version >= change.version;
  if (!isVisible())
    await awaitView(routing, Math.min(VISIBLE_MS_MAX, context.remainingMs() * 0.9), context.signal, isVisible);
  return change;
}

/**
 * Creates or changes a group. A group that skips the present records is returned only after it has begun in every
 * partition, so it misses no later record. For the same reason, a group with a changed filter is returned only after
 * every partition has that filter.
 */
export async function configureQueue(
  routing: Routing,
  request: Omit<ConfigureQueue, "kind">,
  context: CallContext,
): Promise<QueueGroupInfo> {
  const before = routing.queues.view.groupsOf(request.topic).find(({ name }) => name === request.name);
  checkReady(routing.view);
  const checked = withAbandonment(withCheckedFilter(request), context);
  const { id, version } = await changeQueues(routing, { kind: "configure-queue", ...checked }, context);
  const group = routing.queues.view.group(id);
  if (group === undefined)
    throw routing.queues.view.isDeleted(id)
      ? queueNotFound(request.topic, request.name)
      : metadataBehind(routing.view.self, request.topic);
  if (request.create === "latest")
    allAnswered(await askPartitions(routing, forPartitions(routing, group, { kind: "begin" }), context));
  if (request.create === undefined && checked.settings.filter !== undefined)
    await awaitFilter(routing, group, version, context);
  const isNew = request.create === "earliest" && before?.id !== id;
  const hasSettings = Object.keys(request.settings).length > 0;
  await Promise.all([
    isNew && awaitBeginning(routing, group, context),
    hasSettings && awaitLeaders(routing, group, version, context),
  ]);
  return group;
}

/** @throws QuireError INVALID_FIELD */
function withCheckedFilter(request: Omit<ConfigureQueue, "kind">): Omit<ConfigureQueue, "kind"> {
  const { filter: given, ...others } = request.settings;
  if (given === undefined) return request;
  const filter = normalFilter(given);
  if (filter !== undefined) compileFilter(filter, "settings.filter");
  return { ...request, settings: { ...others, filter: filter ?? {} } };
}

/**
 * Waits until every partition has the filter of a `QueuesView.version`.
 *
 * @throws QuireError if one has not, although the change is committed
 */
async function awaitFilter(
  routing: Routing,
  group: QueueGroupInfo,
  version: number,
  context: CallContext,
): Promise<void> {
  if (routing.queues.view.version < version) throw metadataBehind(routing.view.self, group.topic);
  const { filterVersion } = group;
  if (filterVersion !== undefined)
    allAnswered(await askPartitions(routing, forPartitions(routing, group, { kind: "begin", filterVersion }), context));
}

/** Lets a new group be abandoned if its creator may not change the retention of its topic. */
function withAbandonment(
  request: Omit<ConfigureQueue, "kind">,
  { permissions }: CallContext,
): Omit<ConfigureQueue, "kind"> {
  const mayKeep = permissions?.allows({ operation: "alter", resource: "topic", name: request.topic }) ?? true;
  if (mayKeep) return request;
  return { ...request, defaults: { ...request.defaults, ...ABANDONED_BY_DEFAULT } };
}

/**
 * Waits until the partitions have begun a new group, because reports lack their jobs until then. A partition without a
 * leader is no error.
 */
async function awaitBeginning(routing: Routing, group: QueueGroupInfo, context: CallContext): Promise<void> {
  const soon = {
    ...context,
    remainingMs: countdown(routing.clock, Math.min(LEADERS_MS_MAX, context.remainingMs() * 0.5)),
  };
  await askPartitions(routing, forPartitions(routing, group, { kind: "begin" }), soon);
}

/**
 * Waits until the leaders obey new settings, such as a pause. A leader that does not answer is no error, because the
 * change is committed.
 */
async function awaitLeaders(
  routing: Routing,
  { topic }: QueueGroupInfo,
  versionMin: number,
  context: CallContext,
): Promise<void> {
  const soon: CallContext = { ...context, remainingMs: () => Math.min(LEADERS_MS_MAX, context.remainingMs() * 0.5) };
  await Promise.allSettled(
    leadersOf(routing, [topic]).map((nodeId) => routing.queueCalls.report(nodeId, { groups: [], versionMin }, soon)),
  );
}

/**
 * Returns a group. Asks the controller before it answers that there is none. With `create`, a missing group is created.
 */
export async function findQueue(
  routing: Routing,
  topic: string,
  name: string,
  context: CallContext,
  create?: "earliest",
): Promise<QueueGroupInfo> {
  const groups = routing.view.ready ? routing.queues.view.groupsOf(topic) : [];
  return (
    groups.find((group) => group.name === name) ??
    (await configureQueue(routing, { topic, name, create, settings: {} }, context))
  );
}

/** Like `findQueue`, but a later group with the same name does not count. */
export async function findSameQueue(
  routing: Routing,
  { topic, name, id }: Pick<QueueGroupInfo, "topic" | "name" | "id">,
  context: CallContext,
): Promise<QueueGroupInfo> {
  const known = await findQueue(routing, topic, name, context);
  // Ids rise, so a lower one shows that this broker is behind.
  const group =
    known.id < id ? await configureQueue(routing, { topic, name, create: undefined, settings: {} }, context) : known;
  if (group.id !== id) throw queueNotFound(topic, name);
  return group;
}

/** Returns one request for each partition of a group. */
export function forPartitions<const Request>({ view }: Routing, { id, topic }: QueueGroupInfo, request: Request) {
  return Array.from({ length: view.topic(topic)?.partitions ?? 0 }, (_, partition) => ({
    ...request,
    topic,
    group: id,
    partition,
  }));
}

/** Returns the brokers that lead partitions of the topics, or stand in for them. */
export function leadersOf({ view }: Routing, topics: Iterable<string>): NodeId[] {
  const partitions = [...new Set(topics)].flatMap((topic) => view.topic(topic)?.assignments ?? []);
  return [...new Set(partitions.flatMap(({ replicaSetId }) => shownLeader(view, replicaSetId)?.nodeId ?? []))];
}

/** Returns one report for each group. It lacks the partitions whose leader is unknown or does not answer. */
export async function reportQueues(
  routing: Routing,
  groups: readonly QueueGroupInfo[],
  context: CallContext,
): Promise<QueueReport[]> {
  const request = { groups: groups.map(({ id }) => id) };
  const soon: CallContext = { ...context, remainingMs: () => Math.min(REPORT_MS_MAX, context.remainingMs() * 0.8) };
  const brokers = leadersOf(
    routing,
    groups.map(({ topic }) => topic),
  );
  const reports = (
    await Promise.all(brokers.map((nodeId) => routing.queueCalls.report(nodeId, request, soon).catch(() => [])))
  ).flat();
  return groups.map(({ id }) => {
    // While a partition moves, two brokers may report it.
    const seen = new Set<number>();
    const isNew = ({ partitions }: QueueReport): boolean =>
      !partitions.some((partition) => seen.has(partition)) && partitions.every((each) => seen.add(each));
    return sumReports(
      id,
      reports.filter((report) => report.group === id && isNew(report)),
    );
  });
}
