import assert from "node:assert/strict";
import { test } from "node:test";
import { mqttLimits } from "../../../../src/protocols/mqtt/model/mqtt-limits.js";
import type { SimBroker } from "../../../simulation/run/sim-broker.js";
import { MqttScenario } from "../support/mqtt-scenario.js";

const willOf = (payload: string, retain = true) =>
  ({ will: { topic: "box/state", payload: Buffer.from(payload), qos: 1, retain } }) as const;

const FAULTS: Record<string, (broker: SimBroker) => unknown> = {
  died: (broker) => broker.process?.die(),
  stopped: (broker) => broker.stop(),
};

for (const [fault, cause] of Object.entries(FAULTS)) {
  test(`the will precedes the next connection of a device without a client id whose broker has ${fault}`, () =>
    MqttScenario.run(async (mqtt) => {
      const watcher = await mqtt.raw(3);
      await watcher.subscribe("box/state");
      const former = await mqtt.raw(1, willOf("offline 1"));
      void cause(mqtt.broker(1));
      await former.ended();
      const lostMs = mqtt.scenario.nowMs;
      const device = await mqtt.raw(2, willOf("offline 2"));
      assert.ok(
        mqtt.scenario.nowMs - lostMs < mqttLimits.graceMs / 2,
        "the CONNECT does not wait for the grace period",
      );
      await device.publish("box/state", "online", { retain: true });
      await mqtt.scenario.sleep(2 * mqttLimits.graceMs);
      assert.deepEqual(await mqtt.payloads(watcher), ["offline 1", "online"]);
    }));
}

test("a newcomer neither ends an open connection with its will, nor touches the wills of other devices", () =>
  MqttScenario.run(async (mqtt) => {
    const watcher = await mqtt.raw(3);
    await watcher.subscribe("box/state");
    const twin = await mqtt.raw(3, willOf("new", false));
    await mqtt.raw(1, { clientId: "returns", ...willOf("returns", false) });
    await mqtt.raw(1, willOf("gone", false));
    mqtt.broker(1).process?.die();
    const newcomer = await mqtt.raw(2, willOf("new", false));
    await newcomer.publish("box/state", "online");
    await mqtt.raw(2, { clientId: "returns", ...willOf("returns", false) });
    await mqtt.scenario.sleep(2 * mqttLimits.graceMs);
    assert.deepEqual(await mqtt.payloads(watcher), ["online", "gone"]);
    await twin.ping();
  }));

test("without mqtt.orderWills, a client that returns in time has no will, although a newcomer has the same one", () =>
  MqttScenario.run(
    async (mqtt) => {
      const watcher = await mqtt.raw(3);
      await watcher.subscribe("box/state");
      const former = await mqtt.raw(1, { clientId: "returns", ...willOf("offline") });
      mqtt.broker(1).process?.die();
      await former.ended();
      await mqtt.raw(2, willOf("offline"));
      await mqtt.raw(2, { clientId: "returns", ...willOf("offline") });
      await mqtt.scenario.sleep(2 * mqttLimits.graceMs);
      assert.deepEqual(await mqtt.payloads(watcher), []);
    },
    { flags: { "mqtt-order-wills": "false" } },
  ));
