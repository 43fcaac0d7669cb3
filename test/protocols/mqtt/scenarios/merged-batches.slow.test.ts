import { test } from "node:test";
import { assertMerged } from "../../../simulation/scenarios/merged-batches.ts";
import { Scenario } from "../../../simulation/scenarios/scenario.ts";
import { prepareMqtt } from "../simulation/prepare-mqtt.ts";
import { RawClient as MqttClient } from "../support/raw-client.ts";

test("the messages of mqtt clients at several brokers share entries", () =>
  Scenario.run(
    async (scenario, client) => {
      const { name } = client.topic;
      await prepareMqtt(scenario.brokers, { filter: "devices/#", topic: name, partitions: 0 }, 1);
      await assertMerged(scenario, client, async ({ connectSocket }, host) => {
        const raw = new MqttClient(connectSocket(`${host}:1883`));
        await raw.connect({ clientId: host });
        return (body) => raw.publish("devices/a", body, { qos: 0, retain: true });
      });
    },
    {},
    { listeners: ["mqtt"] },
  ));
