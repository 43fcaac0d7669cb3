import type { QuireError } from "../../base/errors.ts";
import type { Filter } from "../../base/filters/filter.ts";
import type { NodeId } from "../../base/ids.ts";
import type { PartitionWait } from "../../base/topics/partition-wait.ts";
import type { AssignmentStrategy, GroupMemberInfo, GroupOwner } from "../../core/cluster/group-info.ts";
import type { TopicPartition } from "../../core/cluster/view.ts";
import type { GroupOffset } from "./request-types.ts";

/** A `reconciling` consumer group has not reached its target assignment yet. */
export type GroupState = "empty" | "stable" | "reconciling";

export interface GroupSummary {
  readonly name: string;
  /** In a list of groups, undefined if the group coordinator did not report the state. */
  readonly state: GroupState | undefined;
  readonly members: number;
  /** The topics that members subscribe to by name, and the topic names in `GroupInfo.topics`. Sorted. */
  readonly topics: readonly string[];
  /** Undefined for a group without members. */
  readonly coordinator: NodeId | undefined;
  /** Undefined for a Kafka group, and for the group of a protocol. */
  readonly strategy: AssignmentStrategy | undefined;
  readonly filter?: Filter;
  /** See `GroupInfo.protocol`. */
  readonly protocol?: string;
  /** Present for a group of Kafka's clients. `KafkaGroup` in group.proto describes the fields. */
  readonly kafka?: { readonly protocol: string; readonly protocolType: string; readonly assignor: string };
}

export interface DescribedMember extends GroupMemberInfo {
  /** The remote address of the member's stream; empty if no stream is known. */
  readonly address: string;
  /** The time since the member's last message; 0 if it is unknown. */
  readonly silentMs: number;
  readonly partitions: number;
  /** Replaces the member id in a `GroupPlace`, if that id can be any text. */
  readonly place?: string;
}

export interface DescribedPartition extends TopicPartition {
  readonly owner: GroupOwner | undefined;
  /** The next owner of the partition; undefined if no other owner is planned or known. */
  readonly nextMemberId: string | undefined;
  readonly committed: GroupOffset | QuireError;
  /** Present while the partition is a child that the group may not read yet. */
  readonly waitsFor?: PartitionWait;
  /** The text that a Kafka consumer has committed with the offset. */
  readonly metadata?: string;
}

/**
 * The last member and the last partition in one part of a consumer group's description. The next part continues after
 * them, in sorted order.
 */
export interface GroupPlace extends TopicPartition {
  readonly memberId: string;
}

/** A part of a consumer group's description, with at most `PARTITIONS_MAX` partitions. */
export interface GroupDescription {
  readonly summary: GroupSummary;
  readonly members: readonly DescribedMember[];
  readonly partitions: readonly DescribedPartition[];
  /** The place after which the next part begins; `lastPlace` if this is the last part. */
  readonly next: GroupPlace;
}
