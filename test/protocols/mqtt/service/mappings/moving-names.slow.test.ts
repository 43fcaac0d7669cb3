/** Devices publish and subscribe while their names move between topics. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { mappingLimits } from "../../../../../src/protocols/mqtt/model/mapping.ts";
import { mqttOf } from "../../../../../src/protocols/mqtt/state/mappings/mqtt-mappings.ts";
import { MINUTE_MS, numbers, SECOND_MS } from "../../../../simulation/scenarios/scenario.ts";
import { MqttScenario, persistent } from "../../support/mqtt-scenario.ts";
import type { RawClient } from "../../support/raw-client.ts";

/** Publishes `NAME NUMBER` through each broker while the steps run, and returns the acknowledged payloads. */
async function publishDuring(mqtt: MqttScenario, steps: readonly (() => Promise<unknown>)[]): Promise<string[]> {
  const sent: string[] = [];
  let isDone = false;
  const publishers = numbers(6).map(async (device) => {
    const client = await mqtt.raw(1 + (device % 3), device < 3 ? {} : persistent(`device-${device}`));
    for (let n = 0; !isDone; n++) {
      assert.equal(
        await client.publish(`s/${device}`, `s/${device} ${n}`, { qos: device < 2 ? 1 : 2, retain: true }),
        0,
      );
      sent.push(`s/${device} ${n}`);
      await mqtt.scenario.sleep(60);
    }
  });
  for (const step of steps) await mqtt.scenario.sleep(200).then(step);
  await mqtt.scenario.sleep(200);
  isDone = true;
  await Promise.all(publishers);
  return sent;
}

async function subscriber(client: Promise<RawClient>, filter = "s/#"): Promise<RawClient> {
  assert.equal(await (await client).subscribe(filter, { qos: 2 }), 2);
  return client;
}

/** Asks for no retained messages, because the next connection would get those that are still owed. */
async function subscribeAndLeave(connecting: Promise<RawClient>): Promise<void> {
  const client = await connecting;
  await client.subscribe("s/#", { qos: 2, rh: 2 });
  await client.disconnect();
}

const byName = (payloads: readonly string[]): string[][] =>
  numbers(6).map((device) => payloads.filter((payload) => payload.startsWith(`s/${device} `)));

test("every kind of subscriber gets each acknowledged message once while mappings change and one broker lags", () =>
  MqttScenario.run(async (mqtt) => {
    const { scenario, client } = mqtt;
    const admin = client.quire.mqtt();
    await client.quire.topic("other").create({ partitions: 2 });
    await admin.map("t/#", "other");
    await client.topic.send(0, { key: "s/written-before-the-mapping" });
    await client.quire.topic("other").send(0, { key: "s/written-before-the-mapping" });
    const online = await Promise.all([
      ...[1, 2, 3].map((nodeId) => subscriber(mqtt.raw(nodeId))),
      subscriber(mqtt.raw(2, persistent("online"))),
      subscriber(mqtt.raw(3), "$share/g/s/#"),
    ]);
    await subscribeAndLeave(mqtt.raw(1, persistent("offline")));
    const behind = scenario.brokers.find((broker) => broker !== scenario.controller) ?? assert.fail();
    const link = scenario.network.link(scenario.controller?.machine.name ?? "", behind.machine.name);
    for (; link.extraDelayMs < 50; link.extraDelayMs += 25) await scenario.sleep(SECOND_MS / 2);

    const sent = await publishDuring(mqtt, [
      () => admin.map("s/#", "jobs"),
      () => client.topic.update({ partitions: 3 }),
      () => admin.map("s/#", "jobs", { partitions: 3 }),
      () => admin.map("s/+", "other"),
      () => admin.unmap("s/#"),
      () => admin.unmap("s/+"),
    ]);
    link.extraDelayMs = 0;
    const received = await Promise.all(
      [...online, await mqtt.raw(2, persistent("offline"))].map((each) => mqtt.payloads(each)),
    );
    for (const payloads of received) assert.deepEqual(payloads.sort(), [...sent].sort());
    const newest = byName(sent).map((payloads) => payloads.at(-1));
    assert.deepEqual((await mqtt.payloads(await subscriber(mqtt.raw(1)))).sort(), newest);
  }));

test("added partitions keep the order of each name, and their records reach existing subscribers", () =>
  MqttScenario.run(async (mqtt) => {
    const topic = mqtt.client.quire.topic<number>("mqtt");
    const subscribers = await Promise.all([subscriber(mqtt.raw(1)), subscriber(mqtt.raw(2, persistent("online")))]);
    const grow = (partitions: number) => () =>
      topic.update({ partitions }).then(() => topic.send(partitions, { key: "s/new", partition: partitions - 1 }));
    const sent = await publishDuring(mqtt, [grow(2), grow(5)]);
    for (const payloads of await Promise.all(subscribers.map((each) => mqtt.payloads(each)))) {
      assert.deepEqual(byName(payloads), byName(sent));
      assert.deepEqual(payloads.filter((payload) => payload.length === 1).sort(), ["2", "5"]);
    }
  }));

test("a topic can be deleted when its mapping is removed, because its retained messages have moved by then", () =>
  MqttScenario.run(async (mqtt) => {
    const { quire, topic } = mqtt.client;
    await quire.mqtt().map("s/#", "jobs");
    await Promise.all(numbers(3_000).map((n) => topic.send(n, { key: `s/${n}`, headers: { "mqtt-retain": "true" } })));
    assert.equal((await quire.mqtt().unmap("s/#")).isMovingRetained, false);
    await topic.delete();
    assert.equal((await mqtt.broker(1).routing?.mqtt.retained.usage())?.count, 3_000);
  }));

test("a former topic stays a source until its retained messages have moved, and its backlogs outlive that", () =>
  MqttScenario.run(async (mqtt) => {
    const { scenario } = mqtt;
    const { quire } = mqtt.client;
    await quire.topic("alone").create({ replicas: 1 });
    await quire.mqtt().map("s/#", "alone");
    const session = persistent("offline", { sessionExpiryInterval: 86_400 });
    await subscribeAndLeave(mqtt.raw(1, session));
    const device = await mqtt.raw(1);
    await device.publish("s/1", "kept", { retain: true });
    await device.disconnect();
    const holder = mqtt.broker(
      mqtt.broker(1).routing?.view.partition({ topic: "alone", partition: 0 })?.replicas[0]?.nodeId ?? 0,
    );
    const topics = () =>
      scenario.controller?.routing &&
      mqttOf(scenario.controller.routing.view)
        .topics.map(({ topic }) => topic)
        .join();

    holder.process?.die();
    assert.equal((await quire.mqtt().unmap("s/#")).isMovingRetained, true);
    for (const { machine } of scenario.brokers) machine.adjustWallClock(mappingLimits.keptMs);
    await scenario.sleep(mappingLimits.overlapMs + SECOND_MS);
    assert.equal(topics(), "mqtt,alone");
    holder.start();
    await scenario.until(() => topics() === "mqtt", 2 * MINUTE_MS);
    await scenario.sleep(5 * SECOND_MS);
    assert.deepEqual(await mqtt.payloads(await subscriber(mqtt.raw(2))), ["kept"]);
    assert.deepEqual(await mqtt.payloads(await mqtt.raw(3, session)), ["kept"]);
  }));
