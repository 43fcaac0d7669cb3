/** Decides which offsets and groups have expired. Pure. */
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { GroupStep } from "./group-steps.ts";
import type { Membership } from "./membership.ts";
import { isHeld, type StoredGroup, type StoredOffset } from "./stored-group.ts";

export interface ExpiryFacts {
  /** The earliest possible cluster time. */
  readonly nowMs: number;
  readonly retentionMs: number;
  /** The log index through which the state is applied. */
  readonly appliedIndex: number;
  /** Returns the topic of a partition; undefined if this broker does not know it. */
  readonly topicOf: (partition: ReplicaSetId) => string | undefined;
  readonly isDeleted: (partition: ReplicaSetId) => boolean;
}

/** A group without offsets is still listed for this time after its last member has left. */
const EMPTY_GROUP_MS = 600_000;

type Members = Pick<Membership, "state" | "isIdle" | "subscribedTopics">;

/**
 * Returns the steps that remove the expired offsets of a group, those of deleted topics, and the group itself if
 * nothing is left. The steps spare offsets that are committed in the meantime.
 */
export function expirySteps(
  id: string,
  group: StoredGroup,
  members: Members | undefined,
  facts: ExpiryFacts,
): GroupStep[] {
  const hasExpired = expiryRule(group, members, facts);
  const partitions = [...group.offsets]
    .filter(([partition, offset]) => facts.isDeleted(partition) || (hasExpired(offset) && !isHeld(group, partition)))
    .map(([partition]) => partition);
  const steps: GroupStep[] = [];
  if (partitions.length > 0)
    steps.push({ kind: "delete-offsets", group: id, partitions, throughIndex: facts.appliedIndex });
  const isEmpty = (members?.isIdle ?? true) && (group.membership?.members.size ?? 0) === 0;
  const isUnused = isEmpty && partitions.length === group.offsets.size && group.held.size === 0;
  if (isUnused && (group.membership?.changedMs ?? 0) + Math.min(EMPTY_GROUP_MS, facts.retentionMs) <= facts.nowMs)
    steps.push({ kind: "delete", group: id, ifUnused: true });
  return steps;
}

function expiryRule(
  { membership }: StoredGroup,
  members: Members | undefined,
  { nowMs, retentionMs, topicOf }: ExpiryFacts,
): (offset: StoredOffset) => boolean {
  const isOld = (offset: StoredOffset, sinceMs: number): boolean =>
    Math.max(offset.committedMs, sinceMs) + (offset.retentionMs ?? retentionMs) <= nowMs;
  if (members === undefined || members.state === "Empty") {
    // The last member has just left, and the time of that is not stored yet.
    if (membership !== undefined && membership.members.size > 0) return () => false;
    return (offset) => isOld(offset, membership?.changedMs ?? 0);
  }
  const topics = members.state === "Stable" ? members.subscribedTopics() : undefined;
  return (offset) => {
    const topic = topicOf(offset.replicaSetId);
    return topics !== undefined && topic !== undefined && !topics.has(topic) && isOld(offset, 0);
  };
}
