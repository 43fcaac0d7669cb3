import type { GroupInfo, GroupMemberInfo } from "../../cluster/group-info.ts";
import type { HealthView } from "../../cluster/is-avoided.ts";
import type { ClusterView } from "../../cluster/view.ts";
import { mayCoordinate } from "./choose-coordinator.ts";

/**
 * Whether the view has a newer state of a group than `known`. If the group is missing from the view, either it was
 * deleted, or the view does not contain its creation yet. The newest generation in the view distinguishes these cases,
 * because deleting a group uses up a generation (`ConsumerGroups`).
 */
export function isNewer(
  inView: GroupInfo | undefined,
  known: GroupInfo | undefined,
  newestGeneration: number,
): boolean {
  if (known === undefined) return inView !== undefined;
  if (inView === undefined) return newestGeneration > known.begunAfter;
  return (
    inView.begunAfter > known.begunAfter || (inView.begunAfter === known.begunAfter && inView.version > known.version)
  );
}

/**
 * Whether another broker coordinates the group. A coordinator that is not connected to this broker normally does not
 * count, because it may be down. It does count if it has taken the group over since the state `before`. Otherwise two
 * disconnected brokers would take the group from each other forever.
 */
export const isOthers = (
  { coordinator }: GroupInfo,
  before: GroupInfo | undefined,
  view: HealthView & Pick<ClusterView, "self">,
): boolean =>
  coordinator !== view.self &&
  (mayCoordinate(view, coordinator) || (before !== undefined && before.coordinator !== coordinator));

/** Whether two members have the same properties, apart from the member id. */
export const isSameMember = (a: GroupMemberInfo, b: GroupMemberInfo): boolean =>
  a.instanceId === b.instanceId &&
  a.clientId === b.clientId &&
  a.sessionTimeoutMs === b.sessionTimeoutMs &&
  a.pattern === b.pattern &&
  a.topics.length === b.topics.length &&
  a.topics.every((topic, at) => topic === b.topics[at]);

/**
 * Returns the id of the member that has replaced `member` by entering with the same instance id. Undefined if `member`
 * was not replaced.
 */
export function successorOf(group: GroupInfo | undefined, member: GroupMemberInfo | undefined): string | undefined {
  if (group === undefined || member === undefined || member.instanceId === "" || group.members.has(member.memberId))
    return undefined;
  for (const { memberId, instanceId } of group.members.values()) if (instanceId === member.instanceId) return memberId;
  return undefined;
}
