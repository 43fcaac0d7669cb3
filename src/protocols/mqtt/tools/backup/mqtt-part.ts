import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { plural } from "../../../../base/text/format.ts";
import type { BackupPart, PartReport } from "../../../../tools/backup/backup-part.ts";
import { mqttKey } from "../../../../tools/backup/manifest.ts";
import type { RestorePoint } from "../../../../tools/backup/restore-point.ts";
import { DROPPING } from "../dropping-kind.ts";
import { captureMqtt } from "./capture-mqtt.ts";
import { hasMqtt, planMqtt } from "./plan-mqtt.ts";
import { restoreMqtt } from "./restore-mqtt.ts";
import { type CoordinatorBackup, type MqttBackup, type MqttTopicBackup, mqttIn } from "./saved-mqtt.ts";

export const mqttPart: BackupPart = {
  field: "mqtt",
  phase: "before-offsets",
  async capture(run) {
    const mqtt = await captureMqtt(run);
    if (mqtt === undefined) return undefined;
    return {
      addTo: (manifest) => ({ ...manifest, mqtt }),
      // A change of the mappings moves retained messages, perhaps into a partition that was already read.
      changedSince: async () =>
        mqtt.version === (await run.quire.mqtt().mappings()).version ? undefined : "the MQTT mappings",
    };
  },
  summary(manifest) {
    const saved = mqttIn(manifest);
    return saved && reportOf(saved.mappings.length, saved.topics, saved.coordinators);
  },
  async plan({ quire, destination, point, topics, choices, checkFile }) {
    const saved = savedAt(point);
    if (saved === undefined) return { leftOut: [] };
    // The choice concerns all clients of the cluster, so a restore of some topics does not make it.
    const drops = saved.dropsDenied === true && choices.groups && choices.topics.length === 0;
    const leftOut = saved.dropsDenied && !drops ? [DROPPING] : [];
    if (!hasMqtt(saved, topics) && !drops) return { leftOut };
    if (!choices.groups) return { leftOut: ["MQTT's mappings, retained messages and sessions", ...leftOut] };
    const plan = await planMqtt(quire, saved, topics);
    const coordinators = [...plan.coordinators.values()];
    const { warnings } = plan;
    for (const { files } of [...plan.retained.flatMap(({ retained }) => retained), ...coordinators])
      for (const file of files) checkFile(mqttKey(file), file);
    const { facts, lines } = reportOf(plan.table?.mappings.length ?? 0, plan.retained, coordinators);
    return {
      leftOut,
      report: { facts: { ...facts, warnings }, lines, warnings },
      restore: {
        stage: "progress",
        async run(signal) {
          const found = await restoreMqtt(quire, destination, plan, signal);
          // This starts MQTT, so it follows the steps that say from which offsets the records are messages.
          if (drops) await quire.mqtt().dropDenied();
          return found;
        },
      },
    };
  },
};

/**
 * Returns the saved state for a restore to a time. The sessions and retained messages of a later backup may be ahead of
 * the time. The restored records then give the retained messages.
 */
function savedAt({ manifests }: RestorePoint): MqttBackup | undefined {
  const later = mqttIn(manifests.later);
  return (
    mqttIn(manifests.earlier) ??
    (later && { ...later, topics: later.topics.map((topic) => ({ ...topic, retained: [] })), coordinators: [] })
  );
}

function reportOf(
  mappings: number,
  topics: readonly MqttTopicBackup[],
  coordinators: readonly CoordinatorBackup[],
): PartReport {
  const retained = sumOf(topics, (topic) => sumOf(topic.retained, ({ messages }) => messages));
  const sessions = sumOf(coordinators, (coordinator) => coordinator.sessions);
  const line =
    `Of MQTT: ${plural(mappings, "mapping")}, ` +
    `${plural(retained, "retained message")} and ${plural(sessions, "session")}.`;
  return { facts: { mappings, retained, sessions }, lines: [line] };
}
