/** The messages of quire/v1/statistics.proto. */
import type { GeneratedMessage } from "./generated-message.js";

export const ProblemSeverityCode = { unspecified: 0, critical: 1, warning: 2 } as const;
export const TopicOrderCode = { unspecified: 0, name: 1, traffic: 2, size: 3, health: 4 } as const;
export const GroupOrderCode = { unspecified: 0, name: 1, lagTime: 2, lagRecords: 3 } as const;
export const QueueOrderCode = { unspecified: 0, name: 1, oldestWaiting: 2, waiting: 3, dead: 4 } as const;

export type TrafficMessage = GeneratedMessage<"Traffic">;
export type GetClusterStatisticsResponse = GeneratedMessage<"GetClusterStatisticsResponse">;
export type BrokerStatisticsMessage = GeneratedMessage<"BrokerStatistics">;
export type ProblemMessage = GeneratedMessage<"Problem">;
export type ListTopicStatisticsRequest = GeneratedMessage<"ListTopicStatisticsRequest">;
export type ListTopicStatisticsResponse = GeneratedMessage<"ListTopicStatisticsResponse">;
export type TopicStatisticsMessage = GeneratedMessage<"TopicStatistics">;
export type ListPartitionStatisticsRequest = GeneratedMessage<"ListPartitionStatisticsRequest">;
export type ListPartitionStatisticsResponse = GeneratedMessage<"ListPartitionStatisticsResponse">;
export type PartitionStatisticsMessage = GeneratedMessage<"PartitionStatistics">;
export type ListGroupStatisticsRequest = GeneratedMessage<"ListGroupStatisticsRequest">;
export type ListGroupStatisticsResponse = GeneratedMessage<"ListGroupStatisticsResponse">;
export type GroupStatisticsMessage = GeneratedMessage<"GroupStatistics">;
export type StalledPartitionMessage = GeneratedMessage<"StalledPartition">;
export type ListQueueStatisticsRequest = GeneratedMessage<"ListQueueStatisticsRequest">;
export type ListQueueStatisticsResponse = GeneratedMessage<"ListQueueStatisticsResponse">;
export type QueueStatisticsMessage = GeneratedMessage<"QueueStatistics">;
export type GetHistoryRequest = GeneratedMessage<"GetHistoryRequest">;
export type GetHistoryResponse = GeneratedMessage<"GetHistoryResponse">;
