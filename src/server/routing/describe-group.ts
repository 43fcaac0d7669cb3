import { type CallContext, maySee } from "../../base/call-context.ts";
import { type QuireError, type Reason, toQuireError } from "../../base/errors.ts";
import type { ReplicaSetId } from "../../base/ids.ts";
import { subscriptionMatcher } from "../../base/topics/companion-topic.ts";
import { chooseCoordinator } from "../../core/broker/groups/choose-coordinator.ts";
import type { GroupRunner } from "../../core/broker/groups/group-runner.ts";
import { isPattern } from "../../core/broker/groups/missing-start-offsets.ts";
import type { GroupInfo } from "../../core/cluster/group-info.ts";
import { groupNotFound } from "../../core/cluster/metadata/group-change.ts";
import type { TopicPartition } from "../../core/cluster/view.ts";
import { findWaits } from "./find-waits.ts";
import type {
  DescribedMember,
  DescribedPartition,
  GroupDescription,
  GroupPlace,
  GroupSummary,
} from "./group-description.ts";
import { committedOffsets } from "./group-offsets.ts";
import { newestGroup } from "./newest-group.ts";
import type { GroupOffset } from "./request-types.ts";
import type { Routing } from "./routing.ts";
import { shownOffsets } from "./shown-offsets.ts";

/** A text that sorts after every member id and every topic name. */
const END = "~";
export const firstPlace: GroupPlace = { memberId: "", topic: "", partition: -1 };
export const lastPlace: GroupPlace = { memberId: END, topic: END, partition: 0 };

const PARTITIONS_MAX = 10_000;

/** The error reasons that show that the group coordinator is not available. */
const UNAVAILABLE: ReadonlySet<Reason> = new Set(["BROKER_UNREACHABLE", "SHUTTING_DOWN", "NOT_READY", "DEADLINE"]);

/**
 * Returns the part of a consumer group's description that follows `after`. The group coordinator answers, because only
 * it knows the members' streams and the target assignment. If the coordinator cannot be reached, this broker answers
 * from the cluster metadata.
 */
export async function describeGroup(
  routing: Routing,
  name: string,
  after: GroupPlace,
  context: CallContext,
): Promise<GroupDescription> {
  const { view, groups, forwarder, coordinator } = routing;
  const known = groups.group(name) ?? (context.forwarded ? undefined : await newestGroup(routing, name, context));
  const coordinatorId =
    known === undefined || known.members.size === 0 ? view.self : chooseCoordinator(view, name, known);
  const broker =
    context.forwarded || coordinatorId === undefined ? undefined : forwarder.broker(coordinatorId, context);
  if (broker !== undefined) {
    try {
      return await broker.describeGroup(name, after);
    } catch (thrown) {
      if (!UNAVAILABLE.has(toQuireError(thrown).reason)) throw thrown;
    }
  }
  const runner = coordinator.runner(name);
  const group = runner?.group ?? known;
  if (group === undefined) throw groupNotFound(name);
  // The summary is created before the queries to the leaders. Otherwise, its state could be newer than the owners in
  // `group`.
  const summary = visibleSummary(summarizeGroup(routing, group), context);
  const isVisible = (topic: string): boolean => maySee(context, "topic", topic);
  const described =
    after.memberId === END
      ? []
      : describeMembers(routing, group, runner).filter(({ memberId }) => memberId > after.memberId);
  const members =
    context.permissions === undefined
      ? described
      : described.map((member) => ({ ...member, topics: member.topics.filter(isVisible) }));
  const all =
    after.topic === END ? [] : partitionsOf(routing, group, runner, after).filter(({ topic }) => isVisible(topic));
  const partitions = await describePartitions(routing, group, runner, all.slice(0, PARTITIONS_MAX), context);
  const last = all.length > PARTITIONS_MAX ? partitions.at(-1) : undefined;
  return {
    summary,
    members,
    partitions,
    next: last === undefined ? lastPlace : { memberId: END, topic: last.topic, partition: last.partition },
  };
}

/**
 * Summarizes a consumer group. Only the group coordinator knows whether the group is `reconciling`. Other brokers
 * report `stable` instead.
 */
export function summarizeGroup({ coordinator }: Routing, group: GroupInfo): GroupSummary {
  const isSettled = coordinator.runner(group.name)?.isSettled ?? true;
  const isEmpty = group.members.size === 0;
  return {
    name: group.name,
    state: isEmpty ? "empty" : isSettled ? "stable" : "reconciling",
    members: group.members.size,
    topics: topicsOf(group),
    coordinator: isEmpty ? undefined : group.coordinator,
    strategy: group.protocol === undefined ? group.strategy : undefined,
    ...(group.protocol !== undefined && { protocol: group.protocol }),
    ...(group.filter !== undefined && { filter: group.filter }),
  };
}

/** Leaves out the topics that the caller may not see. */
export const visibleSummary = (summary: GroupSummary, context: CallContext): GroupSummary => ({
  ...summary,
  topics: summary.topics.filter((topic) => maySee(context, "topic", topic)),
});

/** Returns the topics for `GroupSummary.topics`. */
export function topicsOf(group: GroupInfo): string[] {
  const topics = new Set(group.topics.filter((topic) => !isPattern(topic)));
  const seen = new Set<readonly string[]>();
  for (const member of group.members.values()) {
    if (seen.has(member.topics)) continue;
    seen.add(member.topics);
    for (const topic of member.topics) topics.add(topic);
  }
  return [...topics].sort();
}

function describeMembers({ clock }: Routing, group: GroupInfo, runner: GroupRunner | undefined): DescribedMember[] {
  const nowMs = clock.monotonicMs();
  const owned = new Map<string, number>();
  for (const { memberId } of group.owners.values()) owned.set(memberId, (owned.get(memberId) ?? 0) + 1);
  return [...group.members.values()]
    .sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
    .map(({ details: _, ...member }): DescribedMember => {
      const session = runner?.session(member.memberId);
      return {
        ...member,
        address: session?.stream?.address ?? "",
        silentMs: session === undefined ? 0 : Math.max(0, Math.round(nowMs - session.lastHeartbeatMs)),
        partitions: owned.get(member.memberId) ?? 0,
      };
    });
}

interface GroupPartition extends TopicPartition {
  readonly id: ReplicaSetId;
}

/** Returns the partitions of the group's topics, sorted by topic and partition. Begins after the partition `after`. */
export function partitionsOf(
  { view }: Routing,
  group: GroupInfo,
  runner: GroupRunner | undefined,
  after: TopicPartition,
): GroupPartition[] {
  const names = new Set(topicsOf(group));
  for (const id of [...group.owners.keys(), ...(runner?.target?.keys() ?? [])]) {
    const topic = view.partitionOf(id)?.topic.name;
    if (topic !== undefined) names.add(topic);
  }
  const patterns = [...new Set([...group.topics, ...[...group.members.values()].map(({ pattern }) => pattern)])]
    .filter(isPattern)
    .map(subscriptionMatcher);
  const topics = view
    .topics()
    .filter(({ name }) => name >= after.topic && (names.has(name) || patterns.some((matches) => matches(name))));
  const partitions = topics.flatMap(({ name, assignments }) =>
    assignments.map(({ partition, replicaSetId }) => ({ topic: name, partition, id: replicaSetId })),
  );
  return partitions.filter(({ topic, partition }) => topic !== after.topic || partition > after.partition);
}

async function describePartitions(
  routing: Routing,
  group: GroupInfo,
  runner: GroupRunner | undefined,
  partitions: readonly GroupPartition[],
  context: CallContext,
): Promise<DescribedPartition[]> {
  const queries = partitions.map(({ topic, partition }) => ({ topic, partition, group: group.name, owner: undefined }));
  // These queries are new requests. They may be forwarded to the leaders of the partitions even if another broker
  // forwarded the request for the description.
  const call = { ...context, forwarded: false };
  const [offsets, waits] = await Promise.all([
    shownOffsets(routing, queries, (others) => committedOffsets(routing, others, call), call),
    findWaits(routing, partitions, { group }, context),
  ]);
  return partitions.map(({ topic, partition, id }, i): DescribedPartition => {
    const owner = group.owners.get(id);
    const next = runner?.target?.get(id);
    // A protocol's clients lock a child before they may read it, and those that store no offsets do not wait.
    const mayWait = group.protocol === undefined ? owner === undefined : waits[i]?.hasOffset === true;
    const wait = mayWait ? waits[i] : undefined;
    return {
      topic,
      partition,
      ...(wait !== undefined && { waitsFor: wait }),
      owner,
      nextMemberId: next === owner?.memberId ? undefined : next,
      committed: offsets[i] as GroupOffset | QuireError,
    };
  });
}
