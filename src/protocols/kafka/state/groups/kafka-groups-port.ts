/** The plain data that edges exchange with the coordinators of Kafka's groups. */

import { partitionOfKey } from "../../../../base/algorithms/murmur2.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { KAFKA_GROUPS_PARTITIONS, KAFKA_GROUPS_TOPIC } from "../../../../base/topics/coordinator-topic.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";

/** Returns the partition whose leader coordinates a group. */
export const kafkaCoordinatorOf = (groupId: string): TopicPartition => ({
  topic: KAFKA_GROUPS_TOPIC,
  partition: partitionOfKey(Buffer.from(groupId), KAFKA_GROUPS_PARTITIONS),
});

export interface KafkaGroupSettings {
  /** The time for which the first rebalance of an empty classic group waits for more members. */
  readonly initialRebalanceDelayMs: number;
  /** The time after which the offsets of an empty group expire, and those of topics to which no member subscribes. */
  readonly offsetsRetentionMs: number;
  /** The session timeout in groups of type `consumer`, whose members name none. */
  readonly sessionTimeoutMs: number;
}

/** The protocol by which members join: JoinGroup and SyncGroup, or ConsumerGroupHeartbeat. */
export type GroupType = "classic" | "consumer";

/**
 * Kafka's names. A classic group can have the first four states, a group of type `consumer` the first two and the last
 * two.
 */
export type KafkaGroupState =
  "Empty" | "Stable" | "PreparingRebalance" | "CompletingRebalance" | "Assigning" | "Reconciling";

/**
 * An answer that is part of a group's protocol, by Kafka's name. In contrast, a coordinator throws a QuireError if it
 * cannot answer: it does not lead, or it cannot write.
 */
export interface Refusal {
  readonly refusal:
    | "COORDINATOR_NOT_AVAILABLE"
    | "FENCED_INSTANCE_ID"
    | "FENCED_MEMBER_EPOCH"
    | "GROUP_ID_NOT_FOUND"
    | "GROUP_MAX_SIZE_REACHED"
    | "GROUP_SUBSCRIBED_TO_TOPIC"
    | "ILLEGAL_GENERATION"
    | "INCONSISTENT_GROUP_PROTOCOL"
    | "INVALID_COMMIT_OFFSET_SIZE"
    | "INVALID_GROUP_ID"
    | "INVALID_REQUEST"
    | "INVALID_SESSION_TIMEOUT"
    | "MEMBER_ID_REQUIRED"
    | "NON_EMPTY_GROUP"
    | "NOT_COORDINATOR"
    | "REBALANCE_IN_PROGRESS"
    | "STALE_MEMBER_EPOCH"
    | "UNKNOWN_MEMBER_ID"
    | "UNRELEASED_INSTANCE_ID"
    | "UNSUPPORTED_VERSION";
  /** Present if the name does not say enough, for example for a limit. */
  readonly message?: string;
}

/** The sender of a commit. A tool that is not a member has an empty member id and the generation -1. */
export interface Committer {
  readonly memberId: string;
  readonly instanceId: string | null;
  /** The generation of a classic group, or the member's epoch. */
  readonly generation: number;
  readonly isTransactional: boolean;
}

export interface OffsetToCommit {
  /** Identifies the partition. A topic that is created again has other ids, and therefore no offsets. */
  readonly replicaSetId: ReplicaSetId;
  readonly offset: number;
  /** -1 if the client has named none. */
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Replaces the retention of the settings for this offset. Only old clients name one. */
  readonly retentionMs?: number | undefined;
}

export interface KafkaGroupOffset extends TopicPartition {
  /** -1 if a transaction holds the group's first offset in this partition. */
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Whether an open transaction holds another offset. */
  readonly isHeld: boolean;
}

export interface KafkaGroupSummary {
  readonly groupId: string;
  /** A group that only has offsets is `classic`, with an empty protocol type. */
  readonly type: GroupType;
  /** For example `consumer` or `connect`. */
  readonly protocolType: string;
  readonly state: KafkaGroupState;
}

export interface KafkaGroupDescription extends KafkaGroupSummary {
  /** The name of the assignment strategy; empty if none is chosen. */
  readonly protocol: string;
  /** The generation of a classic group, or the group's epoch. */
  readonly generation: number;
  readonly members: readonly KafkaMemberDescription[];
}

export interface KafkaMemberDescription {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  /** The subscribed topics and the assigned partitions. Both are empty unless the protocol type is `consumer`. */
  readonly topics: readonly string[];
  readonly partitions: readonly TopicPartition[];
  readonly sessionTimeoutMs?: number;
  /** The time since the member's last heartbeat. */
  readonly silentMs?: number;
}
