import type { Quire } from "../../../client/index.ts";
import type { StateKind } from "../../../tools/state-kinds/state-kind.ts";
import { MqttBackupCalls } from "../client/mqtt-backup-calls.ts";
import { mqttPart } from "./backup/mqtt-part.ts";
import { droppingKind } from "./dropping-kind.ts";
import { mqttMappings } from "./mappings-section.ts";

const ORDINARY_COPY =
  "holds MQTT messages, and is copied as an ordinary topic, without mappings, retained messages and sessions; " +
  "see docs/operate/mirror.md";

const mappedTopics = async (quire: Quire): Promise<Set<string>> =>
  new Set((await (await quire.backupCalls()).of(MqttBackupCalls).sources()).topics.map(({ topic }) => topic));

const mappings: StateKind = {
  name: "MQTT mappings",
  title: "[MQTT](#mqtt) mappings",
  storedIn: { fields: ["mqtt"] },
  backup: { copied: "", part: mqttPart },
  mirror: {
    omitted: "the mapped topics become ordinary ones",
    async topicNotices(source) {
      const mapped = await mappedTopics(source);
      return ({ name }) => (mapped.has(name) ? ORDINARY_COPY : undefined);
    },
  },
  definition: { copied: "without `defaultPartitions`", file: { position: 60, sections: [mqttMappings] } },
};

/** The backup part of the mappings saves them, because they are valid only with those mappings. */
const sessions: StateKind = {
  name: "MQTT sessions",
  title: "MQTT retained messages, persistent sessions and shared groups",
  storedIn: { modules: ["mqtt-sessions", "mqtt-retained"] },
  backup: {
    copied: "with their backlogs, but not wills, or sessions that end with their connection",
    find: ({ manifest }) => (manifest.mqtt === undefined ? [] : ["any wills of MQTT clients"]),
  },
  mirror: { omitted: "", notNamedBecause: "the notice of each mapped topic names them" },
  definition: {
    omitted: "",
    find: async ({ quire }) =>
      (await mappedTopics(quire)).size > 0 ? ["MQTT's sessions, retained messages and defaultPartitions"] : [],
  },
};

export const mqttKinds: readonly StateKind[] = [mappings, sessions, droppingKind];
