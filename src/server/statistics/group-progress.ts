import { type GroupReport, OTHER_TOPICS } from "../../core/links/broker-report.ts";
import { readsWithoutOwners } from "./group-facts.ts";
import type { GroupState, Snapshot } from "./snapshot.ts";

export interface StalledAt {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly sinceMs: number;
}

/** The progress of a consumer group in all its topics, or in one of them. */
export interface GroupProgress {
  readonly group: GroupState;
  /** The topics in which the group has committed offsets, sorted. */
  readonly topics: readonly string[];
  /** Undefined while the leader of a partition does not report it. */
  readonly lagRecords: number | undefined;
  /** Undefined while it is unknown in one of the partitions. */
  readonly lagMs: number | undefined;
  readonly recordsPerSecond: number;
  /**
   * The partition in which the group has made no progress for the longest time. Partitions with an owner come first,
   * because they have a stuck consumer.
   */
  readonly stalled: StalledAt | undefined;
}

/** The progress in all topics. A `GroupState` belongs to one snapshot, so its progress does not change. */
const inAllTopics = new WeakMap<GroupState, GroupProgress>();

/** Returns the progress of a group. @param topic limits the result to one topic */
export function progressOf(group: GroupState, snapshot: Pick<Snapshot, "topics">, topic?: string): GroupProgress {
  if (topic !== undefined) return combine(group, snapshot, topic);
  return inAllTopics.getOrInsertComputed(group, () => combine(group, snapshot));
}

/** Returns the id of the member that owns a partition. */
export function ownerOf(
  { info }: GroupState,
  { topic, partition }: Pick<StalledAt, "topic" | "partition">,
  { topics }: Pick<Snapshot, "topics">,
): string | undefined {
  const replicaSetId = topics.get(topic)?.topic.assignments[partition]?.replicaSetId;
  return replicaSetId === undefined ? undefined : info.owners.get(replicaSetId)?.memberId;
}

/** Whether records wait in a partition without an owner, for example in a topic that the group no longer reads. */
export const isUnread = (
  group: GroupState,
  { topic, stalledPartition: partition }: GroupReport,
  snapshot: Pick<Snapshot, "topics">,
): boolean =>
  partition !== undefined &&
  ownerOf(group, { topic, partition }, snapshot) === undefined &&
  !readsWithoutOwners(group.info, topic);

/** Returns the partition in which the group has made no progress for the longest time. */
export const longestStalled = (reports: readonly GroupReport[]): StalledAt | undefined =>
  reports.reduce<StalledAt | undefined>(longerStalled, undefined);

function combine(group: GroupState, snapshot: Pick<Snapshot, "topics">, topic?: string): GroupProgress {
  const reports = topic === undefined ? group.reports : group.reports.filter((report) => report.topic === topic);
  const topics = [...new Set(reports.map((report) => report.topic))].filter((name) => name !== OTHER_TOPICS).sort();
  // A leader that does not report may be the only one that knows the group's offsets in a topic.
  const read = topic === undefined ? [...topics, ...group.info.topics] : [topic];
  const isSummedUp = topic !== undefined && group.reports.some((report) => report.topic === OTHER_TOPICS);
  const isKnown =
    !isSummedUp &&
    group.info.kafka?.isComplete !== false &&
    read.every((name) => snapshot.topics.get(name)?.isReported !== false);
  return {
    group,
    topics,
    lagRecords: isKnown ? reports.reduce((sum, { lagRecords }) => sum + lagRecords, 0) : undefined,
    lagMs:
      isKnown && reports.every(({ lagMs }) => lagMs !== undefined)
        ? reports.reduce((max, { lagMs = 0 }) => Math.max(max, lagMs), 0)
        : undefined,
    recordsPerSecond: reports.reduce((sum, { recordsPerSecond }) => sum + recordsPerSecond, 0),
    stalled: longestStalled(reports.filter((report) => !isUnread(group, report, snapshot))) ?? longestStalled(reports),
  };
}

function longerStalled(
  stalled: StalledAt | undefined,
  { topic, stalledPartition, stalledOffset, stalledSinceMs }: GroupReport,
): StalledAt | undefined {
  if (stalledPartition === undefined || (stalled !== undefined && stalled.sinceMs <= stalledSinceMs)) return stalled;
  return { topic, partition: stalledPartition, offset: stalledOffset, sinceMs: stalledSinceMs };
}
