/**
 * The commands of MQTT. Every run of `quire` loads this table, so it imports its commands only when they are needed.
 */
import type { RuleCheck } from "../../../cli/access/rule-warnings.ts";
import { type Commands, lazyGroup } from "../../../cli/command-line/command-table.ts";

const commands: Commands = {
  status: async () => (await import("./commands/mqtt-sessions.ts")).mqttStatusCommand,
  clients: async () => (await import("./commands/mqtt-sessions.ts")).mqttClientsCommand,
  client: async () => (await import("./commands/mqtt-sessions.ts")).mqttClientCommand,
  "delete-session": async () => (await import("./commands/mqtt-sessions.ts")).mqttDeleteSessionCommand,
  groups: async () => (await import("./commands/mqtt-sessions.ts")).mqttGroupsCommand,
  group: async () => (await import("./commands/mqtt-sessions.ts")).mqttGroupCommand,
  retained: async () => (await import("./commands/mqtt-retained-messages.ts")).mqttRetainedCommand,
  message: async () => (await import("./commands/mqtt-retained-messages.ts")).mqttMessageCommand,
  "delete-retained": async () => (await import("./commands/mqtt-retained-messages.ts")).mqttDeleteRetainedCommand,
  mappings: async () => (await import("./commands/mqtt-mappings.ts")).mqttMappingsCommand,
  map: async () => (await import("./commands/mqtt-mappings.ts")).mqttMapCommand,
  unmap: async () => (await import("./commands/mqtt-mappings.ts")).mqttUnmapCommand,
  import: async () => (await import("./commands/mqtt-import.ts")).mqttImportCommand,
};

export const mqttRuleCheck: RuleCheck = async (quire, added) =>
  (await import("./check-rules.ts")).checkRules(quire, added);

export const mqttCommands: Commands = {
  mqtt: lazyGroup("mqtt", "Manage MQTT sessions, retained messages and mappings", commands),
};
