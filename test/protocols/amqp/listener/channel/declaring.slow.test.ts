import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfirmChannel } from "amqplib";
import { sharedCluster, uniqueName } from "../../support/amqp-cluster.js";

const cluster = sharedCluster();
const BODY = Buffer.from("a");

test("an empty name means the last declared queue, line breaks are removed, and counts see earlier publishes", async () => {
  const channel = await cluster().channel(1);
  const name = uniqueName("queue");
  assert.equal((await channel.assertQueue(`\r${name}\n`)).queue, name);
  await channel.bindQueue("", "amq.direct\n", "");
  for (const _ of [1, 2]) channel.publish("amq.direct", name, BODY);
  assert.deepEqual(await channel.purgeQueue(""), { messageCount: 2 });
  channel.sendToQueue(name, BODY);
  assert.equal((await channel.assertQueue(name)).messageCount, 1);
  assert.deepEqual(
    [await channel.deleteQueue(""), await channel.deleteQueue(name)],
    [{ messageCount: 1 }, { messageCount: 0 }],
  );
});

test("refusals close the channel with RabbitMQ's codes", async () => {
  const [owner, connection] = [await cluster().channel(1), await cluster().connect(2)];
  const [full, locked] = [uniqueName("full"), uniqueName("locked")];
  await owner.assertQueue(locked, { exclusive: true });
  await owner.assertQueue(full);
  owner.sendToQueue(full, BODY);
  await owner.waitForConfirms();
  const refused: [number, (channel: ConfirmChannel) => Promise<unknown>][] = [
    [403, (channel) => channel.assertExchange("amq.own", "direct")],
    [403, (channel) => channel.bindQueue("amq.rabbitmq.reply-to", "amq.direct", "")],
    [404, (channel) => channel.purgeQueue("")],
    [404, (channel) => channel.checkExchange("missing")],
    [404, (channel) => channel.checkQueue("amq.rabbitmq.reply-to.missing")],
    [404, (channel) => channel.bindExchange("missing", "amq.direct", "")],
    [405, (channel) => channel.checkQueue(locked)],
    [405, (channel) => channel.assertQueue(locked)],
    [406, (channel) => channel.assertExchange("amq.direct", "topic")],
    [406, (channel) => channel.assertExchange("x", "x-delayed-message")],
    [406, (channel) => channel.bindQueue(full, "amq.match", "", { "x-match": "most" })],
    [406, (channel) => channel.deleteQueue(full, { ifEmpty: true })],
  ];
  for (const [code, request] of refused) {
    const channel = (await connection.createConfirmChannel()).on("error", () => {});
    await assert.rejects(request(channel), { code }, String(request));
  }
  assert.equal((await owner.checkQueue("amq.rabbitmq.reply-to")).consumerCount, 1);
});

test("a method with no-wait gets no answer", async () => {
  const client = await cluster().raw(3);
  const exchange = uniqueName("exchange");
  client.send(1, "exchange.declare", { exchange, type: "fanout", noWait: true });
  client.send(1, "exchange.bind", { source: "amq.topic", destination: exchange, noWait: true });
  client.send(1, "exchange.unbind", { source: "amq.topic", destination: exchange });
  await client.next(1, "exchange.unbind-ok");
  assert.deepEqual(client.received, []);
});
