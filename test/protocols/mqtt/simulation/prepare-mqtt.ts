import assert from "node:assert/strict";
import { countdown, ownCall } from "../../../../src/base/call-context.js";
import { METADATA_REPLICA_SET } from "../../../../src/base/ids.js";
import { MQTT_TOPIC } from "../../../../src/base/topics/coordinator-topic.js";
import { setMappings } from "../../../../src/protocols/mqtt/service/mappings/change-mappings.js";
import type { MappingsChange } from "../../../../src/protocols/mqtt/state/mappings/mqtt-info.js";
import { mqttOf } from "../../../../src/protocols/mqtt/state/mappings/mqtt-mappings.js";
import type { SimBroker } from "../../../simulation/run/sim-broker.js";

/**
 * Adds a mapping, and creates the coordinators. Fewer than the usual number save much of the time of a run.
 *
 * @throws QuireError
 */
export async function prepareMqtt(
  brokers: readonly SimBroker[],
  mapping: MappingsChange["mappings"][number],
  coordinators: number | "usual",
): Promise<void> {
  const routing =
    brokers.find(({ replicas }) => replicas?.get(METADATA_REPLICA_SET)?.serving)?.routing ??
    assert.fail("the cluster has a controller");
  const { version, mappings } = mqttOf(routing.view);
  const others = mappings.filter(({ filter }) => filter !== mapping.filter);
  await setMappings(
    routing,
    { expectedVersion: version, mappings: [...others, mapping], defaultPartitions: 0 },
    ownCall(countdown(routing.clock, 15_000)),
  );
  if (coordinators === "usual" || routing.view.topic(MQTT_TOPIC) !== undefined)
    await routing.mqtt.coordinators.prepare();
  else
    await routing.admin.createTopic({
      name: MQTT_TOPIC,
      partitions: coordinators,
      replicas: 3,
      settings: { retentionMs: 0, retentionBytes: 0 },
    });
}
