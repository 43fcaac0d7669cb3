import type { ReplicaSetId } from "../../../src/base/ids.ts";
import type { GroupObserver } from "./group-observer.ts";
import type { GroupPlan } from "./group-plan.ts";

/**
 * Returns why a group has not settled after the faults, or undefined. In a settled group, each partition of its
 * subscription has one live owner, who knows of it, and no unprocessed record.
 */
export function whyGroupUnsettled(
  { name, subscription, members }: GroupPlan,
  observer: GroupObserver,
): string | undefined {
  const { owned, assignments } = observer;
  const group = assignments.get(name);
  const live = owned.membersOf(name).sort();
  if (group === undefined) return "the group does not exist";
  if (live.length !== members.length) return `${live.length} of ${members.length} members have joined`;
  if (live.join() !== [...group.members.keys()].sort().join())
    return `the group has the members ${[...group.members.keys()].join(", ")}, and the live ones are ${live.join(", ")}`;
  const subscribed = observer.partitions().filter(([partition]) => isSubscribed(subscription, topicOf(partition)));
  for (const [partition, id] of subscribed) {
    const owner = group.owners.get(id);
    if (owner === undefined) return `${partition} has no owner`;
    const holders = live.filter((memberId) => owned.generationOf(memberId, partition) !== undefined);
    if (holders.join() !== owner.memberId)
      return `${partition} is assigned to ${owner.memberId} and processed by ${holders.join(", ") || "no member"}`;
    const generation = owned.generationOf(owner.memberId, partition);
    if (generation !== owner.generation)
      return `${owner.memberId} processes ${partition} in generation ${generation}, and the assignment is of generation ${owner.generation}`;
    const why = whyBehind(name, partition, id, observer);
    if (why !== undefined) return why;
  }
  if (group.owners.size === subscribed.length) return undefined;
  return `the group has owners for ${group.owners.size} partitions and a subscription for ${subscribed.length}`;
}

function whyBehind(group: string, partition: string, id: ReplicaSetId, observer: GroupObserver): string | undefined {
  const offsets = observer.offsetsOf(id);
  const next = Math.max(offsets.newest(group)?.offset ?? 0, observer.trimmedBefore(id));
  return next >= offsets.nextOffset
    ? undefined
    : `the committed offset of ${partition} is ${next}, and its log ends at ${offsets.nextOffset}`;
}

const topicOf = (partition: string): string => partition.slice(0, partition.lastIndexOf("/"));

/** The patterns of the plans end with their wildcard. */
const isSubscribed = (subscription: GroupPlan["subscription"], topic: string): boolean =>
  "topics" in subscription ? subscription.topics.includes(topic) : topic.startsWith(subscription.pattern.slice(0, -1));
