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
} from "../model/descriptions.js";
export type {
  ChangedMappings as ChangedMqttMappings,
  Mapping as MqttMapping,
  MappingTable as MqttMappings,
} from "../model/mapping.js";
export type { MqttAdmin, MqttMapOptions, MqttMappingsRequest } from "./mqtt.js";
export type {
  MqttClientsOptions,
  MqttGroupsOptions,
  MqttPage,
  MqttRetainedOptions,
  MqttRetainedPage,
} from "./mqtt-lists.js";
export type { MqttMappingRequest, MqttPlace } from "./mqtt-mappings.js";
