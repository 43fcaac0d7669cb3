/** The messages of operations.proto. */
import type { GeneratedMessage } from "./generated-message.js";

/** The names of `MovePhase`, in the order of their numbers, from 1. */
export const MOVE_PHASES = ["waiting", "copying", "switching"] as const;

export type SetBrokerStateRequest = GeneratedMessage<"SetBrokerStateRequest">;
export type GetBrokerStateRequest = GeneratedMessage<"GetBrokerStateRequest">;
export type GetBrokerStateResponse = GeneratedMessage<"GetBrokerStateResponse">;
export type PlanMovesRequest = GeneratedMessage<"PlanMovesRequest">;
export type PlanMovesResponse = GeneratedMessage<"PlanMovesResponse">;
export type PartitionTargetMessage = GeneratedMessage<"PartitionTarget">;
export type StartMovesRequest = GeneratedMessage<"StartMovesRequest">;
export type ListMovesRequest = GeneratedMessage<"ListMovesRequest">;
export type ListMovesResponse = GeneratedMessage<"ListMovesResponse">;
export type CancelMovesRequest = GeneratedMessage<"CancelMovesRequest">;
export type CancelMovesResponse = GeneratedMessage<"CancelMovesResponse">;
export type ThrottleMovesRequest = GeneratedMessage<"ThrottleMovesRequest">;
export type AttachTopicResponse = GeneratedMessage<"AttachTopicResponse">;
export type AttachTopicRequest = GeneratedMessage<"AttachTopicRequest">;
export type TakeOverStoreResponse = GeneratedMessage<"TakeOverStoreResponse">;
export type DescribeStoreResponse = GeneratedMessage<"DescribeStoreResponse">;
export type DescribeStoreRequest = GeneratedMessage<"DescribeStoreRequest">;
