import { QuireError } from "../../../base/errors.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { plural } from "../../../base/text/format.ts";
import {
  type GroupChange,
  type GroupInfo,
  type GroupMemberInfo,
  type GroupOwner,
  protocolRefusal,
} from "../group-info.ts";

export interface GroupChangeContext {
  /**
   * The generation for partitions that the change assigns. It is higher than every earlier generation in the cluster.
   */
  readonly generation: number;
  /** Whether the replica set belongs to an existing partition. */
  readonly exists: (id: ReplicaSetId) => boolean;
}

/**
 * Returns the group after a change. The function is pure. A broker whose change was accepted by the controller can
 * therefore compute the group's new state itself.
 *
 * Every owner is a member, and a partition has at most one owner. A partition gets another owner only after it was
 * released, or when a member with the same instance id replaces its owner.
 *
 * @throws QuireError CONFLICT (the group has another version, or a partition cannot be assigned), GROUP_NOT_EMPTY,
 *   INCONSISTENT_GROUP, QUOTA_EXCEEDED
 */
export function applyGroupChange(
  before: GroupInfo | undefined,
  change: GroupChange,
  context: GroupChangeContext,
): GroupInfo {
  const version = before?.version ?? 0;
  if (change.version !== version) throw conflict(change, `has version ${version} by now, not ${change.version}`);
  const protocol = protocolAfter(before, change);
  const members = new Map(before?.members);
  const owners = new Map(before?.owners);
  for (const memberId of change.left ?? []) members.delete(memberId);
  if ((change.left ?? []).length > 0)
    for (const [id, { memberId }] of owners) if (!members.has(memberId)) owners.delete(id);
  for (const id of change.released ?? []) owners.delete(id);
  const hasSuccessor = enter(members, owners, change.entered ?? [], context.generation);
  if (members.size > limits.membersPerGroup) throw tooManyMembers(change.group, members.size);
  const hasAssigned = assign(members, owners, change, context);
  if (change.protocol === undefined) {
    if (change.newGeneration === true && members.size > 0) throw groupNotEmpty(change.group, members.size);
  }
  const isNewGeneration = hasAssigned || hasSuccessor || change.newGeneration === true;
  const filter = change.filter === undefined ? before?.filter : (change.filter ?? undefined);
  return {
    name: change.group,
    version: version + 1,
    begunAfter: before?.begunAfter ?? context.generation - 1,
    generation: isNewGeneration ? context.generation : (before?.generation ?? 0),
    coordinator: change.coordinator,
    strategy: change.strategy,
    ...(filter !== undefined && { filter }),
    ...(protocol !== undefined && { protocol }),
    members,
    owners,
    topics: topicsOf(before, change),
    emptySinceMs: emptySince(before, members.size, change),
  };
}

/** A change that neither names a protocol nor adds members, such as a reset of offsets, keeps the group's kind. */
function protocolAfter(before: GroupInfo | undefined, { protocol, entered = [] }: GroupChange): string | undefined {
  if (protocol === undefined && entered.length === 0) return before?.protocol;
  const refusal = protocolRefusal(before, protocol);
  if (refusal !== undefined) throw refusal;
  return protocol;
}

/**
 * Adds the new members and updates the present ones. A new member with the instance id of another member replaces that
 * member and gets its partitions. Returns whether a partition got another owner.
 */
function enter(
  members: Map<string, GroupMemberInfo>,
  owners: Map<ReplicaSetId, GroupOwner>,
  entered: readonly GroupMemberInfo[],
  generation: number,
): boolean {
  const byInstance = new Map<string, string>();
  for (const { instanceId, memberId } of members.values()) if (instanceId !== "") byInstance.set(instanceId, memberId);
  const successors = new Map<string, string>();
  for (const member of entered) {
    const former = member.instanceId === "" ? undefined : byInstance.get(member.instanceId);
    if (former !== undefined && former !== member.memberId) {
      members.delete(former);
      successors.set(former, member.memberId);
    }
    if (member.instanceId !== "") byInstance.set(member.instanceId, member.memberId);
    members.set(member.memberId, member);
  }
  if (successors.size === 0) return false;
  let hasChanged = false;
  for (const [id, owner] of owners) {
    let successor = successors.get(owner.memberId);
    if (successor === undefined || members.has(owner.memberId)) continue;
    // If one change adds several members with the same instance id, the last one gets the partitions.
    for (
      let next = successors.get(successor);
      next !== undefined && !members.has(successor);
      next = successors.get(successor)
    )
      successor = next;
    owners.set(id, { memberId: successor, generation });
    hasChanged = true;
  }
  return hasChanged;
}

/** Assigns the partitions in `change.assigned` to their new owners. Returns whether any partition was assigned. */
function assign(
  members: ReadonlyMap<string, GroupMemberInfo>,
  owners: Map<ReplicaSetId, GroupOwner>,
  change: GroupChange,
  { generation, exists }: GroupChangeContext,
): boolean {
  let hasAssigned = false;
  for (const [memberId, replicaSets] of change.assigned ?? []) {
    if (!members.has(memberId)) throw conflict(change, `has no member ${memberId}`);
    for (const id of replicaSets) {
      const owner = owners.get(id);
      if (owner !== undefined)
        throw conflict(change, `already has ${owner.memberId} as the owner of replica set ${id}`);
      if (!exists(id)) throw conflict(change, `cannot own replica set ${id}, which does not exist`);
      owners.set(id, { memberId, generation });
      hasAssigned = true;
    }
  }
  return hasAssigned;
}

/** Returns the new value of `GroupInfo.topics`. Above the limit, the oldest items are dropped. */
function topicsOf(before: GroupInfo | undefined, { topics = [] }: GroupChange): readonly string[] {
  if (topics.length === 0) return before?.topics ?? [];
  return [...new Set([...(before?.topics ?? []), ...topics])].slice(-limits.topicsPerSubscription);
}

function emptySince(before: GroupInfo | undefined, members: number, { nowMs, newGeneration }: GroupChange): number {
  if (members > 0) return 0;
  const wasEmpty = before !== undefined && before.members.size === 0;
  // A group without members gets a new generation only to commit offsets, for example in a reset. This use of the group
  // postpones its expiry.
  return wasEmpty && newGeneration !== true ? before.emptySinceMs : nowMs;
}

const conflict = ({ group, version }: GroupChange, why: string): QuireError =>
  new QuireError("CONFLICT", `group ${group} ${why}; read its current state, then try again`, {
    details: { group, version },
    retryAfterMs: 50,
  });

export const groupNotEmpty = (group: string, members: number): QuireError =>
  new QuireError(
    "GROUP_NOT_EMPTY",
    `group ${group} has ${plural(members, "member")}; stop them first, or wait until their sessions have ended`,
    {
      details: { group, members },
    },
  );

export const groupNotFound = (group: string): QuireError =>
  new QuireError(
    "GROUP_NOT_FOUND",
    `there is no group ${JSON.stringify(group)}; check the spelling, or start a consumer, which creates the group`,
    {
      details: { group },
    },
  );

const tooManyMembers = (group: string, members: number): QuireError =>
  new QuireError(
    "QUOTA_EXCEEDED",
    `group ${group} would have ${members} members; the limit is ${limits.membersPerGroup}: use fewer consumers`,
    {
      details: { group, members, limit: limits.membersPerGroup },
      // The sessions of a former process may still count.
      retryAfterMs: 1_000,
    },
  );
