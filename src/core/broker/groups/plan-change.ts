import { type Filter, isSameFilter } from "../../../base/filters/filter.ts";
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import type { AssignmentStrategy, GroupChange, GroupInfo, GroupMemberInfo } from "../../cluster/group-info.ts";
import type { TargetAssignment } from "./assignment.ts";

export interface PlanInput {
  readonly name: string;
  readonly group: GroupInfo | undefined;
  /** The id of this broker. If another broker coordinates the group, the planned change takes the group over. */
  readonly coordinator: NodeId;
  readonly strategy: AssignmentStrategy;
  /** The filter of the entering members. It differs from that of the group only if the group has no members. */
  readonly filter?: Filter | undefined;
  readonly nowMs: number;
  readonly leaving: ReadonlySet<string>;
  readonly entering: Iterable<GroupMemberInfo>;
  /** The target assignment; undefined before its first computation. */
  readonly target: TargetAssignment | undefined;
  /** If true, partitions without an owner are not assigned, because they need more room in the metadata. */
  readonly isMetadataFull?: boolean;
  /** The partitions that are released even if the target keeps them with their owner. */
  readonly releasing?: ReadonlySet<ReplicaSetId>;
  /** Whether a member may be reading a partition that it owns. */
  readonly mayHold: (memberId: string, id: ReplicaSetId) => boolean;
  readonly topicOf: (id: ReplicaSetId) => string | undefined;
}

/**
 * The limits for the members that one change admits. A change is a single entry in the log of the cluster metadata, so
 * its size must be limited.
 */
const ENTERED_MAX = 1_000;
const ENTERED_CHARACTERS_MAX = 1_000_000;
/**
 * The maximum number of partitions of a member. An assignment is a single message, and the member may read all its
 * partitions on one stream.
 */
const PARTITIONS_PER_MEMBER_MAX = 10_000;

/** Plans the next change to a group. Returns undefined if the group needs no change. */
export function planChange(input: PlanInput): GroupChange | undefined {
  const { group, coordinator, target } = input;
  const left = [...input.leaving].filter((memberId) => group?.members.has(memberId) === true);
  const entered = firstOf(input.entering);
  const gone = new Set(left);
  const released = target === undefined ? [] : releasedOf(input, gone);
  const assigned =
    target === undefined
      ? []
      : assignedOf(input, { target, gone, released: new Set(released), replaced: replacedBy(entered, group) });
  const isTakeover = group !== undefined && group.coordinator !== coordinator;
  if (left.length + entered.length + released.length + assigned.length === 0 && !isTakeover) return undefined;
  const topics = [...newTopics(input, assigned), ...patternsOf(input, left)];
  return {
    group: input.name,
    version: group?.version ?? 0,
    coordinator,
    strategy: input.strategy,
    nowMs: input.nowMs,
    ...(entered.length > 0 && !isSameFilter(input.filter, group?.filter) && { filter: input.filter ?? null }),
    ...(left.length > 0 && { left }),
    ...(released.length > 0 && { released }),
    ...(entered.length > 0 && { entered }),
    ...(assigned.length > 0 && { assigned }),
    ...(topics.length > 0 && { topics }),
  };
}

/** Returns as many entering members as fit into one change. */
function firstOf(entering: Iterable<GroupMemberInfo>): GroupMemberInfo[] {
  const first: GroupMemberInfo[] = [];
  let characters = 0;
  for (const member of entering) {
    characters += 200 + member.pattern.length;
    for (const topic of member.topics) characters += topic.length + 3;
    if (first.length > 0 && (first.length >= ENTERED_MAX || characters > ENTERED_CHARACTERS_MAX)) break;
    first.push(member);
  }
  return first;
}

/**
 * Returns the members that are replaced by entering members with the same instance id. A replaced member gets no
 * further partitions.
 */
function replacedBy(entered: readonly GroupMemberInfo[], group: GroupInfo | undefined): ReadonlySet<string> {
  const successors = new Map(
    entered.filter(({ instanceId }) => instanceId !== "").map(({ instanceId, memberId }) => [instanceId, memberId]),
  );
  if (successors.size === 0) return new Set();
  const members = [...(group?.members.values() ?? [])];
  return new Set(
    members
      .filter(({ instanceId, memberId }) => (successors.get(instanceId) ?? memberId) !== memberId)
      .map(({ memberId }) => memberId),
  );
}

/**
 * Returns the partitions that can be released: the target assignment takes them from their owner, which no longer reads
 * them.
 */
function releasedOf({ group, target, releasing, mayHold }: PlanInput, gone: ReadonlySet<string>): ReplicaSetId[] {
  const released: ReplicaSetId[] = [];
  for (const [id, { memberId }] of group?.owners ?? []) {
    if ((target?.get(id) !== memberId || releasing?.has(id)) && !gone.has(memberId) && !mayHold(memberId, id))
      released.push(id);
  }
  return released;
}

interface AssignmentContext {
  readonly target: TargetAssignment;
  readonly gone: ReadonlySet<string>;
  readonly released: ReadonlySet<ReplicaSetId>;
  readonly replaced: ReadonlySet<string>;
}

/**
 * Returns the partitions to assign, by new owner: partitions that have no owner, and partitions that lose their owner
 * in this change.
 */
function assignedOf(
  { group, isMetadataFull }: PlanInput,
  { target, gone, released, replaced }: AssignmentContext,
): [memberId: string, replicaSets: ReplicaSetId[]][] {
  if (group === undefined) return [];
  const assigned = new Map<string, ReplicaSetId[]>();
  const counts = new Map<string, number>();
  for (const { memberId } of group.owners.values()) counts.set(memberId, (counts.get(memberId) ?? 0) + 1);
  for (const [id, memberId] of target) {
    const owner = group.owners.get(id);
    if (owner === undefined && isMetadataFull === true) continue;
    if (owner !== undefined && !released.has(id) && !gone.has(owner.memberId)) continue;
    const count = counts.get(memberId) ?? 0;
    if (
      !group.members.has(memberId) ||
      gone.has(memberId) ||
      replaced.has(memberId) ||
      count >= PARTITIONS_PER_MEMBER_MAX
    )
      continue;
    counts.set(memberId, count + 1);
    assigned.getOrInsert(memberId, []).push(id);
  }
  return [...assigned];
}

/**
 * Returns the assigned topics that `GroupInfo.topics` does not contain. The group keeps their names, so that its
 * committed offsets can be found while it has no members.
 */
function newTopics(
  { group, topicOf }: PlanInput,
  assigned: readonly (readonly [string, readonly ReplicaSetId[]])[],
): string[] {
  const known = new Set(group?.topics);
  const topics = new Set<string>();
  for (const [, ids] of assigned) {
    for (const id of ids) {
      const topic = topicOf(id);
      if (topic !== undefined && !known.has(topic)) topics.add(topic);
    }
  }
  // The group keeps at most this many names. The names of all topics of a large cluster would not fit into one change.
  return [...topics].slice(-limits.topicsPerSubscription);
}

/**
 * Returns the patterns that the group keeps from its leaving members. A topic that matches one of them but does not
 * exist yet will be read from its first record (`missingStartOffsets`). A member that owned no partition is ignored,
 * because it may have left before the group read anything.
 */
function patternsOf({ group }: PlanInput, left: readonly string[]): string[] {
  if (group === undefined || left.length === 0) return [];
  const owning = new Set([...group.owners.values()].map(({ memberId }) => memberId));
  const patterns = new Set(
    left.map((memberId) => (owning.has(memberId) ? (group.members.get(memberId)?.pattern ?? "") : "")),
  );
  return [...patterns].filter((pattern) => pattern !== "" && !group.topics.includes(pattern));
}
