/** The messages of queue.proto, and the names of its enums. */
import type { GeneratedMessage } from "./generated-message.js";

export type TakeRequest = GeneratedMessage<"TakeRequest">;
export type TakeResponse = GeneratedMessage<"TakeResponse">;
export type SettleRequest = GeneratedMessage<"SettleRequest">;
export type SettleResponse = GeneratedMessage<"SettleResponse">;
export type JobResult = GeneratedMessage<"JobResult">;
export type WorkRequest = GeneratedMessage<"WorkRequest">;
export type WorkOpen = GeneratedMessage<"WorkOpen">;
export type WorkResponse = GeneratedMessage<"WorkResponse">;
export type SettlementResult = GeneratedMessage<"SettlementResult">;
export type RenewLeasesRequest = GeneratedMessage<"RenewLeasesRequest">;
export type WatchJobsRequest = GeneratedMessage<"WatchJobsRequest">;
export type WatchJobsResponse = GeneratedMessage<"WatchJobsResponse">;
export type ConfigureQueueRequest = GeneratedMessage<"ConfigureQueueRequest">;
export type ConfigureQueueResponse = GeneratedMessage<"ConfigureQueueResponse">;
export type DescribeQueueRequest = GeneratedMessage<"DescribeQueueRequest">;
export type DescribeQueueResponse = GeneratedMessage<"DescribeQueueResponse">;
export type ListQueuesRequest = GeneratedMessage<"ListQueuesRequest">;
export type ListQueuesResponse = GeneratedMessage<"ListQueuesResponse">;
export type DeleteQueueRequest = GeneratedMessage<"DeleteQueueRequest">;
export type DrainQueueRequest = GeneratedMessage<"DrainQueueRequest">;
export type DrainQueueResponse = GeneratedMessage<"DrainQueueResponse">;
export type ListJobsRequest = GeneratedMessage<"ListJobsRequest">;
export type ListJobsResponse = GeneratedMessage<"ListJobsResponse">;
export type CancelJobRequest = GeneratedMessage<"CancelJobRequest">;
export type CancelJobResponse = GeneratedMessage<"CancelJobResponse">;
export type ResolveDeadLettersRequest = GeneratedMessage<"ResolveDeadLettersRequest">;
export type ResolveDeadLettersResponse = GeneratedMessage<"ResolveDeadLettersResponse">;
export type SetScheduleRequest = GeneratedMessage<"SetScheduleRequest">;
export type SetScheduleResponse = GeneratedMessage<"SetScheduleResponse">;
export type ListSchedulesRequest = GeneratedMessage<"ListSchedulesRequest">;
export type ListSchedulesResponse = GeneratedMessage<"ListSchedulesResponse">;
export type DeleteScheduleRequest = GeneratedMessage<"DeleteScheduleRequest">;
export type JobMessage = GeneratedMessage<"Job">;
export type SettlementMessage = GeneratedMessage<"Settlement">;
export type LeaseMessage = GeneratedMessage<"Lease">;
export type LeasedJobsMessage = GeneratedMessage<"LeasedJobs">;
export type JobEventMessage = GeneratedMessage<"JobEvent">;
export type QueueMessage = GeneratedMessage<"Queue">;
export type ListedJobMessage = GeneratedMessage<"ListedJob">;
export type JobPlaceMessage = GeneratedMessage<"JobPlace">;
export type ScheduleMessage = GeneratedMessage<"Schedule">;

/** The position of each name is its number in the protocol. */
export const OUTCOMES = ["done", "fail", "retry", "deadLetter", "release", "progress"] as const;
export const JOB_STATE_NAMES = ["waiting", "delayed", "running", "retrying", "dead"] as const;
export const JOB_EVENT_KINDS = [undefined, "waiting", "started", "progress", "done", "failed", "lost", "dead", "expired", "cancelled", "duplicate"] as const;
