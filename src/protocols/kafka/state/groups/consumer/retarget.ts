import type { ReplicaSetId } from "../../../../../base/ids.ts";
import type { Sliced } from "../../../../../base/scheduler/sliced.ts";
import { assign, type MemberClass } from "../../../../../core/broker/groups/assignment.ts";
import type { PartitionInfo } from "../../../../../core/cluster/view.ts";
import {
  type Assignor,
  AWAY,
  type ConsumerGroup,
  type Member,
  matchKey,
  subscriptionOf,
  type TopicShape,
} from "./consumer-group.ts";
import { intersection, isSameSet, isSubset, type PartitionSet, partitionSet } from "./partition-set.ts";

export interface AssignedTopic extends TopicShape {
  readonly assignments: readonly Pick<PartitionInfo, "partition" | "replicaSetId">[];
}

/** The part of the cluster view that assignments need. A topic has only the partitions that may be assigned. */
export interface Topics {
  topic(name: string): AssignedTopic | undefined;
}

export const isSameShape = (a: TopicShape | undefined, b: TopicShape | undefined): boolean =>
  a?.topicId === b?.topicId && a?.partitions === b?.partitions;

/**
 * Begins the next epoch: computes the targets of all members for the present topics. Members move towards their targets
 * in their own heartbeats.
 */
export function* retarget(group: ConsumerGroup, view: Topics): Sliced<ConsumerGroup> {
  const ranks = new Map([...group.members].map(([memberId, member]) => [memberId, rankOf(memberId, member)]));
  const order = (memberId: string): string => ranks.get(memberId) ?? "";
  const { classes, topics } = yield* classesOf(group, view, order);
  const before = ownersOf(group, topics);
  const assignor = chooseAssignor(group);
  const ids = topics.map(({ assignments }) => assignments.map(({ replicaSetId }) => replicaSetId));
  const targets = targetsOf(
    yield* assign(assignor, { classes, topics: ids, order, owner: (id) => before.get(id) }),
    topics,
  );
  yield;
  const used = new Set([...group.members.values()].map(({ profile }) => matchKey(profile)));
  return {
    epoch: group.epoch + 1,
    assignor,
    members: new Map(
      [...group.members].map(([memberId, member]) => [
        memberId,
        withTarget(member, partitionSet(targets.get(memberId) ?? [])),
      ]),
    ),
    topics: new Map(topics.map((topic) => [topic.name, shapeOf(topic, group.topics.get(topic.name))])),
    matches: new Map([...group.matches].filter(([key]) => used.has(key))),
  };
}

/** A static member keeps its position when it returns with a different member id. */
const rankOf = (memberId: string, { profile }: Member): string =>
  profile.instanceId === "" ? `m ${memberId}` : `i ${profile.instanceId}`;

const shapeOf = ({ name, topicId, partitions }: TopicShape, known: TopicShape | undefined): TopicShape =>
  known?.topicId === topicId && known.partitions === partitions ? known : { name, topicId, partitions };

/** Groups the members by subscription, and finds the topics that exist. */
function* classesOf(
  group: ConsumerGroup,
  view: Topics,
  order: (memberId: string) => string,
): Sliced<{ classes: MemberClass[]; topics: AssignedTopic[] }> {
  const topics: AssignedTopic[] = [];
  const places = new Map<string, number | undefined>();
  const placeOf = (name: string): number | undefined => {
    if (!places.has(name)) {
      const topic = view.topic(name);
      places.set(name, topic && topics.push(topic) - 1);
    }
    return places.get(name);
  };
  const classes = new Map<string, { members: string[]; topics: number[] }>();
  for (const [memberId, { profile }] of [...group.members].sort(([a], [b]) => (order(a) < order(b) ? -1 : 1))) {
    const subscribed = [...new Set(subscriptionOf(group, profile))]
      .flatMap((name) => placeOf(name) ?? [])
      .sort((a, b) => a - b);
    const key = subscribed.join();
    const found = classes.get(key);
    if (found === undefined) classes.set(key, { members: [memberId], topics: subscribed });
    else found.members.push(memberId);
    yield;
  }
  return { classes: [...classes.values()], topics };
}

/** Returns the present target of each partition. */
function ownersOf({ members }: ConsumerGroup, topics: readonly AssignedTopic[]): Map<ReplicaSetId, string> {
  const byId = new Map(
    topics.map(({ topicId, assignments }) => [topicId, new Map(assignments.map((each) => [each.partition, each]))]),
  );
  const owners = new Map<ReplicaSetId, string>();
  for (const [memberId, { target }] of members) {
    for (const [topicId, partitions] of Object.entries(target)) {
      const assignments = byId.get(topicId);
      for (const { replicaSetId } of partitions.flatMap((partition) => assignments?.get(partition) ?? []))
        owners.set(replicaSetId, memberId);
    }
  }
  return owners;
}

function targetsOf(
  owners: ReadonlyMap<ReplicaSetId, string>,
  topics: readonly AssignedTopic[],
): Map<string | undefined, [string, [number]][]> {
  const targets = new Map<string | undefined, [string, [number]][]>();
  for (const { topicId, assignments } of topics) {
    for (const { partition, replicaSetId } of assignments) {
      const owner = owners.get(replicaSetId);
      targets.getOrInsert(owner, []).push([topicId, [partition]]);
    }
  }
  return targets;
}

/** Returns the assignor that most members ask for. */
function chooseAssignor({ members }: ConsumerGroup): Assignor {
  const votes = (assignor: Assignor): number =>
    [...members.values()].filter(({ profile }) => profile.assignor === assignor).length;
  return votes("range") > votes("uniform") ? "range" : "uniform";
}

function withTarget(member: Member, target: PartitionSet): Member {
  if (isSameSet(member.target, target)) return member;
  const { holding } = member;
  // A member that is away reads nothing, so the others need not wait for its return.
  const releases = holding.epoch === AWAY && !isSubset(holding.assigned, target);
  return {
    ...member,
    target,
    holding: releases ? { ...holding, assigned: intersection(holding.assigned, target) } : holding,
  };
}
