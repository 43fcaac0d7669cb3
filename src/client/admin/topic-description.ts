import type { ScopedName } from "../../base/queues/served-queue.ts";
import type { DisplayName } from "../../base/topics/display-name.ts";
import type { Growth } from "../../base/topics/growth.ts";
import type { TopicMessage } from "../../wire/generated/messages.ts";
import { growthsFrom } from "../../wire/messages/admin-messages.ts";
import { settingsFrom } from "../../wire/messages/topic-settings-message.ts";
import type { CallLimits } from "../connection/calls.ts";
import { type ReplicaDescription, replicaDescription } from "./cluster-description.ts";

/**
 * The settings of a topic. Missing settings get their defaults in a new topic, and stay unchanged in an update. The
 * configuration of the brokers can change the defaults.
 */
export interface TopicSettings {
  /**
   * The age in milliseconds after which records may be deleted. 1 s to 100 years, or 0 for no limit. Default: 7 days.
   * The age counts from the time at which the cluster accepted the record, not from the record's timestamp.
   */
  readonly retentionMs?: number;
  /**
   * The size in bytes above which a partition deletes its oldest records. 1 MiB to 1 PiB, or 0 (default) for no limit.
   * A partition can be larger, because its size is checked at intervals and only whole segments are deleted.
   */
  readonly retentionBytes?: number;
  /** The size in bytes at which a partition begins a new segment file. 1 MiB to 1 GiB; default 128 MiB. */
  readonly segmentBytes?: number;
  /**
   * The age in milliseconds at which a partition begins a new segment file. 1 s to 100 years, or 0 for no limit.
   * Default: 7 days.
   */
  readonly segmentAgeMs?: number;
  /**
   * Determines when a replica syncs records to its disk.
   * - `batch` (default): before it acknowledges them.
   * - `interval`: every `flushIntervalMs`. Records that were acknowledged since the last sync can be lost if W replicas
   *   (`writeQuorum`) lose power at the same time.
   */
  readonly flush?: "batch" | "interval";
  /** The time in milliseconds between syncs, with `flush: "interval"`. 1 to 60,000; default 1,000. */
  readonly flushIntervalMs?: number;
  /** The maximum size of a batch in bytes. 1 KiB to 2 MiB; default 2 MiB. A broker can have a lower limit. */
  readonly batchBytesMax?: number;
  /**
   * The maximum size of a record in bytes, with its key and headers. 1 KiB to 17 MiB, or 0 (default) for the limit of
   * the brokers, which is at most 1 MiB. A batch may exceed `batchBytesMax` as far as the largest record needs.
   */
  readonly recordBytesMax?: number;
  /**
   * Determines which records are removed. The offsets of the others never change.
   * - `delete` (default): the oldest records, by `retentionMs` and `retentionBytes`.
   * - `compact`: records that have a later record with the same key. Retention does not apply.
   * - `compact-delete`: both.
   */
  readonly cleanup?: "delete" | "compact" | "compact-delete";
  /** The minimum age in milliseconds of a record that compaction removes. 0 (default) to 100 years. */
  readonly compactionLagMs?: number;
  /**
   * The time in milliseconds for which a tombstone stays after compaction has removed the earlier records of its key. 1
   * s to 100 years; default 24 hours.
   */
  readonly tombstoneRetentionMs?: number;
  /**
   * Whether records are uploaded to the cluster's object store (`tiering.store`). Uploaded records stay readable when
   * this is turned off. `retentionMs` and `retentionBytes` apply to both tiers together. Default: false. A description
   * lacks the setting if the topic was never tiered.
   */
  readonly tiered?: boolean;
  /**
   * The age in milliseconds after which uploaded records may be deleted from the disks of the brokers. 1 s to 100
   * years, or 0 (default) for no limit. A limit turns `tiered` on, unless the same call sets that too.
   */
  readonly localRetentionMs?: number;
  /**
   * Like `localRetentionMs`, for the bytes that each replica keeps on its disk. 1 MiB to 1 PiB, or 0 (default) for no
   * limit.
   */
  readonly localRetentionBytes?: number;
  /**
   * Determines the timestamp of new records. A description lacks the setting if it was never set.
   * - `create` (default): the one that the producer sets.
   * - `append`: the time at which the leader accepts the record, like Kafka's `LogAppendTime`.
   */
  readonly timestampType?: "create" | "append";
}

export interface CreateTopicOptions extends CallLimits {
  /** The number of partitions. 1 to 10,000; default 1. */
  readonly partitions?: number;
  /** The number of replicas of each partition (N). Default: 3, or the number of brokers if there are fewer. */
  readonly replicas?: number;
  /** The number of replicas that must have a record on disk before it is committed (W). Default: the majority. */
  readonly writeQuorum?: number;
  /**
   * The number of replicas that must take part in an election and confirm a linearizable read (R). Default: the
   * majority.
   */
  readonly readQuorum?: number;
  readonly settings?: TopicSettings;
  /** Whether to check the request without creating the topic. Default: false. */
  readonly validateOnly?: boolean;
  /**
   * Whether to return an existing topic with this name instead of failing with TOPIC_ALREADY_EXISTS. Its settings can
   * differ from the requested ones. An existing topic needs only the permission to describe it. Default: false.
   */
  readonly ifNotExists?: boolean;
}

export interface UpdateTopicOptions extends CallLimits {
  /** The new number of partitions. It cannot be lower than before. */
  readonly partitions?: number;
  /**
   * Whether the records of each key stay in order when the key moves to a new partition. `partitions` must then be a
   * multiple of the present number. The call resolves when all new partitions accept records. Default: false.
   */
  readonly keepOrder?: boolean;
  /**
   * With `keepOrder`, for the copy of a topic: the fence of each present partition, at most its end offset. Nobody may
   * write to the topic meanwhile. Default: each leader writes a fence at the end of its partition.
   */
  readonly fences?: readonly number[];
  /**
   * The new number of replicas of each partition (N). W and R then default to the majority. The replicas are added or
   * removed after the call; `Quire.admin.waitForMoves` waits for that.
   */
  readonly replicas?: number;
  /** The number of replicas that must have a record on disk before it is committed (W). */
  readonly writeQuorum?: number;
  /** The number of replicas that must take part in an election and confirm a linearizable read (R). */
  readonly readQuorum?: number;
  readonly settings?: TopicSettings;
}

export interface PartitionDescription {
  readonly partition: number;
  /** The node ids of the brokers that have a replica. The first one is the preferred leader. */
  readonly replicas: readonly number[];
  /** Present while the partition moves: the node ids of the brokers that have its replicas afterwards. */
  readonly target?: readonly number[];
  /** The node id of the leader. Undefined if it is unknown. */
  readonly leader: number | undefined;
  readonly term: number;
  /**
   * The condition of each replica, in the order of `replicas`. Present only if `DescribeTopicOptions.replicaStates` was
   * true.
   */
  readonly replicaStates?: readonly ReplicaDescription[];
  /**
   * The N, W and R that the partition uses now, if they are known to differ from those of the topic, because a change
   * is not in effect yet. Present only together with `replicaStates`, and with
   * `ListTopicsOptions.quorumsInEffect`.
   */
  readonly quorumsInEffect?: Pick<TopicDescription, "replicas" | "writeQuorum" | "readQuorum">;
}

export interface TopicDescription {
  readonly name: string;
  /** The unique id of the topic. A later topic with the same name has another id. */
  readonly topicId: string;
  /** The number of partitions, which can only increase. */
  readonly partitions: number;
  /**
   * The number of replicas of each partition (N). This number and the next two are the requested ones; see
   * `PartitionDescription.quorumsInEffect`.
   */
  readonly replicas: number;
  /** The number of replicas that must have a record on disk before it is committed (W). */
  readonly writeQuorum: number;
  /** The number of replicas that must take part in an election and confirm a linearizable read (R). */
  readonly readQuorum: number;
  readonly settings: TopicSettings;
  /** The time of creation, in milliseconds since 1970. */
  readonly createdMs: number;
  /** The version of the topic, which increases with every change. */
  readonly version: number;
  readonly partitionStates: readonly PartitionDescription[];
  /** The additions of partitions with `keepOrder`, oldest first. Absent if there are none. */
  readonly growths?: readonly Growth[];
  /** Present if the topic holds the messages of an AMQP queue, and is deleted with it. */
  readonly amqpQueue?: ScopedName;
  /** Present if Quire or a protocol has named the topic. */
  readonly display?: DisplayName;
}

export interface DescribeTopicOptions extends CallLimits {
  /**
   * Whether to return the condition of each replica (`PartitionDescription.replicaStates`). The request can then take a
   * few seconds if a replica is incomplete. Default: false.
   */
  readonly replicaStates?: boolean;
}

export interface ListTopicsOptions extends CallLimits {
  /** Selects the topics whose names begin with this text. Default: all topics. */
  readonly prefix?: string;
  /**
   * Whether to return `PartitionDescription.quorumsInEffect`. The request can then take a few seconds if a broker
   * hangs. Default: false.
   */
  readonly quorumsInEffect?: boolean;
}

/** @internal */
export function topicDescription(topic: TopicMessage): TopicDescription {
  const { partitionStates, settings, amqpQueue, display, growths, ...rest } = topic;
  return {
    ...rest,
    ...(amqpQueue && { amqpQueue }),
    ...(display && { display }),
    ...growthsFrom(growths),
    settings: settingsFrom<TopicSettings>(settings),
    partitionStates: partitionStates.map(
      ({ partition, replicaNodeIds, leaderNodeId, term, replicaStates, targetNodeIds, quorumsInEffect }) => ({
        partition,
        replicas: replicaNodeIds,
        ...(targetNodeIds.length > 0 && { target: targetNodeIds }),
        leader: leaderNodeId === 0 ? undefined : leaderNodeId,
        term,
        ...(replicaStates.length > 0 && { replicaStates: replicaStates.map(replicaDescription) }),
        ...(quorumsInEffect && { quorumsInEffect: { ...quorumsInEffect } }),
      }),
    ),
  };
}
