/** Clients that repeat a refused request, and devices that would. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { hostOf } from "../../../src/testing/broker-configs.ts";
import { RawClient } from "../mqtt/support/raw-client.ts";
import { type Stage, startStage } from "./permissions/stage.ts";

async function stuckIn({ admin }: Stage): Promise<string[]> {
  const { problems } = await admin.quire.statistics().cluster();
  return problems.filter(({ kind }) => kind === "CLIENT_STUCK").map(({ summary }) => summary);
}

/** Only a part of each step passes on the monotonic clock, which the brokers use here. */
async function repeat(stage: Stage, attempt: () => Promise<unknown>): Promise<void> {
  for (let count = 0; count < 100 && (await stuckIn(stage)).length === 0; count++) {
    await attempt();
    await stage.settle();
  }
}

test("a client that keeps asking for a missing topic is a problem until the topic exists", async () => {
  await using stage = await startStage([]);
  const client = await stage.admin.remoting();
  await client.route("Orders");
  await stage.settle();
  assert.deepEqual(await stuckIn(stage), []);
  await repeat(stage, () => client.route("Orders"));
  assert.match((await stuckIn(stage)).join(), /RocketMQ clients keep asking for the topic Orders/);
  await stage.admin.quire.topic("Orders").create();
  await stage.settle();
  assert.deepEqual(await stuckIn(stage), []);
});

test("a client of AMQP 1.0 is named as one", async () => {
  await using stage = await startStage([]);
  const { connectSocket } = stage.cluster.startClient();
  await repeat(stage, async () => {
    const socket = connectSocket(`${hostOf(1)}:5672`);
    socket.write("AMQP\x03\x01\x00\x00");
    socket.on("error", () => {}).resume();
  });
  assert.match((await stuckIn(stage)).join(), /speaks AMQP 1\.0/);
});

test("the default topic of MQTT takes a message of 1.5 MiB, which a bridge would send again without end", async () => {
  await using stage = await startStage([]);
  assert.equal(await (await stage.admin.mqtt()).publish("firmware", Buffer.alloc(1.5 * MIB), { retain: true }), 0);
});

test("a client of MQTT 3.1.1 gets 20 messages with QoS 2 at a time, which is what a Mosquitto bridge keeps", async () => {
  await using stage = await startStage([]);
  const bridge = new RawClient(stage.cluster.startClient().connectSocket(`${hostOf(1)}:1883`), 4);
  await bridge.connect({ protocolVersion: 4, clientId: "bridge" });
  const modern = await stage.admin.mqtt();
  for (const client of [bridge, modern]) await client.subscribe("#", { qos: 2 });
  const sender = await stage.admin.mqtt();
  for (let count = 0; count < 30; count++) await sender.publish("a", "b", { qos: 2 });
  await stage.settle();
  assert.deepEqual([bridge.received.length, modern.received.length], [20, 30]);
});
