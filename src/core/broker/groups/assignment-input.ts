import { placeOf } from "../../../base/algorithms/sorted-names.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Sliced } from "../../../base/scheduler/sliced.ts";
import { subscriptionMatcher } from "../../../base/topics/companion-topic.ts";
import type { GroupMemberInfo, GroupSubscription } from "../../cluster/group-info.ts";
import type { TopicInfo } from "../../cluster/view.ts";
import type { AssignmentInput, MemberClass } from "./assignment.ts";

const CHARACTERS_PER_SLICE = 200_000;

/**
 * Prepares the input of `assign`: groups members by subscription, and finds the topics of each subscription. Names of
 * missing topics are ignored. The result contains only subscribed topics, so that the cost of a rebalance does not grow
 * with the cluster.
 *
 * @param topics sorted by name
 */
export function* assignmentInput(
  members: Iterable<GroupMemberInfo>,
  topics: readonly TopicInfo[],
  owner: (id: ReplicaSetId) => string | undefined,
): Sliced<AssignmentInput> {
  const classes = new Map<string, { subscription: GroupSubscription; members: [order: string, memberId: string][] }>();
  const order = new Map<string, string>();
  let characters = 0;
  for (const { memberId, instanceId, topics: names, pattern } of members) {
    const key = `${pattern} ${names.join(" ")}`;
    characters += key.length + 50;
    const found = classes.getOrInsertComputed(key, () => ({ subscription: { topics: names, pattern }, members: [] }));
    // A static member keeps its position when it returns with a different member id.
    const rank = instanceId === "" ? `m ${memberId}` : `i ${instanceId}`;
    order.set(memberId, rank);
    found.members.push([rank, memberId]);
    if (characters > CHARACTERS_PER_SLICE) {
      characters = 0;
      yield;
    }
  }
  const list: MemberClass[] = [];
  for (const { subscription, members: ranked } of classes.values()) {
    ranked.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
    list.push({ members: ranked.map(([, memberId]) => memberId), topics: subscribedPlaces(subscription, topics) });
    yield;
  }
  return { ...(yield* onlySubscribed(list, topics)), order: (memberId) => order.get(memberId) ?? "", owner };
}

/** Leaves out the topics without subscribers, and renumbers the others in the same order. */
function* onlySubscribed(
  classes: readonly MemberClass[],
  topics: readonly TopicInfo[],
): Sliced<Pick<AssignmentInput, "classes" | "topics">> {
  const subscribed = new Set<number>();
  for (const { topics: places } of classes) {
    for (const place of places) subscribed.add(place);
    yield;
  }
  const kept = [...subscribed].sort((a, b) => a - b);
  const newPlaces = new Map(kept.map((place, at) => [place, at]));
  const renumbered: MemberClass[] = [];
  for (const { members, topics: places } of classes) {
    renumbered.push({ members, topics: places.map((place) => newPlaces.get(place) as number) });
    yield;
  }
  return {
    classes: renumbered,
    topics: kept.map((place) => (topics[place] as TopicInfo).assignments.map(({ replicaSetId }) => replicaSetId)),
  };
}

function subscribedPlaces({ topics: names, pattern }: GroupSubscription, topics: readonly TopicInfo[]): number[] {
  if (pattern === "")
    return names.map((name) => placeOf(topics, name)).filter((place, at) => topics[place]?.name === names[at]);
  const matches = subscriptionMatcher(pattern);
  return topics.flatMap(({ name }, at) => (matches(name) ? [at] : []));
}

export const subscribesTo = (subscription: GroupSubscription, topic: string): boolean =>
  subscription.pattern === "" ? subscription.topics.includes(topic) : subscriptionMatcher(subscription.pattern)(topic);
