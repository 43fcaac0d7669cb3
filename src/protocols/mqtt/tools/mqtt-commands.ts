/**
 * The commands of MQTT. Every run of `quire` loads this table, so it imports its commands only when they are needed.
 */
import type { RuleCheck } from "../../../cli/access/rule-warnings.js";
import { type Commands, lazyGroup } from "../../../cli/command-line/command-table.js";

const commands: Commands = {
  status: async () => (await import("./commands/mqtt-sessions.js")).mqttStatusCommand,
  clients: async () => (await import("./commands/mqtt-sessions.js")).mqttClientsCommand,
  client: async () => (await import("./commands/mqtt-sessions.js")).mqttClientCommand,
  "delete-session": async () => (await import("./commands/mqtt-sessions.js")).mqttDeleteSessionCommand,
  groups: async () => (await import("./commands/mqtt-sessions.js")).mqttGroupsCommand,
  group: async () => (await import("./commands/mqtt-sessions.js")).mqttGroupCommand,
  retained: async () => (await import("./commands/mqtt-retained-messages.js")).mqttRetainedCommand,
  message: async () => (await import("./commands/mqtt-retained-messages.js")).mqttMessageCommand,
  "delete-retained": async () => (await import("./commands/mqtt-retained-messages.js")).mqttDeleteRetainedCommand,
  mappings: async () => (await import("./commands/mqtt-mappings.js")).mqttMappingsCommand,
  map: async () => (await import("./commands/mqtt-mappings.js")).mqttMapCommand,
  unmap: async () => (await import("./commands/mqtt-mappings.js")).mqttUnmapCommand,
  import: async () => (await import("./commands/mqtt-import.js")).mqttImportCommand,
};

export const mqttRuleCheck: RuleCheck = async (quire, added) =>
  (await import("./check-rules.js")).checkRules(quire, added);

export const mqttCommands: Commands = {
  mqtt: lazyGroup("mqtt", "Manage MQTT sessions, retained messages and mappings", commands),
};
