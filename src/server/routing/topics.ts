import { checkPermissions } from "../../base/access/check-permissions.ts";
import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import type { NodeId, Offset } from "../../base/ids.ts";
import { metadataNotRead, topicNotFound } from "../../base/refusals.ts";
import { growthInProgress } from "../../base/topics/growth.ts";
import { checkSchemasTrim } from "../../base/topics/schemas-topic.ts";
import { shownLeader } from "../../core/cluster/shown-leader.ts";
import type {
  ClusterView,
  PartitionInfo,
  TopicChange,
  TopicInfo,
  TopicPartition,
  TopicRequest,
} from "../../core/cluster/view.ts";
import { awaitBrokers } from "./await-brokers.ts";
import { awaitView } from "./await-view.ts";
import { checkGivenFences, checkGrown } from "./growth/growth-checks.ts";
import { toDeleteOwnedTopic, toTrimOwnedTopic, toUpdateOwnedTopic } from "./owner-permissions.ts";
import type { TopicDescription } from "./request-types.ts";
import type { Routing } from "./routing.ts";

export const describeTopic = (view: ClusterView, { assignments, ...topic }: TopicInfo): TopicDescription => ({
  ...topic,
  partitionStates: assignments.map(({ partition, replicas, replicaSetId, move }) => ({
    partition,
    replicas: replicas.map(({ nodeId }) => nodeId),
    ...(move !== undefined && { target: move.target }),
    leader: shownLeader(view, replicaSetId),
  })),
});

/** The maximum time that an answer waits for this broker's cluster view to show the change. */
const VISIBLE_MS_MAX = 10_000;

/**
 * Creates a topic. Then waits for at most `VISIBLE_MS_MAX` until this broker's cluster view shows a leader for each
 * partition, so that the caller can use the topic immediately. With `validateOnly`, only checks the request.
 */
export async function createTopic(
  routing: Routing,
  request: TopicRequest,
  context: CallContext,
): Promise<TopicDescription> {
  const { view, admin, forwarder } = routing;
  const created = await forwarder.run(context, {
    to: "controller",
    writes: true,
    local: async () => describeTopic(view, await admin.createTopic(request)),
    remote: (broker) =>
      request.placements === undefined ? broker.createTopic(request) : refuseToForward("chosen brokers"),
  });
  // Only the broker to which the client is connected waits, because the client most likely sends its next request
  // there.
  if (request.validateOnly === true || context.forwarded) return created;
  return await awaitTopic(routing, context, created, undefined);
}

/**
 * Changes a topic. Then waits for at most `VISIBLE_MS_MAX` until this broker's cluster view shows the change, and a
 * leader for each new partition. It also waits briefly for the other brokers. Unlike a missing topic, an outdated one
 * gives them no reason to ask the controller. With `keepOrder`, it also waits for the fences.
 */
export async function updateTopic(
  routing: Routing,
  name: string,
  change: TopicChange,
  context: CallContext,
): Promise<TopicDescription> {
  const { view, admin, forwarder } = routing;
  if (context.permissions !== undefined) checkPermissions(context.permissions, toUpdateOwnedTopic(view, name, change));
  const before = view.topic(name);
  const choosesBrokers = (change.placements ?? change.targets) !== undefined;
  const updated =
    change.ifVersion !== undefined && !choosesBrokers
      ? await routing.controllerCalls.editTopic({ name, change }, context)
      : await forwarder.run(context, {
          to: "controller",
          writes: true,
          local: async () => {
            if (change.fences !== undefined) await checkGivenFences(routing, name, change, context);
            return describeTopic(view, await admin.updateTopic(name, change));
          },
          remote: (broker) => (choosesBrokers ? refuseToForward("chosen brokers") : broker.updateTopic(name, change)),
        });
  if (context.forwarded) return updated;
  const known = before?.topicId === updated.topicId ? before : undefined;
  const awaitOthers = ({ topicId, version }: TopicDescription): Promise<unknown> =>
    awaitBrokers(routing, { topic: name, topicId, topicVersion: version }, context);
  if (change.keepOrder !== true)
    return (await Promise.all([awaitTopic(routing, context, updated, known), awaitOthers(updated)]))[0];
  const isGrown = (topic: TopicInfo): boolean => growthInProgress(topic)?.to !== updated.partitions;
  const grown = await awaitTopic(routing, context, updated, known, isGrown);
  checkGrown(view, grown, updated.partitions);
  await awaitOthers(grown);
  return grown;
}

/**
 * Deletes a topic. Then waits for at most `VISIBLE_MS_MAX` until this broker's cluster view no longer shows the topic,
 * and briefly for the others.
 */
export async function deleteTopic(
  routing: Routing,
  name: string,
  context: CallContext,
  onlyId?: string,
): Promise<void> {
  const { view, admin, forwarder } = routing;
  if (context.permissions !== undefined)
    checkPermissions(context.permissions, [
      ...(routing.toDeleteTopic?.(name) ?? []),
      ...toDeleteOwnedTopic(view, name),
    ]);
  const topicId = view.topic(name)?.topicId;
  await forwarder.run(context, {
    to: "controller",
    writes: true,
    local: () => admin.deleteTopic(name, onlyId),
    remote: (broker) => (onlyId === undefined ? broker.deleteTopic(name) : refuseToForward("the id of a topic")),
  });
  if (context.forwarded) return;
  const isGone = (): boolean => topicId === undefined || view.topic(name)?.topicId !== topicId;
  await Promise.all([
    awaitChange(routing, context, isGone),
    awaitBrokers(routing, { topic: name, topicId: topicId ?? "" }, context),
  ]);
}

/** Waits for at most `VISIBLE_MS_MAX` until this broker's cluster view shows an attached topic with its leaders. */
export function awaitAttached(
  routing: Routing,
  name: string,
  isReadOnly: boolean,
  context: CallContext,
): Promise<void> {
  return awaitChange(routing, context, () => {
    const topic = routing.view.topic(name);
    return (
      topic !== undefined && (topic.isReadOnly === true) === isReadOnly && hasLeaders(routing.view, topic.assignments)
    );
  });
}

/** @throws QuireError NOT_READY, TOPIC_NOT_FOUND */
export function findTopic({ view, topicLookup }: Routing, name: string, context: CallContext): Promise<TopicInfo> {
  return topicLookup.withNewest([name], context, () => {
    checkReady(view);
    const topic = view.topic(name);
    if (topic === undefined) throw topicNotFound(name);
    return topic;
  });
}

export function transferLeader(
  { admin, forwarder }: Routing,
  at: TopicPartition,
  to: NodeId,
  context: CallContext,
): Promise<void> {
  return forwarder.run(context, {
    to: at,
    writes: true,
    local: () => admin.transferLeader(at, to),
    remote: (broker) => broker.transferLeader(at, to),
  });
}

/** Moves the log start offset of a partition forward, and returns the new one. */
export function trim(
  { view, dataPlane, forwarder }: Routing,
  at: TopicPartition,
  before: Offset,
  context: CallContext,
): Promise<Offset> {
  return forwarder.run(context, {
    to: at,
    writes: true,
    local: () => {
      if (context.permissions !== undefined) checkPermissions(context.permissions, toTrimOwnedTopic(view, at.topic));
      checkSchemasTrim(at.topic, before);
      return dataPlane.trim(at, before);
    },
    remote: (broker) => broker.trim(at, before),
  });
}

/** @throws QuireError NOT_READY until this broker has read the cluster metadata */
export function checkReady(view: ClusterView): void {
  if (!view.ready) throw metadataNotRead(view.self);
}

/**
 * Forwarded requests have no fields for what only Kafka's clients ask. These clients send their request to the
 * controller themselves.
 */
const refuseToForward = (what: string): Promise<never> =>
  Promise.reject(new QuireError("UNSUPPORTED", `only the controller accepts a request with ${what}; send it there`));

const hasLeaders = (view: ClusterView, partitions: readonly PartitionInfo[]): boolean =>
  partitions.every(({ replicaSetId }) => view.isServed(replicaSetId) || view.standIn?.(replicaSetId) !== undefined);

/**
 * Waits until the cluster view shows the controller's answer `changed`, with leaders for the partitions that `before`
 * lacks, or shows that the topic was deleted afterwards. Returns the newest description. Topics are compared by id,
 * because the view may still have a deleted topic of the same name.
 */
async function awaitTopic(
  routing: Routing,
  context: CallContext,
  changed: TopicDescription,
  before: TopicInfo | undefined,
  isComplete: (topic: TopicInfo) => boolean = () => true,
): Promise<TopicDescription> {
  const { view } = routing;
  let wasShown = before !== undefined;
  await awaitChange(routing, context, () => {
    const topic = view.topic(changed.name);
    if (topic?.topicId !== changed.topicId) return wasShown;
    wasShown = true;
    return (
      topic.version >= changed.version &&
      isComplete(topic) &&
      hasLeaders(view, topic.assignments.slice(before?.partitions ?? 0))
    );
  });
  const topic = view.topic(changed.name);
  return topic?.topicId === changed.topicId && topic.version >= changed.version ? describeTopic(view, topic) : changed;
}

/**
 * Waits for at most `VISIBLE_MS_MAX` until `shows` returns true. The change that the caller waits for is already
 * committed.
 */
async function awaitChange(routing: Routing, context: CallContext, shows: () => boolean): Promise<void> {
  if (shows()) return;
  await awaitView(routing, Math.min(VISIBLE_MS_MAX, context.remainingMs() * 0.9), context.signal, shows);
}
