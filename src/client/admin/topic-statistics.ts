import type { DisplayName } from "../../base/topics/display-name.ts";
import type { PartitionStatisticsMessage, TopicStatisticsMessage } from "../../wire/generated/messages.ts";
import type { PageOptions } from "./statistics-page.ts";
import type { TierStatistics } from "./tier-statistics.ts";

/** The rates at which records are written and read, over the last ten seconds. */
export interface Traffic {
  /** Records per second that producers have written. */
  readonly recordsIn: number;
  /** Bytes per second that producers have written, as stored: compressed, and without the headers of batches. */
  readonly bytesIn: number;
  /** Records per second that were sent to consumers. A record counts once for each consumer. */
  readonly recordsOut: number;
  /** Bytes per second that were sent to consumers, as stored. */
  readonly bytesOut: number;
}

export interface TopicStatistics {
  readonly topic: string;
  /** Present if Quire or a protocol has named the topic. */
  readonly display?: DisplayName;
  readonly partitions: number;
  /** The number of replicas of each partition (N). */
  readonly replicas: number;
  readonly writeQuorum: number;
  readonly readQuorum: number;
  /** The traffic of all partitions. Undefined while the leader of one of them does not report it. */
  readonly traffic: Traffic | undefined;
  /** The size of the leaders' copies of all partitions in bytes. Undefined while it is unknown. */
  readonly logBytes: number | undefined;
  /** The size of all replicas on all brokers in bytes. Undefined while it is unknown. */
  readonly diskBytes: number | undefined;
  /**
   * The part in the object store; the other sizes count only disks. Missing if there is none and tiering is off, or
   * while it is unknown.
   */
  readonly tier?: TierStatistics;
  /** The number of partitions without a known leader, which accept no records. */
  readonly leaderlessPartitions: number;
  /** The number of partitions with a replica whose broker is down or that lacks records. */
  readonly underReplicatedPartitions: number;
}

/** A partition. Everything after `replicaNodeIds` is undefined while its leader does not report it. */
export interface PartitionStatistics {
  readonly partition: number;
  /** The node id of the leader. Undefined if it is unknown. */
  readonly leaderNodeId: number | undefined;
  /** Present while the partition is parked. `leaderNodeId` then names the broker that stands in for the leader. */
  readonly parked?: true;
  /** Present while the partition moves: the node ids of the brokers that have its replicas afterwards. */
  readonly targetNodeIds?: readonly number[];
  /** The node ids of the brokers that have a replica. The first one is the preferred leader. */
  readonly replicaNodeIds: readonly number[];
  readonly traffic: Traffic | undefined;
  /** The size of the leader's copy in bytes. */
  readonly logBytes: number | undefined;
  /**
   * The part in the object store; the other sizes count only disks. Missing if there is none and tiering is off, or
   * while it is unknown.
   */
  readonly tier?: TierStatistics;
  /** The offset of the first record. */
  readonly earliest: number | undefined;
  /** The offset after the last committed record. */
  readonly latest: number | undefined;
  /** The node ids of the brokers whose replicas are down or lack records. */
  readonly incompleteNodeIds: readonly number[];
}

export interface ListTopicStatisticsOptions extends PageOptions {
  /** `traffic`: busiest first. `size`: largest on disk first. `health`: topics with problems first. Default: `name`. */
  readonly order?: "name" | "traffic" | "size" | "health";
  /** Leaves out the topics whose `display.isDerived` is true. Default: false. */
  readonly withoutDerived?: boolean;
  /** Selects the topics that have this `display.ownerTopic`. Default: all topics. */
  readonly ownerTopic?: string;
}

/** Copies the fields by name, because the protobuf decoder adds further properties for optional fields. @internal */
export function topicStatistics(message: TopicStatisticsMessage): TopicStatistics {
  const {
    topic,
    partitions,
    replicas,
    writeQuorum,
    readQuorum,
    logBytes,
    diskBytes,
    leaderlessPartitions,
    underReplicatedPartitions,
  } = message;
  const traffic = message.traffic ?? undefined;
  const tier = message.tier && { tier: message.tier };
  return {
    topic,
    partitions,
    replicas,
    writeQuorum,
    readQuorum,
    traffic,
    ...tier,
    ...(message.display && { display: message.display }),
    logBytes,
    diskBytes,
    leaderlessPartitions,
    underReplicatedPartitions,
  };
}

/** @internal */
export function partitionStatistics(message: PartitionStatisticsMessage): PartitionStatistics {
  const { partition, leaderNodeId, replicaNodeIds, reported, incompleteNodeIds } = message;
  const known = reported ? message : undefined;
  return {
    partition,
    leaderNodeId: leaderNodeId === 0 ? undefined : leaderNodeId,
    ...(message.parked && { parked: true }),
    replicaNodeIds,
    ...(message.targetNodeIds.length > 0 && { targetNodeIds: message.targetNodeIds }),
    traffic: known?.traffic ?? undefined,
    logBytes: known?.logBytes,
    ...(message.tier && { tier: message.tier }),
    earliest: known?.logStartOffset,
    latest: known?.highWatermark,
    incompleteNodeIds,
  };
}
