/** The requests about MQTT that brokers send the controller. */

import type { CallContext } from "../../../base/call-context.ts";
import { MQTT_PARTITIONS, MQTT_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import { defineInternalTopic, type EnsureTopic } from "../../../server/routing/internal-topics.ts";
import { onCluster } from "../../../server/routing/needs.ts";
import type { Routing } from "../../../server/routing/routing.ts";
import type { MappingTable } from "../model/mapping.ts";
import { changeMqtt } from "../state/mappings/mqtt-admin.ts";
import type { MqttCommand } from "../state/mappings/mqtt-info.ts";

export interface MqttControllerCalls {
  change(request: { readonly command: MqttCommand }, call: CallContext): Promise<MappingTable>;
  /** Returns a log index that covers all metadata that was committed before the call. */
  metadataIndex(request: object, call: CallContext): Promise<number>;
  readonly ensureCoordinators: EnsureTopic;
}

export function defineMqttControllerCalls(routing: Routing): MqttControllerCalls {
  const { peers } = routing;
  const shared = { to: "controller" } as const;
  return {
    change: peers.define({
      kind: "change-mqtt",
      ...shared,
      writes: true,
      needs: () => [onCluster("alter")],
      answer: ({ command }) => changeMqtt(routing, command),
    }),
    metadataIndex: peers.define({
      kind: "metadata-index",
      ...shared,
      writes: false,
      needs: () => [onCluster("describe")],
      answer: () => routing.operationsAdmin.newestMetadataIndex(),
    }),
    ensureCoordinators: defineInternalTopic(routing, {
      kind: "create-mqtt-coordinators",
      name: MQTT_TOPIC,
      partitions: MQTT_PARTITIONS,
    }),
  };
}
