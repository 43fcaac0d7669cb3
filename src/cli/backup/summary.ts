import { sumOf } from "../../base/algorithms/sum-of.js";
import { printable } from "../../base/text/fit-text.js";
import { type CoordinatorBackup, chunksOf, type Manifest, type MqttTopicBackup, mqttFilesOf } from "../../tools/backup/manifest.js";
import { plural } from "../output/print.js";

/** The facts about a backup that `create` and `list` print. */
export function summaryOf({ id, timeMs, clusterId, topics, writtenBytes, mqtt }: Manifest) {
  const chunks = topics.flatMap(({ partitions }) => partitions.flatMap(chunksOf));
  const records = sumOf(chunks, (chunk) => chunk.records);
  const bytes = sumOf([...chunks, ...mqttFilesOf(mqtt?.topics, mqtt?.coordinators)], (file) => file.bytes);
  const counts = mqtt && { mqtt: mqttCounts(mqtt.mappings.length, mqtt.topics, mqtt.coordinators) };
  return { id, timeMs, clusterId, topics: topics.map(({ name }) => name), records, bytes, writtenBytes, ...counts };
}

export const mqttCounts = (mappings: number, topics: readonly MqttTopicBackup[], coordinators: Iterable<CoordinatorBackup>) => ({
  mappings,
  retained: sumOf(topics, ({ retained }) => sumOf(retained, ({ messages }) => messages)),
  sessions: sumOf([...coordinators], ({ sessions }) => sessions),
});

export const mqttText = ({ mappings, retained, sessions }: ReturnType<typeof mqttCounts>): string =>
  `Of MQTT: ${plural(mappings, "mapping")}, ${plural(retained, "retained message")} and ${plural(sessions, "session")}.`;

export const timeText = (timeMs: number): string => new Date(timeMs).toISOString();

/** Returns one paragraph, or none without items. */
export const leftOutText = (heading: string, items: readonly string[] = []): string[] =>
  items.length === 0 ? [] : [[`${heading}:`, ...items.map((item) => `- ${printable(item)}`)].join("\n")];
