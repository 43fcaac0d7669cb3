/** The messages of mqtt.proto. */
import type { GeneratedMessage } from "./generated-message.js";

export type ListMqttMappingsResponse = GeneratedMessage<"ListMqttMappingsResponse">;
export type SetMqttMappingsRequest = GeneratedMessage<"SetMqttMappingsRequest">;
export type SetMqttMappingsResponse = GeneratedMessage<"SetMqttMappingsResponse">;
export type GetMqttSummaryResponse = GeneratedMessage<"GetMqttSummaryResponse">;
export type ListMqttClientsRequest = GeneratedMessage<"ListMqttClientsRequest">;
export type ListMqttClientsResponse = GeneratedMessage<"ListMqttClientsResponse">;
export type GetMqttClientRequest = GeneratedMessage<"GetMqttClientRequest">;
export type GetMqttClientResponse = GeneratedMessage<"GetMqttClientResponse">;
export type DeleteMqttSessionRequest = GeneratedMessage<"DeleteMqttSessionRequest">;
export type ListMqttSharedGroupsRequest = GeneratedMessage<"ListMqttSharedGroupsRequest">;
export type ListMqttSharedGroupsResponse = GeneratedMessage<"ListMqttSharedGroupsResponse">;
export type GetMqttSharedGroupRequest = GeneratedMessage<"GetMqttSharedGroupRequest">;
export type GetMqttSharedGroupResponse = GeneratedMessage<"GetMqttSharedGroupResponse">;
export type ListMqttRetainedRequest = GeneratedMessage<"ListMqttRetainedRequest">;
export type ListMqttRetainedResponse = GeneratedMessage<"ListMqttRetainedResponse">;
export type DeleteMqttRetainedRequest = GeneratedMessage<"DeleteMqttRetainedRequest">;
export type DeleteMqttRetainedResponse = GeneratedMessage<"DeleteMqttRetainedResponse">;
