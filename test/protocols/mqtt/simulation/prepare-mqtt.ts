import { countdown, ownCall } from "../../../../src/base/call-context.ts";
import { QuireError } from "../../../../src/base/errors.ts";
import { METADATA_REPLICA_SET } from "../../../../src/base/ids.ts";
import { MQTT_TOPIC } from "../../../../src/base/topics/coordinator-topic.ts";
import { setMappings } from "../../../../src/protocols/mqtt/service/mappings/change-mappings.ts";
import type { MappingsChange } from "../../../../src/protocols/mqtt/state/mappings/mqtt-info.ts";
import { mqttOf } from "../../../../src/protocols/mqtt/state/mappings/mqtt-mappings.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";

type Mapping = MappingsChange["mappings"][number];

/**
 * Adds a mapping, and creates the coordinators. Fewer than the usual number save much of the time of a run.
 *
 * @throws QuireError
 */
export function prepareMqtt(
  brokers: readonly SimBroker[],
  mapping: Mapping,
  coordinators: number | "usual",
): Promise<void> {
  const { routing, process } = brokers.find(({ replicas }) => replicas?.get(METADATA_REPLICA_SET)?.serving) ?? {};
  return new Promise((resolve, reject) => {
    // An upgrade restarts the brokers meanwhile.
    const refuse = (): void => reject(new QuireError("NOT_READY", "the controller has stopped"));
    if (routing === undefined || process === undefined) return refuse();
    process.onDeath(refuse);
    prepareAt(routing, mapping, coordinators).then(resolve, reject);
  });
}

async function prepareAt(
  routing: NonNullable<SimBroker["routing"]>,
  mapping: Mapping,
  coordinators: number | "usual",
): Promise<void> {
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
