/** The messages of quire/v1/admin.proto, quire/v1/cluster.proto and quire/v1/replica.proto. */
import { CLEANUPS, type Cleanup } from "../../base/topics/cleanup.js";
import { TIMESTAMP_TYPES, type TimestampType } from "../../base/topics/timestamp-type.js";
import type { GeneratedMessage } from "./generated-message.js";

export const FlushMode = { unspecified: 0, batch: 1, interval: 2 } as const;

const CLEANUP_NUMBERS: Readonly<Record<Cleanup, number>> = { delete: 1, compact: 2, "compact-delete": 3 };

export const cleanupNumber = (cleanup: Cleanup | undefined): number => (cleanup === undefined ? 0 : CLEANUP_NUMBERS[cleanup]);

/** Returns undefined for CLEANUP_UNSPECIFIED, and for a number that this release does not know. */
export const cleanupFrom = (value: number | undefined): Cleanup | undefined => CLEANUPS.find((cleanup) => CLEANUP_NUMBERS[cleanup] === value);

const TIMESTAMP_TYPE_NUMBERS: Readonly<Record<TimestampType, number>> = { create: 1, append: 2 };

export const timestampTypeNumber = (type: TimestampType | undefined): number => (type === undefined ? 0 : TIMESTAMP_TYPE_NUMBERS[type]);

/** Returns undefined for TIMESTAMP_TYPE_UNSPECIFIED, and for a number that this release does not know. */
export const timestampTypeFrom = (value: number | undefined): TimestampType | undefined =>
  TIMESTAMP_TYPES.find((type) => TIMESTAMP_TYPE_NUMBERS[type] === value);

export type ReplicaStateMessage = GeneratedMessage<"ReplicaState">;
export type TopicMessage = GeneratedMessage<"Topic">;
export type TopicSettingsMessage = GeneratedMessage<"TopicSettings">;
export type PartitionMessage = GeneratedMessage<"Partition">;
export type CreateTopicRequest = GeneratedMessage<"CreateTopicRequest">;
export type CreateTopicResponse = GeneratedMessage<"CreateTopicResponse">;
export type GetTopicRequest = GeneratedMessage<"GetTopicRequest">;
export type GetTopicResponse = GeneratedMessage<"GetTopicResponse">;
export type ListTopicsRequest = GeneratedMessage<"ListTopicsRequest">;
export type ListTopicsResponse = GeneratedMessage<"ListTopicsResponse">;
export type UpdateTopicRequest = GeneratedMessage<"UpdateTopicRequest">;
export type UpdateTopicResponse = GeneratedMessage<"UpdateTopicResponse">;
export type DeleteTopicRequest = GeneratedMessage<"DeleteTopicRequest">;
export type TransferLeaderRequest = GeneratedMessage<"TransferLeaderRequest">;
export type TrimRecordsRequest = GeneratedMessage<"TrimRecordsRequest">;
export type TrimRecordsResponse = GeneratedMessage<"TrimRecordsResponse">;

export type GetMetadataRequest = GeneratedMessage<"GetMetadataRequest">;
export type GetMetadataResponse = GeneratedMessage<"GetMetadataResponse">;
export type MetadataMessage = GeneratedMessage<"Metadata">;
export type ClientLimits = GeneratedMessage<"ClientLimits">;
export type BrokerMetadata = GeneratedMessage<"BrokerMetadata">;
export type TopicMetadata = GeneratedMessage<"TopicMetadata">;
export type PartitionMetadata = GeneratedMessage<"PartitionMetadata">;
export type WatchMetadataRequest = GeneratedMessage<"WatchMetadataRequest">;
export type WatchMetadataResponse = GeneratedMessage<"WatchMetadataResponse">;
export type MetadataDelta = Extract<WatchMetadataResponse, { readonly change: "delta" }>["delta"];
export type TopicPartitionsMetadata = MetadataDelta["partitions"][number];
export type DescribeClusterResponse = GeneratedMessage<"DescribeClusterResponse">;
export type IncompleteReplicaMessage = GeneratedMessage<"IncompleteReplica">;
export type BrokerDescription = GeneratedMessage<"BrokerDescription">;
export type RaiseFeatureLevelResponse = GeneratedMessage<"RaiseFeatureLevelResponse">;
