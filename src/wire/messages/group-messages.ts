/** The messages of quire/v1/group.proto. */
import type { GeneratedMessage } from "./generated-message.js";

export const AssignmentStrategyCode = { unspecified: 0, range: 1, uniform: 2, sticky: 3 } as const;
export const GroupStateCode = { unspecified: 0, empty: 1, stable: 2, reconciling: 3 } as const;

export type JoinRequest = GeneratedMessage<"JoinRequest">;
export type JoinResponse = GeneratedMessage<"JoinResponse">;
export type JoinEnter = Extract<JoinRequest, { readonly step: "enter" }>["enter"];
export type OwnedPartitionMessage = GeneratedMessage<"OwnedPartition">;
export type CommitOffsetsRequest = GeneratedMessage<"CommitOffsetsRequest">;
export type CommitOffsetsResponse = GeneratedMessage<"CommitOffsetsResponse">;
export type CommitAnswer = GeneratedMessage<"CommitAnswer">;
export type FetchOffsetsRequest = GeneratedMessage<"FetchOffsetsRequest">;
export type FetchOffsetsResponse = GeneratedMessage<"FetchOffsetsResponse">;
export type OffsetFetchAnswer = GeneratedMessage<"OffsetFetchAnswer">;
export type ListGroupsRequest = GeneratedMessage<"ListGroupsRequest">;
export type ListGroupsResponse = GeneratedMessage<"ListGroupsResponse">;
export type GroupSummaryMessage = GeneratedMessage<"GroupSummary">;
export type DescribeGroupRequest = GeneratedMessage<"DescribeGroupRequest">;
export type DescribeGroupResponse = GeneratedMessage<"DescribeGroupResponse">;
export type GroupMemberMessage = GeneratedMessage<"GroupMember">;
export type GroupPartitionMessage = GeneratedMessage<"GroupPartition">;
export type ResetOffsetsRequest = GeneratedMessage<"ResetOffsetsRequest">;
export type ResetOffsetsResponse = GeneratedMessage<"ResetOffsetsResponse">;
export type ResetAnswer = GeneratedMessage<"ResetAnswer">;
export type DeleteGroupRequest = GeneratedMessage<"DeleteGroupRequest">;
