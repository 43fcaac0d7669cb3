import assert from "node:assert/strict";
import { test } from "node:test";
import { numbers } from "../../../simulation/scenarios/scenario.ts";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";
import { connectPacket } from "../support/raw-client.ts";

test("a session continues on another broker with its backlog, retained messages and shared subscription", () =>
  MqttScenario.run(async (mqtt) => {
    const publisher = await mqtt.raw(1, persistent("publisher"));
    await publisher.publish("a/state", "retained", { retain: true });
    const [live, device] = [await mqtt.raw(3), await mqtt.raw(2, persistent("device"))];
    for (const client of [live, device]) await client.subscribe("a/#", { qos: 2 });
    await device.subscribe("$share/g/b", { qos: 2 });
    await publisher.publish("a/1", "zero", { qos: 0 });
    assert.deepEqual(await mqtt.payloads(device), ["retained", "zero"]);
    await device.disconnect();

    const sent = numbers(100).map(String);
    await Promise.all(sent.map((payload, at) => publisher.publish("a/1", payload, { qos: at % 30 < 10 ? 1 : 2 })));
    await publisher.publish("b", "shared", { qos: 2 });
    assert.deepEqual(await mqtt.payloads(live), ["retained", "zero", ...sent]);
    mqtt.broker(2).process?.die();

    const got = await mqtt.payloads(await mqtt.raw(3, persistent("device")));
    assert.deepEqual(got.toSpliced(got.indexOf("shared"), 1), sent);
  }));

test("the will of a replaced connection precedes the new one, and a dead broker's client has its will sent only if it stays away", () =>
  MqttScenario.run(async (mqtt) => {
    const withWill = (clientId: string) => ({
      clientId,
      will: { topic: `state/${clientId}`, payload: Buffer.from(`${clientId} gone`), qos: 1 as const },
    });
    const watcher = await mqtt.raw(1);
    await watcher.subscribe("state/+");
    const first = await mqtt.raw(2, withWill("a"));
    await (await mqtt.raw(3, withWill("a"))).publish("state/a", "a online");
    assert.equal(await first.ended(), 0x8e);
    assert.deepEqual(await mqtt.payloads(watcher), ["a gone", "a online"]);

    await mqtt.raw(3, withWill("b"));
    mqtt.broker(3).process?.die();
    await mqtt.raw(2, withWill("a"));
    await mqtt.scenario.sleep(15_000);
    assert.deepEqual(await mqtt.payloads(watcher), ["b gone"]);
  }));

test("a CONNECT that its client has given up at a cut-off broker does not replace the next connection", () =>
  MqttScenario.run(async (mqtt) => {
    const { scenario } = mqtt;
    await mqtt.raw(1);
    scenario.network.faults.isolate("b1", ["b2", "b3"]);
    await scenario.sleep(3_000);
    const impatient = mqtt.socket(1);
    impatient.send(connectPacket({ clientId: "device" }));
    await scenario.sleep(1_000);
    assert.equal(impatient.hasEnded, false);
    impatient.close();

    const device = await mqtt.raw(2, { clientId: "device" });
    scenario.network.faults.heal();
    await scenario.sleep(8_000);
    assert.equal(await device.publish("a", "still here"), 0);
  }));
