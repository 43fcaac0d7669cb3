/** The data that both AMQP and MQTT clients reach. */
import type { Scene } from "../../../simulation/run/permissions/repertoire.ts";
import { rulesFeature } from "../../../simulation/run/permissions/rules-feature.ts";
import { createQueue } from "../../amqp/simulation/rules/amqp-scenes.ts";
import { GUARDED, mqttTopicOf } from "../../mqtt/simulation/mqtt-rules.ts";

const exchange = "amq.topic";
const OF_DEVICES = ["mqtt MQTT", `topic ${GUARDED.topic}`, "exchange VHOST:EXCHANGE"];

const keyOf = (mqtt: string): string => mqtt.replaceAll("/", ".");

const scenes: Readonly<Record<string, Scene>> = {
  "the queue of a service for the messages of devices": {
    doors: ["exchange written", "dead letter written", "mqtt written"],
    uses: (door) => (door === "exchange written" ? ["write mqtt MQTT"] : []),
    async create(trial) {
      const { mqtt } = mqttTopicOf(trial);
      const queue = await createQueue(trial, {}, { exchange, key: keyOf(mqtt) });
      return { ...queue, mqtt, guards: [...queue.guards, ...OF_DEVICES] };
    },
  },
  "the messages of devices": {
    doors: ["exchange read", "mqtt read", "retained read"],
    async create(trial) {
      const data = mqttTopicOf(trial);
      return { ...data, exchange, key: keyOf(data.mqtt), guards: OF_DEVICES };
    },
  },
  "the commands of a service for devices": {
    doors: ["exchange read", "mqtt read"],
    async create(trial) {
      const data = mqttTopicOf(trial);
      const key = keyOf(data.mqtt);
      const plant = (body: string) => trial.operator.amqp().publish({ exchange, routingKey: key, body });
      return { ...data, exchange, key, guards: OF_DEVICES, plant };
    },
  },
  // A publisher needs a permission on the topic, which covers all its records. A dead letter needs none.
  "devices behind a queue on their topic": {
    doors: ["dead letter written"],
    async create(trial) {
      const { mqtt, topic } = mqttTopicOf(trial);
      const queue = await createQueue(trial, { arguments: { "x-quire-topic": topic } }, { key: mqtt });
      return { ...queue, mqtt, guards: [...queue.guards, "mqtt MQTT"] };
    },
  },
};

export const togetherRules = rulesFeature(
  "crossing rules",
  { scenes, ways: {} },
  { needs: ["amqp rules", "mqtt rules"], flags: { "mqtt-exchange": exchange } },
);
