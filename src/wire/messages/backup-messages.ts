/** The messages of backup.proto. */
import type { GeneratedMessage } from "./generated-message.js";

export type PauseCommitsRequest = GeneratedMessage<"PauseCommitsRequest">;
export type PauseCommitsResponse = GeneratedMessage<"PauseCommitsResponse">;
export type ResumeCommitsRequest = GeneratedMessage<"ResumeCommitsRequest">;
export type ResumeCommitsResponse = GeneratedMessage<"ResumeCommitsResponse">;
export type BackupPartition = GeneratedMessage<"BackupPartition">;
export type CapturePartitionsRequest = GeneratedMessage<"CapturePartitionsRequest">;
export type CapturePartitionsResponse = GeneratedMessage<"CapturePartitionsResponse">;
export type CapturedPartition = GeneratedMessage<"CapturedPartition">;
export type CaptureJobsRequest = GeneratedMessage<"CaptureJobsRequest">;
export type CaptureJobsResponse = GeneratedMessage<"CaptureJobsResponse">;
export type RestoreJobsRequest = GeneratedMessage<"RestoreJobsRequest">;
export type ExportBatchesRequest = GeneratedMessage<"ExportBatchesRequest">;
export type ExportBatchesResponse = GeneratedMessage<"ExportBatchesResponse">;
export type ExportedBatch = GeneratedMessage<"ExportedBatch">;
export type ListMqttSourcesRequest = GeneratedMessage<"ListMqttSourcesRequest">;
export type ListMqttSourcesResponse = GeneratedMessage<"ListMqttSourcesResponse">;
export type ExportMqttRetainedRequest = GeneratedMessage<"ExportMqttRetainedRequest">;
export type ExportMqttRetainedResponse = GeneratedMessage<"ExportMqttRetainedResponse">;
export type RestoreMqttRetainedRequest = GeneratedMessage<"RestoreMqttRetainedRequest">;
export type RestoreMqttRetainedResponse = GeneratedMessage<"RestoreMqttRetainedResponse">;
export type ExportMqttSessionsRequest = GeneratedMessage<"ExportMqttSessionsRequest">;
export type ExportMqttSessionsResponse = GeneratedMessage<"ExportMqttSessionsResponse">;
export type StageMqttSessionsRequest = GeneratedMessage<"StageMqttSessionsRequest">;
export type RestoreMqttSessionsRequest = GeneratedMessage<"RestoreMqttSessionsRequest">;
export type RestoreMqttSessionsResponse = GeneratedMessage<"RestoreMqttSessionsResponse">;
