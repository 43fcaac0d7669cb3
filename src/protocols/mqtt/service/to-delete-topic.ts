import type { Permission } from "../../../base/access/access.ts";
import type { ClusterView } from "../../../core/cluster/view.ts";
import { DEFAULT_MQTT_TOPIC } from "../model/mapping.ts";
import { mqttOf } from "../state/mappings/mqtt-mappings.ts";

/**
 * Deleting MQTT's default topic needs the permission of the commands that delete its sessions and retained messages.
 */
export function toDeleteTopic(view: ClusterView, topic: string): Permission[] {
  if (topic !== DEFAULT_MQTT_TOPIC || mqttOf(view).defaultPartitions === 0) return [];
  const why = `topic ${topic} holds MQTT's backlogs and retained messages, which "quire mqtt" deletes`;
  return [{ operation: "alter", resource: "cluster", name: "", why }];
}
