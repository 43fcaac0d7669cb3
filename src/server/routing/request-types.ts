/**
 * Requests and answers that `RemoteBroker` shares with the functions of this folder. It cannot import those, because
 * they use it.
 */
import type { NodeId, Offset } from "../../base/ids.ts";
import type { Position, ReadTarget } from "../../core/broker/data-plane-port.ts";
import type { CommittedOffset } from "../../core/broker/group-offsets/group-offsets-port.ts";
import type { PartitionLeader, TopicInfo, TopicPartition } from "../../core/cluster/view.ts";

/** A topic with the leaders of its partitions, as one broker's cluster view shows them. */
export interface TopicDescription extends Omit<TopicInfo, "assignments"> {
  readonly partitionStates: readonly PartitionDescription[];
}

export interface PartitionDescription {
  readonly partition: number;
  /** The brokers with a replica, the preferred leader first. */
  readonly replicas: readonly NodeId[];
  /** Present while the partition moves: the brokers that have the replicas afterwards. */
  readonly target?: readonly NodeId[];
  readonly leader: PartitionLeader | undefined;
}

export interface CommitResult {
  /** The committed offset after the request. */
  readonly offset: Offset;
  /** The leader that answered. */
  readonly leader: PartitionLeader;
}

/** A committed offset, with the leader that answered. */
export interface GroupOffset extends Omit<CommittedOffset, "term" | "nextOffset"> {
  readonly leader: PartitionLeader;
}

/** Selects groups by name, in sorted order. */
export interface GroupSelection {
  readonly prefix: string;
  /** The name after which the selection begins; undefined to begin with the first name. */
  readonly after: string | undefined;
  readonly countMax: number;
}

export interface OffsetQuery extends TopicPartition, Pick<ReadTarget, "uncommitted"> {
  readonly position: Position;
}

export interface ListedOffset {
  readonly offset: Offset;
  /**
   * The largest timestamp of the batch that a search by timestamp has found. Undefined for other positions, and if no
   * batch was found.
   */
  readonly timestampMs: number | undefined;
  /** The leader that answered. */
  readonly leader: PartitionLeader;
}

/** The lowest versions that a cluster view must have. */
export interface ViewVersions {
  /** See `IdentityView.version`. */
  readonly accessVersion: number;
  /** See `GroupsView.newestGeneration`. */
  readonly generation: number;
  readonly featureLevel: number;
  /** See `MappingTable.version`. */
  readonly mqttVersion: number;
  /** Empty if no topic matters. */
  readonly topic: string;
  readonly topicId: string;
  /** 0 if the topic with this id is deleted. */
  readonly topicVersion: number;
}
