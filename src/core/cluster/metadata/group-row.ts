import { assert } from "../../../base/assert.ts";
import type { Filter } from "../../../base/filters/filter.ts";
import { type NodeId, nodeId, type ReplicaSetId, replicaSetId } from "../../../base/ids.ts";
import type { AssignmentStrategy, GroupInfo, GroupMemberInfo, GroupOwner, GroupSubscription } from "../group-info.ts";

type MemberRow = readonly [
  memberId: string,
  instanceId: string,
  clientId: string,
  sessionTimeoutMs: number,
  subscription: number,
  details?: string,
];

/** A consumer group in a snapshot of the metadata. */
export interface GroupRow {
  readonly name: string;
  readonly version: number;
  readonly begunAfter: number;
  readonly generation: number;
  readonly coordinator: NodeId;
  readonly strategy: AssignmentStrategy;
  readonly filter?: Filter;
  readonly protocol?: string;
  readonly emptySinceMs: number;
  readonly topics: readonly string[];
  /**
   * The distinct subscriptions of the members. Many members have the same subscription, so the row of a member contains
   * only a position in this list.
   */
  readonly subscriptions: readonly (readonly [topics: readonly string[], pattern: string])[];
  readonly members: readonly MemberRow[];
  /** Three numbers for each owned partition: replica set, position of the owner in `members`, generation. */
  readonly owners: readonly number[];
}

export function rowOf({ members, owners, ...group }: GroupInfo): GroupRow {
  const subscriptions = new Map<
    string,
    { readonly place: number; readonly row: readonly [readonly string[], string] }
  >();
  const places = new Map<string, number>();
  const memberRows = [...members.values()].map(
    ({ memberId, instanceId, clientId, sessionTimeoutMs, topics, pattern, details }, at): MemberRow => {
      places.set(memberId, at);
      const key = `${pattern}:${topics.join(",")}`;
      const subscription = subscriptions.getOrInsertComputed(key, () => ({
        place: subscriptions.size,
        row: [topics, pattern],
      }));
      const row = [memberId, instanceId, clientId, sessionTimeoutMs, subscription.place] as const;
      return details === undefined ? row : [...row, details];
    },
  );
  const ownerRows: number[] = [];
  for (const [id, { memberId, generation }] of owners) ownerRows.push(id, places.get(memberId) ?? -1, generation);
  return {
    ...group,
    subscriptions: [...subscriptions.values()].map(({ row }) => row),
    members: memberRows,
    owners: ownerRows,
  };
}

export function groupOf({ subscriptions, members: memberRows, owners: ownerRows, ...group }: GroupRow): GroupInfo {
  const shared = subscriptions.map(([topics, pattern]): GroupSubscription => ({ topics, pattern }));
  const list = memberRows.map(([memberId, instanceId, clientId, sessionTimeoutMs, at, details]): GroupMemberInfo => {
    const subscription = shared[at];
    assert(subscription !== undefined, "a member's subscription is in the table");
    return {
      memberId,
      instanceId,
      clientId,
      sessionTimeoutMs,
      ...subscription,
      ...(details !== undefined && { details }),
    };
  });
  const owners = new Map<ReplicaSetId, GroupOwner>();
  for (let at = 0; at + 2 < ownerRows.length; at += 3) {
    const member = list[ownerRows[at + 1] as number];
    assert(member !== undefined, "an owner is a member");
    owners.set(replicaSetId(ownerRows[at] as number), {
      memberId: member.memberId,
      generation: ownerRows[at + 2] as number,
    });
  }
  return {
    ...group,
    coordinator: nodeId(group.coordinator),
    members: new Map(list.map((member) => [member.memberId, member])),
    owners,
  };
}
