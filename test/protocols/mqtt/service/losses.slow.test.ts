/** Each way in which an acknowledged message can miss a subscriber is counted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { mappingLimits } from "../../../../src/protocols/mqtt/model/mapping.ts";
import { mqttLimits } from "../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { numbers } from "../../../simulation/scenarios/scenario.ts";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";
import type { ConnectOptions } from "../support/raw-client.ts";

async function subscribeAndLeave(mqtt: MqttScenario, options: ConnectOptions, filter: string): Promise<void> {
  const client = await mqtt.raw(2, options);
  await client.subscribe(filter);
  await client.disconnect();
}

test("retention, expiry and a deleted topic are counted, and the rest of a backlog is read from disk", () =>
  MqttScenario.run(async (mqtt) => {
    const { scenario, client } = mqtt;
    for (const clientId of ["soon", "late", "never"]) await subscribeAndLeave(mqtt, persistent(clientId), "a");
    await subscribeAndLeave(mqtt, persistent("brief", { sessionExpiryInterval: 2 }), "$share/g/a");
    await subscribeAndLeave(mqtt, persistent("short", { sessionExpiryInterval: 2 }), "a");
    const publisher = await mqtt.raw(1);
    for (const at of numbers(5))
      await publisher.publish("a", `${at}`, { properties: at === 3 ? { messageExpiryInterval: 1 } : {} });
    await scenario.sleep(5_000);
    assert.deepEqual([mqtt.dropped("session_expired"), mqtt.dropped("session_ended")], [5, 5]);

    await client.quire.topic("mqtt").trim(0, 2);
    for (const broker of scenario.brokers) broker.process?.die();
    for (const broker of scenario.brokers) broker.start();
    await scenario.sleep(5_000);
    assert.deepEqual(await mqtt.payloads(await mqtt.raw(3, persistent("soon"))), ["2", "4"]);
    assert.deepEqual([mqtt.dropped("retention"), mqtt.dropped("message_expired")], [2, 1]);
    await scenario.until(() => mqtt.dropped("retention") === 6);
    const late = await mqtt.raw(1, persistent("late"));
    assert.deepEqual(await mqtt.payloads(late), ["2", "4"]);

    await client.quire.topic("mqtt").delete();
    await scenario.until(() => mqtt.dropped("retention") === 9);
    await late.publish("a", "again");
    assert.deepEqual(await mqtt.payloads(late), ["again"]);
  }));

test("a slow subscriber stops nobody: it loses QoS 0, is disconnected for QoS 1, and only falls behind with a persistent session", () =>
  MqttScenario.run(async (mqtt) => {
    const window = { receiveMaximum: 1 };
    const [publisher, quick] = [await mqtt.raw(1), await mqtt.raw(2)];
    const [slow, stored] = [await mqtt.raw(2, { properties: window }), await mqtt.raw(2, persistent("stored", window))];
    await quick.subscribe("a", { qos: 0 });
    for (const client of [slow, stored]) await client.subscribe("a");
    const { memory } = mqtt.broker(2).routing?.mqtt.sessions ?? assert.fail();
    memory.queued += mqttLimits.queuedPerBroker;

    const fitting = 1 + mqttLimits.queuedWhenShort;
    await Promise.all(numbers(fitting).map((at) => publisher.publish("a", `${at}`)));
    await publisher.publish("a", "zero", { qos: 0 });
    assert.equal((await mqtt.payloads(quick)).length, fitting + 1);
    assert.deepEqual([mqtt.dropped("slow_subscriber"), slow.hasEnded], [1, false]);

    await publisher.publish("a", `${fitting}`);
    assert.equal(await slow.ended(), 0x97);
    assert.equal(mqtt.dropped("slow_subscriber"), 1 + fitting);
    const kept = (await mqtt.payloads(stored)).filter((payload) => payload !== "zero");
    assert.deepEqual(kept, numbers(fitting + 1).map(String));
    assert.deepEqual(memory, { queued: mqttLimits.queuedPerBroker, publishingBytes: 0, largeSessionBytes: 0 });
  }));

test("a subscriber misses no retained message that moves to another topic during its scan", () =>
  MqttScenario.run(async (mqtt) => {
    const publisher = await mqtt.raw(1);
    const names = numbers(300).map((at) => `a/${at}`);
    await Promise.all(names.map((name) => publisher.publish(name, name, { retain: true })));
    const stalled = [await mqtt.raw(2), await mqtt.raw(3, persistent("stored"))];
    for (const client of stalled) await client.subscribe("a/#");
    await mqtt.scenario.sleep(1_000);
    await mqtt.client.quire.mqtt().map("a/#", mqtt.client.topic.name);
    for (const client of stalled) assert.deepEqual(new Set(await mqtt.payloads(client)), new Set(names));
  }));

test("a broker without a controller stops accepting messages before other brokers could find its mappings too old", () =>
  MqttScenario.run(async (mqtt) => {
    const { mappings } = mqtt.broker(1).routing?.mqtt ?? assert.fail();
    const home = () => mappings.targetOf("a", Buffer.from("a"))?.topic;
    await mappings.prepare();
    for (const nodeId of [2, 3]) mqtt.broker(nodeId).process?.die();
    await mqtt.scenario.sleep(mappingLimits.aloneMs - 1_000);
    assert.equal(home(), "mqtt");
    await mqtt.scenario.until(() => home() === undefined, mappingLimits.overlapMs - mappingLimits.aloneMs);
    mqtt.broker(2).start();
    await mqtt.scenario.until(() => home() === "mqtt");
  }));
