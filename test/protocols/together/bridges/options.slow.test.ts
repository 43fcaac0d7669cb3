/**
 * Walks the table of delay, expiry and priority in docs/build/protocols.md, with every protocol that can set each
 * option.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { text } from "../../../../src/client/index.ts";
import { until } from "../../../support/until.ts";
import { persistent } from "../../mqtt/support/mqtt-scenario.ts";
import { pullFrom, remotingOverTcp } from "../../rocketmq/support/remoting-pulls.ts";
import { FiveClients, type Receive } from "./five-clients.ts";

const [delayMs, ttlMs, priority] = [3_600_000, 1_000, 5];
const headers = { "mqtt-retain": "true" };

function tableOfManual(): Record<string, string[]> {
  const page = readFileSync(new URL("../../../../docs/build/protocols.md", import.meta.url), "utf8");
  const rows = /^\| Target .*?\n\n/ms.exec(page)?.[0].trim().split("\n").slice(2) ?? [];
  return Object.fromEntries(
    rows.map((row) => row.slice(2, -2).split(" | ")).map(([target, ...cells]) => [target, cells]),
  );
}

/** Returns the row for a target that was sent these messages, and has received `got`. */
function rowOf(sent: readonly string[], got: readonly string[]): string[] {
  return ["delayed", "expired", "urgent"].map((option) => {
    const bodies = sent.filter((body) => body.startsWith(option));
    if (bodies.length === 0) return "refused";
    if (bodies.every((body) => got.indexOf(body) > got.indexOf("first"))) return "log";
    const holds = (body: string): boolean =>
      option === "urgent" ? got.slice(0, got.indexOf("first")).includes(body) : !got.includes(body);
    return bodies.every(holds) ? "holds" : got.join();
  });
}

test("delay, expiry and priority hold where the manual says so", async (t) => {
  await using clients = await FiveClients.start();
  const topic = "options";
  await clients.create(topic);
  await clients.quire.mqtt().map("device/#", topic);
  const channel = await clients.rabbit.createChannel();
  const { queue: temporary } = await channel.assertQueue("", { exclusive: true, maxPriority: 9 });
  await channel.bindQueue(temporary, topic, "");
  const away = await clients.cluster.raw(1, persistent("away"));
  await away.subscribe("device/#");
  await away.disconnect();

  const writers = await clients.writers(topic);
  const [sent, toDevices]: [string[], string[]] = [[], []];
  await writers.amqp({ key: "device/a", body: "first", headers });
  for (const writer of ["quire", "amqp", "rocketmq"] as const) {
    for (const [option, given] of Object.entries({ delayed: { delayMs }, urgent: { priority } })) {
      const message = { body: `${option} ${writer}`, ...given };
      // RocketMQ's client gives such a message no key.
      if (writer !== "rocketmq")
        await assert.rejects(
          writers[writer]({ ...message, key: "device/b", headers }),
          /MQTT subscribers of topic options would ignore/,
        );
      await writers[writer]({ ...message, key: message.body });
      sent.push(message.body);
    }
  }
  for (const writer of ["quire", "amqp", "mqtt"] as const) {
    await writers[writer]({ key: `device/${writer}`, body: `expired ${writer}`, headers, ttlMs });
    toDevices.push(`expired ${writer}`);
  }
  for (const compression of ["gzip", "lz4", "zstd"] as const) {
    const records = (await clients.cluster.brokers.connect({ compression })).topic(topic, { serializer: text });
    const compressible = { key: `device/c/${compression}`, headers: { ...headers, filler: "x".repeat(5_000) } };
    await records.send(`expired ${compression}`, { ...compressible, expiresAt: new Date(Date.now() + ttlMs) });
    await assert.rejects(records.send("", { ...compressible, delayMs }), /would ignore the delay/);
    toDevices.push(`expired ${compression}`);
  }
  const exact = await clients.cluster.raw(1, persistent("exact"));
  await exact.publish("device/outbox", "expired outbox", {
    qos: 2,
    retain: true,
    properties: { messageExpiryInterval: 1 },
  });
  await channel.assertQueue("device/stream", { arguments: { "x-queue-type": "stream", "x-quire-topic": topic } });
  const confirming = await clients.rabbit.createConfirmChannel();
  confirming.sendToQueue("device/stream", Buffer.from("expired stream"), { headers, expiration: ttlMs });
  await confirming.waitForConfirms();
  toDevices.push("expired outbox", "expired stream");
  sent.push(...toDevices);
  await writers.amqp({ key: "device/z", body: "last", headers, ttlMs: delayMs });
  const expiredMs = Date.now() + 2 * ttlMs;
  await until(() => Date.now() > expiredMs);

  const remoting = remotingOverTcp(clients.cluster.brokers.remotingAddresses[0]);
  t.after(() => remoting.close());
  const readers: ReturnType<FiveClients["readers"]> = {
    ...clients.readers(topic),
    "RocketMQ consumer with Remoting": async (receive, isDone) => {
      for (let offset = 0; !isDone();) {
        const { code, remark, next, bodies } = await pullFrom(remoting, topic, offset, { waitMs: 15_000 });
        assert.equal(code, 0, remark);
        for (const body of bodies) receive(body);
        offset = next;
      }
    },
    "Temporary AMQP queue": (receive) => clients.consumeAmqp(temporary, receive),
    "Retained MQTT message": (receive) => clients.subscribe("device/#", receive),
    "MQTT subscriber": async (receive, isDone) => {
      const back = await clients.cluster.raw(1, persistent("away"));
      while (!isDone()) receive((await back.receive()).payload);
    },
  };
  const seen: Record<string, string[]> = {};
  for (const [target, read] of Object.entries(readers)) {
    const got: string[] = [];
    const receive: Receive = (body) => void got.push(String(body));
    const isDone = (): boolean => got.includes("first") && got.includes("last");
    await read(receive, isDone);
    await until(isDone, `${target} has the last message`);
    assert.equal(new Set(got).size, got.length, "no target gets a refused copy");
    seen[target] = rowOf(
      target.includes("MQTT")
        ? toDevices
        : sent.filter((body) => !target.startsWith("Temporary") || body.endsWith("amqp")),
      got,
    );
  }
  assert.deepEqual(seen, tableOfManual());
});
