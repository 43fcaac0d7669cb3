import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../../../src/base/limits.ts";
import { blockedReaderLines, securityWarnings } from "../../../../src/cli/status/security-warnings.ts";
import { text } from "../../../../src/client/index.ts";
import { mqttLimits } from "../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../../src/wire/services.ts";
import { MqttScenario, persistent } from "../support/mqtt-scenario.ts";

test("a name with a line break is refused from a device, and skipped if it is stored", () =>
  MqttScenario.run(async (mqtt) => {
    const device = await mqtt.raw();
    assert.equal(await device.publish("a/\r\n", "odd"), 0x90);
    await assert.rejects(mqtt.raw(1, { will: { topic: "a/\n", payload: Buffer.alloc(1) } }));
    const topic = mqtt.client.quire.topic("mqtt", { serializer: text });
    await device.publish("a/plain", "plain", { retain: true });
    await topic.send("odd", { key: "a/\r\n", headers: { "mqtt-retain": "true" } });
    await device.subscribe("a/#");
    assert.deepEqual([await mqtt.payloads(device), mqtt.dropped("unreadable_name")], [["plain"], 1]);
    await assert.rejects(
      topic.schedule("urgent", "", { everyMs: 60_000, key: "a/b", priority: 1 }),
      /would ignore the priority 1/,
    );
  }));

test("the expiry of a job holds on every broker, although its record stays as it was sent", () =>
  MqttScenario.run(async (mqtt) => {
    const { scenario, client } = mqtt;
    const brokers = [1, 2, 3];
    const ids = brokers.flatMap((nodeId) => [`cached-${nodeId}`, `loaded-${nodeId}`]);
    for (const id of ids) {
      const away = await mqtt.raw(1, persistent(id));
      await away.subscribe("a/#");
      await away.disconnect();
    }
    const present = await Promise.all(brokers.map((nodeId) => mqtt.raw(nodeId)));
    for (const device of present) await device.subscribe("a/#");
    const topic = client.quire.topic("mqtt", { serializer: text });
    const send = (body: string, ttlMs: number, more = {}) =>
      topic.send(body, {
        key: `a/${body}`,
        headers: { "mqtt-retain": "true", ...more },
        expiresAt: new Date(client.process.clock.wallMs() + ttlMs),
      });
    const many = Object.fromEntries(Array.from({ length: limits.headersPerRecord - 1 }, (_, at) => [`h${at}`, "x"]));
    await Promise.all([send("past", -1_000), send("stale", 2_000), send("full", 2_000, many), send("fresh", 600_000)]);
    for await (const { value, headers } of topic.read({ from: "earliest" })) {
      assert.ok(headers.every(({ key }) => key !== "mqtt-expires-at-ms"));
      if (value === "fresh") break;
    }
    for (const device of present) assert.deepEqual(await mqtt.payloads(device), ["stale", "full", "fresh"]);
    await scenario.sleep(5_000);
    const check = async (kind: string): Promise<void> => {
      for (const nodeId of brokers) {
        assert.deepEqual(
          await mqtt.payloads(await mqtt.raw(nodeId, persistent(`${kind}-${nodeId}`))),
          ["fresh"],
          `${kind} on ${nodeId}`,
        );
        const late = await mqtt.raw(nodeId);
        await late.subscribe("a/#");
        assert.ok(Number((await late.receive()).properties?.messageExpiryInterval) < 600);
        assert.deepEqual(await mqtt.payloads(late), []);
      }
    };
    await check("cached");
    for (let bytes = 0; bytes <= mqttLimits.cacheBytes; bytes += 1_000_000)
      await topic.send("x".repeat(1_000_000), { key: "filler" });
    await scenario.sleep(1_000);
    await check("loaded");
  }));

test("an open transaction is a problem only while other records wait behind it", () =>
  MqttScenario.run(async (mqtt) => {
    const {
      scenario,
      client: { quire },
    } = mqtt;
    const device = await mqtt.raw();
    await device.subscribe("alarm");
    const linesAfter = (ms: number, topic = "mqtt"): Promise<string[]> =>
      scenario.sleep(ms).then(() => blockedReaderLines(quire, [{ topic }]));
    const { process } = mqtt.client;
    const channel = scenario.network.portsOf(process).dial(mqtt.broker(1).address, {});
    await channel.ready(process.clock.wallMs() + 1_000);
    const { producerId } = await callUnary(channel, transactionService.RegisterProducer, { timeoutMs: 60_000 });
    const batch = {
      topic: "mqtt",
      partition: 0,
      records: [{ key: Buffer.from("lamp") }],
      producerId,
      transactional: true,
    };
    const { participant } = await callUnary(channel, produceService.Append, batch);
    assert.deepEqual(await linesAfter(21_000), []);

    await device.publish("alarm", "smoke");
    assert.match(
      (await linesAfter(3_000)).join(),
      new RegExp(`topic mqtt wait behind the open transaction ${producerId}-0,.* 1 record in partition 0`),
    );
    assert.deepEqual(await linesAfter(0, "other"), []);
    assert.ok(securityWarnings(await quire.status()).some(({ kind }) => kind === "TRANSACTION_BLOCKS_READERS"));

    await callUnary(channel, transactionService.EndTransaction, {
      producerId,
      commit: true,
      participants: [participant],
    });
    assert.deepEqual([await mqtt.payloads(device), await linesAfter(3_000)], [["smoke"], []]);
  }));
