import assert from "node:assert/strict";
import { test } from "node:test";
import { numbers } from "../../../simulation/scenarios/scenario.ts";
import { beginOutage, LARGE } from "../../../simulation/scenarios/tier-outage.ts";
import { onTierStage } from "../../../simulation/scenarios/tier-stage.ts";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";

test("during an outage, a new MQTT subscription gets live messages from a new leader, and old messages wait", () =>
  onTierStage(
    async (stage) => {
      const { scenario, quire, topic, offloaded } = stage;
      const mqtt = new MqttScenario(scenario, stage);
      await quire.mqtt().map("a/#", topic.name);
      const away = await mqtt.raw(1, persistent("away"));
      await away.subscribe("a/b", { qos: 1 });
      await away.publish("a/kept", "kept", { qos: 1, retain: true });
      await scenario.sleep(1_000);
      away.close();
      for (const value of numbers(12))
        await topic.send(value, { key: value < 2 ? "a/b" : "foreign", headers: { padding: value < 2 ? "" : LARGE } });
      await offloaded(4);
      const end = beginOutage(stage);
      const nodeId = scenario.leader?.nodeId;
      await scenario.failOver();
      await scenario.sleep(5_000);
      const [back, fresh] = [await mqtt.raw(nodeId, persistent("away")), await mqtt.raw(nodeId)];
      await fresh.subscribe("a/b", { qos: 1 });
      await topic.send(12, { key: "a/b" });
      assert.deepEqual([await mqtt.payloads(fresh), await mqtt.payloads(back)], [["12"], []]);
      await fresh.subscribe("a/kept");
      await scenario.sleep(20_000);
      end();
      assert.deepEqual(await mqtt.payloads(back), ["0", "1", "12"]);
      assert.deepEqual(await mqtt.payloads(fresh), ["kept"]);
    },
    {},
    { listeners: ["mqtt"] },
  ));
