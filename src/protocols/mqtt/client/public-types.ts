/** The types that the package exports for MQTT. */

export type {
  MqttClient,
  MqttClientDetail,
  MqttCounts,
  MqttGaps,
  MqttMessage,
  MqttOrder,
  MqttSelection,
  MqttSharedGroup,
  MqttSharedGroupDetail,
  MqttSubscription,
  MqttSummary,
  MqttTotals,
} from "../model/descriptions.ts";
export type {
  ChangedMappings as ChangedMqttMappings,
  Mapping as MqttMapping,
  MappingTable as MqttMappings,
} from "../model/mapping.ts";
export type { MqttAdmin, MqttMapOptions, MqttMappingsRequest } from "./mqtt.ts";
export type {
  MqttClientsOptions,
  MqttGroupsOptions,
  MqttPage,
  MqttRetainedOptions,
  MqttRetainedPage,
} from "./mqtt-lists.ts";
export type { MqttMappingRequest, MqttPlace } from "./mqtt-mappings.ts";
