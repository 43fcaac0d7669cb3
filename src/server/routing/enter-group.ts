import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import type { ReplicaSetId } from "../../base/ids.ts";
import { topicNotFound } from "../../base/refusals.ts";
import type { Position } from "../../core/broker/data-plane-port.ts";
import type { MemberRequest } from "../../core/broker/groups/group-coordinator.ts";
import { filterRefusal } from "../../core/broker/groups/group-filter.ts";
import type { Owned } from "../../core/broker/groups/member-session.ts";
import { type GroupsView, protocolRefusal } from "../../core/cluster/group-info.ts";
import type { ClusterView, TopicPartition } from "../../core/cluster/view.ts";
import { newestGroup } from "./newest-group.ts";
import type { Routing } from "./routing.ts";
import type { StartOffsets } from "./start-offsets.ts";
import { checkReady } from "./topics.ts";

/**
 * The maximum time to look up a member's topics before it enters its group. Commits of start offsets have their own
 * limits.
 */
export const ENTER_MS_MAX = 30_000;

/** The request of a consumer to enter a group. */
export interface GroupEntry extends Omit<MemberRequest, "holding"> {
  /** The partitions from an earlier stream that the consumer still processes. */
  readonly holding: readonly Owned[];
  /**
   * The position at which the group begins in partitions without a committed offset. Undefined if each member decides
   * for itself.
   */
  readonly begin: Position | undefined;
}

/** A checked request to enter a group, for the group coordinator. */
export interface PreparedEntry {
  readonly request: MemberRequest;
  /**
   * Whether the start offsets that the consumer requested are committed. Must be called when the consumer has entered.
   */
  readonly hasStartOffsets: () => boolean;
}

/**
 * Prepares a consumer to enter a group. Checks that this broker knows the consumer's topics and partitions. Commits the
 * start offsets of the group if the consumer requests them.
 *
 * @throws QuireError NOT_READY (also if this broker does not know the newest generation of the consumer's partitions
 *   yet), TOPIC_NOT_FOUND, and the errors of `GroupCoordinator.check` and `StartOffsets.begin`
 */
export async function prepareEntry(
  routing: Routing,
  startOffsets: StartOffsets,
  entry: GroupEntry,
  context: CallContext,
): Promise<PreparedEntry> {
  const { view, groups, coordinator, topicLookup } = routing;
  const { group, member, strategy, filter, begin } = entry;
  // The view may still have the members that were stopped to change the filter, or the kind of consumers.
  const known = groups.group(group);
  if ((filterRefusal(group, filter, known) ?? protocolRefusal(known, undefined)) !== undefined)
    await newestGroup(routing, group, context);
  const request = await topicLookup.withNewest(member.topics, context, (): MemberRequest => {
    checkReady(view);
    checkGenerations(view, groups, entry.holding);
    // A member whose session has expired is no longer in the group, but it still has partitions, unlike a new one.
    if (entry.holding.length === 0)
      checkTopics(view, member.topics, groups.group(group)?.members.get(member.memberId)?.topics ?? []);
    const holding = [...replicaSetsOf(view, entry.holding)];
    return { group, member, strategy, filter, holding, commitsAhead: entry.commitsAhead === true };
  });
  if (begin === undefined) return { request, hasStartOffsets: () => false };
  coordinator.check(group);
  const areCommitted = await startOffsets.begin(request, begin);
  return { request, hasStartOffsets: areCommitted ? startOffsets.stillExist(group) : () => false };
}

/** Returns the replica sets of `partitions`. Leaves out partitions that do not exist. */
export function replicaSetsOf(view: ClusterView, partitions: readonly TopicPartition[]): Set<ReplicaSetId> {
  return new Set(partitions.flatMap((at) => view.partition(at)?.replicaSetId ?? []));
}

/**
 * Refuses a consumer that received a partition in a newer generation than this broker knows. This broker may not know
 * the topic of the partition yet, and would consider the partition released while the consumer still processes it.
 */
function checkGenerations({ self }: ClusterView, { newestGeneration }: GroupsView, holding: readonly Owned[]): void {
  const generation = holding.reduce((newest, held) => Math.max(newest, held.generation), 0);
  if (generation <= newestGeneration) return;
  throw new QuireError(
    "NOT_READY",
    `broker ${self} knows generations up to ${newestGeneration} and not ${generation} yet; try again in a moment`,
    {
      details: { generation, newestGeneration },
      retryAfterMs: 100,
    },
  );
}

/** Refuses topics that do not exist. A member that enters again may keep its subscription to a deleted topic. */
function checkTopics(view: ClusterView, topics: readonly string[], subscribed: readonly string[]): void {
  const missing = topics.find((name) => view.topic(name) === undefined && !subscribed.includes(name));
  if (missing !== undefined) throw topicNotFound(missing);
}
