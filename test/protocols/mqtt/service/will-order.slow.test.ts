import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { mqttLimits } from "../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { Coordinators } from "../../../../src/protocols/mqtt/service/coordinator/coordinators.ts";
import { coordinatorOf } from "../../../../src/protocols/mqtt/service/coordinator-notes.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";
import { Closed, type RawClient } from "../support/raw-client.ts";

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
      await device.publish("box/state", "online", { retain: true });
      assert.ok(mqtt.scenario.nowMs - lostMs < mqttLimits.graceMs / 2, "the device does not wait for the grace period");
      await mqtt.scenario.sleep(2 * mqttLimits.graceMs);
      assert.deepEqual(await mqtt.payloads(watcher), ["offline 1", "online"]);
    }));
}

test("a broker that sends its clients away for its sick disk publishes the wills of those that do not return", () =>
  MqttScenario.run(async (mqtt) => {
    const watcher = await watching(mqtt);
    // The lines to the coordinators then outlast the fault, so that no coordinator misses the broker.
    await mqtt.client.quire.admin.drainBroker(1);
    await mqtt.scenario.sleep(5_000);
    const clients = [
      await mqtt.raw(1, { clientId: "returns", ...willOf("returns", false) }),
      await mqtt.raw(1, { clientId: "gone", ...willOf("gone", false) }),
    ];
    mqtt.broker(1).disk.failWrites("EIO", 3_600_000);
    const creating = mqtt.client.quire.topic("changes-the-metadata").create();
    await Promise.all(clients.map((client) => client.ended()));
    await Promise.all([creating, mqtt.scenario.sleep(mqttLimits.graceMs - 1_000)]);
    const returned = await mqtt.raw(2, { clientId: "returns", ...willOf("returns", false) });
    assert.deepEqual(await mqtt.payloads(watcher), []);
    await mqtt.scenario.sleep(mqttLimits.graceMs);
    assert.deepEqual(await mqtt.payloads(watcher), ["gone"]);
    await returned.ping();
  }));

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

/** Connects the device again, and returns what a subscriber gets until every former will is due. */
async function statesAfterReturn(mqtt: MqttScenario, watcher: RawClient, meanwhile = () => {}): Promise<string[]> {
  const device = await mqtt.raw(2, willOf("offline"));
  await device.publish("box/state", "online", { retain: true });
  meanwhile();
  await mqtt.scenario.sleep(2 * mqttLimits.graceMs);
  device.close();
  return await mqtt.payloads(watcher);
}

async function watching(mqtt: MqttScenario): Promise<RawClient> {
  const watcher = await mqtt.raw(3);
  await watcher.subscribe("box/state", { qos: 0 });
  return watcher;
}

test("a half-open connection has no will after the next one is online, and that one keeps its own", () =>
  MqttScenario.run(async (mqtt) => {
    const watcher = await watching(mqtt);
    await mqtt.raw(1, { keepalive: 5, ...willOf("offline") });
    assert.deepEqual(await statesAfterReturn(mqtt, watcher), ["online", "offline"]);
    assert.equal(mqtt.dropped("replaced_will"), 1);
  }));

test("a delayed will in a persistent session does not follow the next connection", () =>
  MqttScenario.run(async (mqtt) => {
    const watcher = await watching(mqtt);
    const will = { ...willOf("offline").will, properties: { willDelayInterval: 5 } };
    (await mqtt.raw(1, { ...persistent("first boot"), will })).close();
    await mqtt.scenario.sleep(1_000);
    assert.deepEqual(await statesAfterReturn(mqtt, watcher), ["online", "offline"]);
  }));

test("none of 300 identical wills follows the next connection", () =>
  MqttScenario.run(async (mqtt) => {
    const watcher = await watching(mqtt);
    await Promise.all(Array.from({ length: 300 }, () => mqtt.raw(1, willOf("offline"))));
    mqtt.broker(1).process?.die();
    assert.deepEqual(await statesAfterReturn(mqtt, watcher), ["online", "offline"]);
  }));

test("no online is stored while a coordinator with a former will is out of reach", (t) =>
  MqttScenario.run(async (mqtt) => {
    const watcher = await watching(mqtt);
    const former = await mqtt.raw(1, { clientId: "first boot", ...willOf("offline") });
    const down = coordinatorOf(mqtt.broker(1).routing?.view ?? assert.fail("the broker runs"), "first boot");
    const { at } = Coordinators.prototype;
    const outage = t.mock.method(Coordinators.prototype, "at", function (this: Coordinators, id: typeof down) {
      if (id === down && new Error().stack?.includes("will-order.ts")) throw new QuireError("NOT_READY", "no quorum");
      return at.call(this, id);
    });
    const device = await mqtt.raw(2, { clientId: "second boot", ...willOf("offline") });
    await assert.rejects(device.publish("box/state", "online", { retain: true }), Closed);
    outage.mock.restore();
    const states = await statesAfterReturn(mqtt, watcher, () => former.close());
    assert.deepEqual(states, ["offline", "online", "offline"]);
  }));

test("devices that share an MQTT topic keep their different wills, and an older twin cancels no newer will", () =>
  MqttScenario.run(async (mqtt) => {
    const watcher = await watching(mqtt);
    const [other, older] = [await mqtt.raw(1, willOf("other offline")), await mqtt.raw(1, willOf("offline"))];
    await mqtt.scenario.sleep(1_000);
    const newer = await mqtt.raw(2, willOf("offline"));
    await (await mqtt.raw(3, willOf("offline"))).publish("box/other", "a message on another MQTT topic");
    await older.publish("box/state", "online", { retain: true });
    assert.deepEqual(await mqtt.payloads(watcher), ["online"], "no open connection has lost its will");
    for (const client of [other, newer]) client.close();
    assert.deepEqual((await mqtt.payloads(watcher)).sort(), ["offline", "other offline"]);
  }));
