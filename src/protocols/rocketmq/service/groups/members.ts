/** The members of Remoting groups, as the cluster metadata stores them. */
import { createHash } from "node:crypto";
import type { GroupInfo, GroupMemberInfo } from "../../../../core/cluster/group-info.ts";

/** The value of `GroupInfo.protocol`. */
export const GROUP_PROTOCOL = "rocketmq";

export interface Subscription {
  readonly topic: string;
  readonly type: "TAG" | "SQL92";
  readonly expression: string;
  /** The client's time of the subscription or of its last rebalance. Each pull names it. */
  readonly version: number;
}

/**
 * What a heartbeat says about a consumer. It is stored as JSON in `GroupMemberInfo.details`. A member without details
 * is hidden: it has left or has sent no heartbeat, and is only in the group because it holds locks.
 */
export interface Consumer {
  readonly kind: "push" | "pull" | "broadcast";
  /** Where the client begins in a queue without an offset. Absent if it does not say. */
  readonly from?: "first" | "last" | "time";
  /** Sorted by topic. */
  readonly subscriptions: readonly Subscription[];
}

/** The id depends on the user, so nobody can act for the client of another user by naming its client id. */
export const memberIdOf = (user: string, clientId: string): string =>
  createHash("sha256")
    .update(JSON.stringify([user, clientId]))
    .digest("hex")
    .slice(0, 20);

const consumers = new WeakMap<GroupMemberInfo, Consumer>();

/** Undefined for a hidden member. */
export function consumerOf(member: GroupMemberInfo): Consumer | undefined {
  const { details } = member;
  if (details === undefined) return undefined;
  return consumers.getOrInsertComputed(member, () => JSON.parse(details) as Consumer);
}

export const isRemotingGroup = (group: GroupInfo | undefined): group is GroupInfo & { readonly protocol: string } =>
  group?.protocol === GROUP_PROTOCOL;

export const consumersOf = (group: GroupInfo | undefined): Consumer[] =>
  isRemotingGroup(group) ? [...group.members.values()].flatMap((member) => consumerOf(member) ?? []) : [];

/** Returns the sorted client ids of the members that share the queues. */
export function clientIdsOf(group: GroupInfo | undefined): string[] {
  if (!isRemotingGroup(group)) return [];
  const sharing = [...group.members.values()].filter(
    (member) => (consumerOf(member)?.kind ?? "broadcast") !== "broadcast",
  );
  return [...new Set(sharing.map(({ clientId }) => clientId))].sort();
}
