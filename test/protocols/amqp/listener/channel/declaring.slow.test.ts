import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfirmChannel } from "amqplib";
import { stateKinds } from "../../../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../../../../core/object-store/memory-store.ts";
import { sharedCluster, uniqueName } from "../../support/amqp-cluster.ts";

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

test("all brokers send a hashed key to the same stored or temporary queue, and a binding needs a weight", async () => {
  const owner = await cluster().channel(1);
  const { exchange } = await owner.assertExchange(uniqueName("hash"), "x-consistent-hash");
  const queues = [await owner.assertQueue(uniqueName("stored")), await owner.assertQueue("", { exclusive: true })];
  for (const { queue } of queues) await owner.bindQueue(queue, exchange, "1");
  const keys = Array.from({ length: 30 }, (_, at) => `key-${at}`);
  for (const nodeId of [1, 2, 3]) {
    const channel = await cluster().channel(nodeId);
    for (const key of keys) channel.publish(exchange, key, BODY);
    await channel.waitForConfirms();
  }
  const found: string[] = [];
  for (const { queue } of queues) {
    const own = new Set<string>();
    const next = () => owner.get(queue, { noAck: true });
    for (let message = await next(); message !== false; message = await next()) own.add(message.fields.routingKey);
    assert.ok(own.size > 0);
    found.push(...own);
  }
  assert.deepEqual(found.sort(), keys.sort());
  await assert.rejects(owner.bindQueue("", exchange, "heavy"), { code: 406 });
});

test("a deleted queue returns from a backup with the order of all its priorities", async () => {
  const [channel, quire] = [await cluster().channel(1), await cluster().brokers.connect()];
  const { queue } = await channel.assertQueue(uniqueName("ranked"), { maxPriority: 255 });
  for (const priority of [1, 5, 20]) channel.sendToQueue(queue, BODY, { priority });
  await channel.waitForConfirms();
  const [destination, { signal }] = [new Destination(new MemoryStore()), new AbortController()];
  await createBackup(quire, destination, { topics: [queue], full: false, stateKinds, signal });
  await channel.deleteQueue(queue);
  const choices = { topics: [queue], renames: new Map(), stateKinds, replicasMax: 3, groups: true, access: false };
  const point = await pointAt(destination, Number.POSITIVE_INFINITY);
  await runRestore(quire, destination, await planRestore(quire, destination, point, choices), { signal });
  for (const priority of [20, 5, 1])
    assert.equal(((await channel.get(queue, { noAck: true })) || assert.fail()).properties.priority, priority);
});
