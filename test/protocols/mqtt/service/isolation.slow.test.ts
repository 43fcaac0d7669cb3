/** The trouble of one batch or one partition stays there. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { offerKafkaBatch } from "../../../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { kafkaBatch, kafkaRecord } from "../../../support/kafka-records.ts";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";
import { publishPacket } from "../support/raw-client.ts";

/** Maps `frail/#` to a topic with one replica. Returns the node ids, beginning with that of the replica. */
async function mapFrail({ client: { quire }, scenario }: MqttScenario): Promise<[number, number, number]> {
  await quire.topic("frail").create({ partitions: 1, replicas: 1 });
  await quire.mqtt().map("frail/#", "frail");
  const nodeId =
    scenario.controller?.routing?.view.topic("frail")?.assignments[0]?.replicas[0]?.nodeId ?? assert.fail();
  return [nodeId, (nodeId % 3) + 1, ((nodeId + 1) % 3) + 1];
}

test("a Kafka batch that cannot be unpacked is counted and skipped", () =>
  MqttScenario.run(async (mqtt) => {
    const [leader, other] = await mapFrail(mqtt);
    const clients = [await mqtt.raw(leader), await mqtt.raw(other), await mqtt.raw(other, persistent("stored"))];
    for (const client of clients) await client.subscribe("frail/#");
    for (const value of ["before", "damaged", "after"]) {
      const damage = (bytes: Buffer) => bytes.subarray(value === "damaged" ? 1 : 0);
      const batch = offerKafkaBatch(kafkaBatch([kafkaRecord("frail/a", value)], { packing: "xerial", damage }));
      mqtt
        .broker(leader)
        .routing?.dataPlane.produce(
          { topic: "frail", partition: 0, acks: "quorum", timeoutMs: 1_000, batch },
          () => {},
        );
    }
    for (const client of clients) assert.deepEqual(await mqtt.payloads(client), ["before", "after"]);
    assert.ok(mqtt.dropped("foreign_record") > 0);
  }));

test("a record that reaches no subscriber counts as dropped only if it was meant for them", () =>
  MqttScenario.run(async (mqtt) => {
    const [leader] = await mapFrail(mqtt);
    const client = await mqtt.raw(leader);
    await client.subscribe("frail/#");
    const topic = mqtt.client.quire.topic("frail");
    const headers = { "mqtt-qos": "1" };
    await topic.send(0);
    await topic.send(0, { headers });
    for (const key of ["order-7", "customers/7", "#"]) await topic.send(0, { key, headers: { by: "shop" } });
    await topic.send(1, { key: "frail/a" });
    assert.deepEqual([await mqtt.payloads(client), mqtt.dropped("foreign_record")], [["1"], 0]);

    await Promise.all([
      topic.send(0, { key: "other/a", headers }),
      topic.send(0, { key: "frail/#", headers }),
      topic.send(0, { key: "frail/a+b" }),
      topic.send(0, { key: "order-8" }),
      topic.send(2, { key: "frail/a", headers }),
      topic.send(3, { key: "frail/a" }),
    ]);
    assert.deepEqual([await mqtt.payloads(client), mqtt.dropped("foreign_record")], [["2", "3"], 3]);
  }));

test("a source without a leader keeps no subscriber out, and multiplies no will", () =>
  MqttScenario.run(async (mqtt) => {
    const [frail, host] = await mapFrail(mqtt);
    const withWill = {
      clientId: "device",
      will: { topic: "frail/state", payload: Buffer.from("gone"), qos: 1 as const },
    };
    const [device, former] = [await mqtt.raw(host, withWill), await mqtt.raw(host, persistent("watcher"))];
    await former.subscribe("#", { rh: 2 });
    await former.disconnect();
    mqtt.broker(frail).process?.die();
    device.close();

    const watcher = await mqtt.raw(host, persistent("watcher"));
    await watcher.publish("healthy", "works");
    assert.deepEqual(await mqtt.payloads(watcher), ["works"]);
    await assert.rejects(mqtt.raw(host, withWill), /the connection has ended/);
    mqtt.broker(frail).start();
    await mqtt.scenario.sleep(5_000);
    assert.deepEqual(await mqtt.payloads(watcher), ["gone"]);
  }));

test("the waiting messages of a replaced connection are freed, and never follow those of the next one", () =>
  MqttScenario.run(async (mqtt) => {
    const [frail, first, second] = await mapFrail(mqtt);
    const [watcher, other, former] = [
      await mqtt.raw(second),
      await mqtt.raw(first),
      await mqtt.raw(first, { clientId: "device" }),
    ];
    await watcher.subscribe("frail/state");
    mqtt.broker(frail).process?.die();
    await other.publish("frail/other", "occupies the lane", { qos: 0 });
    await mqtt.scenario.sleep(1_000);
    const { memory } = mqtt.broker(first).routing?.mqtt.sessions ?? assert.fail();
    const before = memory.publishingBytes;
    former.send(publishPacket("frail/state", "old", { qos: 1, messageId: 1 }));
    await mqtt.scenario.until(() => memory.publishingBytes > before);
    former.close();

    const device = await mqtt.raw(second, { clientId: "device" });
    assert.equal(memory.publishingBytes, before);
    mqtt.broker(frail).start();
    await device.publish("frail/state", "new");
    assert.deepEqual(await mqtt.payloads(watcher), ["new"]);
  }));

test("a quota of one connection lets a device replace its half-open connection", () =>
  MqttScenario.run(async (mqtt) => {
    await mqtt.client.quire.security.setQuota({ clientId: "device", connections: 1 });
    const former = await mqtt.raw(1, { clientId: "device" });
    await mqtt.raw(1, { clientId: "device" });
    assert.equal(await former.ended(), 0x8e);
  }));

for (const lagMs of [0, 600_000])
  test(`a late copy from a cut-off broker does not replace a newer retained message after a shutdown of ${lagMs} ms`, (t) =>
    MqttScenario.run(async (mqtt) => {
      const { scenario } = mqtt;
      const [leader, cutOff, third] = await mapFrail(mqtt);
      // On one or two machines, the earliest time stays behind by the length of a shutdown.
      const time = mqtt.broker(leader).routing?.time ?? assert.fail();
      const now = time.now.bind(time);
      t.mock.method(time, "now", () => ({ ...now(), earliestMs: now().earliestMs - lagMs }));
      const [watcher, former] = [await mqtt.raw(leader), await mqtt.raw(cutOff, { clientId: "device" })];
      await watcher.subscribe("frail/state");
      await former.publish("frail/state", "first", { retain: true });
      scenario.network.faults.isolate(`b${cutOff}`, [`b${leader}`, `b${third}`]);
      former.send(publishPacket("frail/state", "old", { qos: 1, messageId: 9, retain: true }));
      await scenario.sleep(3_000);
      const device = await mqtt.raw(third, { clientId: "device" });
      await device.publish("frail/state", "new", { retain: true });
      await scenario.sleep(1_000);
      scenario.network.faults.heal();
      await scenario.sleep(8_000);
      await device.subscribe("frail/state");
      assert.deepEqual([await mqtt.payloads(watcher), await mqtt.payloads(device)], [["first", "new", "old"], ["new"]]);
    }));

test("a connection replaces its retained message although the time of its broker has gone back", (t) =>
  MqttScenario.run(async (mqtt) => {
    const [, host] = await mapFrail(mqtt);
    const device = await mqtt.raw(host, { clientId: "device" });
    await device.publish("frail/state", "old", { retain: true });
    await mqtt.scenario.sleep(1_000);
    const time = mqtt.scenario.brokers[host - 1]?.routing?.time ?? assert.fail();
    const earlierMs = time.now().latestMs - 20_000;
    const wrong = t.mock.method(time, "now", () => ({ earliestMs: earlierMs, latestMs: earlierMs, isCertain: true }));
    await device.publish("frail/state", "new", { retain: true });
    wrong.mock.restore();
    await device.subscribe("frail/state");
    assert.deepEqual(await mqtt.payloads(device), ["new"]);
  }));

test("a retained message with a date of the future is replaced by a message that was slow", (t) =>
  MqttScenario.run(async (mqtt) => {
    const [, unsure, slow] = await mapFrail(mqtt);
    const shift = (host: number, byMs: number) => {
      const time = mqtt.scenario.brokers[host - 1]?.routing?.time ?? assert.fail();
      const latestMs = time.now().latestMs + byMs;
      return t.mock.method(time, "now", () => ({ earliestMs: 0, latestMs, isCertain: false })).mock;
    };
    for (const [host, byMs, payload] of [
      [unsure, 86_400_000, "old"],
      [slow, -2_000, "new"],
    ] as const) {
      const device = await mqtt.raw(host, { clientId: "device" });
      await mqtt.scenario.sleep(100);
      const wrong = shift(host, byMs);
      await device.publish("frail/state", payload, { retain: true });
      wrong.restore();
    }
    const latecomer = await mqtt.raw(slow);
    await latecomer.subscribe("frail/state");
    assert.deepEqual(await mqtt.payloads(latecomer), ["new"]);
  }));

test("a retained message with QoS 1 replaces one with QoS 2, although the time of its broker is behind", (t) =>
  MqttScenario.run(async (mqtt) => {
    const [, host] = await mapFrail(mqtt);
    const { time } = mqtt.scenario.brokers[host - 1]?.routing ?? assert.fail();
    const now = time.now.bind(time);
    const behind = () => ({ ...now(), earliestMs: now().earliestMs - 4_000, latestMs: now().latestMs - 4_000 });
    t.mock.method(time, "now", behind);
    // The coordinators of these clients are on different brokers.
    for (const clientId of ["a", "b", "c", "d", "e", "f"]) {
      const device = await mqtt.raw(host, persistent(clientId));
      await device.publish(`frail/${clientId}`, "old", { retain: true, qos: 2 });
      await device.publish(`frail/${clientId}`, "new", { retain: true, qos: 1 });
      await device.subscribe(`frail/${clientId}`);
      assert.deepEqual(await mqtt.payloads(device), ["new"]);
    }
  }));

/** Returns a broker that leads `frail`, and whose time is 4 s ahead of the others'. */
async function brokerAhead(mqtt: MqttScenario, { mock }: TestContext): Promise<number> {
  const [leader] = await mapFrail(mqtt);
  const { time } = mqtt.scenario.brokers[leader - 1]?.routing ?? assert.fail();
  const now = time.now.bind(time);
  mock.method(time, "now", () => ({
    ...now(),
    earliestMs: now().earliestMs + 4_000,
    latestMs: now().latestMs + 4_000,
  }));
  return leader;
}

test("a retained message with QoS 2 replaces one with QoS 1, although the time of its coordinator is behind", (t) =>
  MqttScenario.run(async (mqtt) => {
    const host = await brokerAhead(mqtt, t);
    for (const clientId of ["a", "b", "c", "d", "e", "f"]) {
      const device = await mqtt.raw(host, persistent(clientId));
      await device.publish(`frail/${clientId}`, "old", { retain: true, qos: 1 });
      await device.publish(`frail/${clientId}`, "new", { retain: true, qos: 2 });
      await device.subscribe(`frail/${clientId}`);
      assert.deepEqual(await mqtt.payloads(device), ["new"]);
    }
  }));

for (const willDelayInterval of [0, 1]) {
  test(`a will with a delay of ${willDelayInterval} s is retained, although the time of its coordinator is behind`, (t) =>
    MqttScenario.run(async (mqtt) => {
      const host = await brokerAhead(mqtt, t);
      const [watcher, latecomer] = [await mqtt.raw(host), await mqtt.raw(host)];
      await watcher.subscribe("frail/#");
      for (const clientId of ["a", "b", "c", "d", "e", "f"]) {
        const topic = `frail/${clientId}`;
        const will = { topic, payload: Buffer.from("offline"), retain: true, properties: { willDelayInterval } };
        const device = await mqtt.raw(host, { ...persistent(clientId), will });
        await device.publish(topic, "online", { retain: true });
        device.close();
        for (const payload of ["online", "offline"]) assert.equal(String((await watcher.receive()).payload), payload);
        await latecomer.subscribe(topic);
        assert.deepEqual(await mqtt.payloads(latecomer), ["offline"]);
      }
    }));
}
