import type { ReplicaSetId } from "../../base/ids.js";
import { matcher } from "../../base/matcher.js";
import type { GroupMemberInfo, GroupSubscription } from "../../cluster/group-info.js";
import type { TopicInfo } from "../../cluster/view.js";
import type { AssignmentInput, MemberClass } from "./assignment.js";
import type { Sliced } from "./sliced.js";

const CHARACTERS_PER_SLICE = 200_000;

/** Prepares the input of `assign`: groups members by subscription, and finds the topics of each subscription. Names of missing topics are ignored. */
export function* assignmentInput(
  members: Iterable<GroupMemberInfo>,
  topics: readonly TopicInfo[],
  owner: (id: ReplicaSetId) => string | undefined,
): Sliced<AssignmentInput> {
  const places = new Map(topics.map(({ name }, at) => [name, at]));
  const classes = new Map<string, { subscription: GroupSubscription; members: [order: string, memberId: string][] }>();
  const order = new Map<string, string>();
  let characters = 0;
  for (const { memberId, instanceId, topics: names, pattern } of members) {
    const key = `${pattern} ${names.join(" ")}`;
    characters += key.length + 50;
    let found = classes.get(key);
    if (found === undefined) {
      found = { subscription: { topics: names, pattern }, members: [] };
      classes.set(key, found);
    }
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
    list.push({ members: ranked.map(([, memberId]) => memberId), topics: subscribedPlaces(subscription, topics, places) });
    yield;
  }
  return {
    classes: list,
    topics: topics.map(({ assignments }) => assignments.map(({ replicaSetId }) => replicaSetId)),
    order: (memberId) => order.get(memberId) ?? "",
    owner,
  };
}

function subscribedPlaces({ topics: names, pattern }: GroupSubscription, topics: readonly TopicInfo[], places: ReadonlyMap<string, number>): number[] {
  if (pattern === "") return names.flatMap((name) => places.get(name) ?? []);
  const matches = matcher(pattern);
  return topics.flatMap(({ name }, at) => (matches(name) ? [at] : []));
}

export const subscribesTo = (subscription: GroupSubscription, topic: string): boolean =>
  subscription.pattern === "" ? subscription.topics.includes(topic) : matcher(subscription.pattern)(topic);
