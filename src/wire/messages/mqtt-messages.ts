/** The messages of mqtt.proto. */
import type { GeneratedMessage } from "./generated-message.js";

export type ListMqttMappingsResponse = GeneratedMessage<"ListMqttMappingsResponse">;
export type SetMqttMappingsRequest = GeneratedMessage<"SetMqttMappingsRequest">;
export type SetMqttMappingsResponse = GeneratedMessage<"SetMqttMappingsResponse">;
