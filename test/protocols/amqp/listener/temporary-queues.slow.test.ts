import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { Channel, ConsumeMessage } from "amqplib";
import { amqpLimits } from "../../../../src/protocols/amqp/model/amqp-limits.ts";
import { until } from "../../../support/until.ts";
import { sharedCluster, uniqueName } from "../support/amqp-cluster.ts";

const cluster = sharedCluster();
const REPLY_TO = "amq.rabbitmq.reply-to";

/** Null represents a cancellation by the broker. */
async function consumed(channel: Channel, queue: string): Promise<(ConsumeMessage | null)[]> {
  const messages: (ConsumeMessage | null)[] = [];
  await channel.consume(queue, (message) => messages.push(message), { noAck: true });
  return messages;
}

test("an exclusive queue is locked on every broker, and is gone when its connection has closed", async () => {
  const connection = await cluster().connect(1);
  const name = uniqueName("lock");
  await (await connection.createChannel()).assertQueue(name, { exclusive: true });
  await assert.rejects((await cluster().channel(2)).assertQueue(name, { exclusive: true }), { code: 405 });
  await connection.close();
  await (await cluster().channel(3)).assertQueue(name, { exclusive: true });
});

test("the largest message passes from a publisher through the owner to a consumer on a third broker", async () => {
  const [publisher, owner, consumer] = await Promise.all([
    cluster().channel(1),
    cluster().channel(2),
    cluster().channel(3),
  ]);
  const { queue } = await owner.assertQueue("", { durable: false, autoDelete: true });
  const messages = await consumed(consumer, queue);
  const body = randomBytes(amqpLimits.bodyBytes);
  publisher.sendToQueue(queue, body, { headers: { nested: { n: 1 } } });
  await publisher.waitForConfirms();
  await owner.deleteQueue(queue);
  await until(() => messages.length === 2, "the message and the cancellation arrive");
  assert.deepEqual(
    [messages[0]?.content.equals(body), messages[0]?.properties.headers, messages[1]],
    [true, { nested: { n: 1 } }, null],
  );
});

test("a channel on another broker gets, requeues and rejects messages", async () => {
  const [owner, guest] = await Promise.all([cluster().channel(1), cluster().channel(2)]);
  const { queue: dead } = await guest.assertQueue("", { exclusive: true });
  const { queue } = await owner.assertQueue(uniqueName("q"), {
    durable: false,
    autoDelete: true,
    deadLetterExchange: "",
    deadLetterRoutingKey: dead,
  });
  const letters = await consumed(guest, dead);
  for (const text of ["a", "b"]) guest.sendToQueue(queue, Buffer.from(text));
  const get = async () => (await guest.get(queue)) || assert.fail("the queue has a message");
  guest.nack(await get());
  const again = await get();
  assert.deepEqual([String(again.content), again.fields.redelivered, again.fields.messageCount], ["a", true, 1]);
  guest.reject(again, false);
  await until(() => letters.length === 1, "the dead letter arrives");
  assert.deepEqual(
    [letters[0]?.properties.headers?.["x-first-death-reason"], await guest.purgeQueue(queue)],
    ["rejected", { messageCount: 1 }],
  );
});

test("a direct reply reaches a channel on another broker, and only at its exact address", async () => {
  const [client, server] = await Promise.all([cluster().channel(1), cluster().channel(2)]);
  const { queue } = await server.assertQueue("", { exclusive: true });
  const [requests, replies] = await Promise.all([consumed(server, queue), consumed(client, REPLY_TO)]);
  client.sendToQueue(queue, Buffer.from("request"), { replyTo: REPLY_TO });
  await until(() => requests.length === 1, "the request arrives");
  const address: string = requests[0]?.properties.replyTo;
  const forged = `${address.slice(0, -5)}xxxxx`;
  assert.equal((await server.checkQueue(address)).consumerCount, 1);
  for (const to of [forged, address]) server.sendToQueue(to, Buffer.from(to));
  await until(() => replies.length > 0, "the reply arrives");
  assert.equal(String(replies[0]?.content), address);
  await assert.rejects(server.checkQueue(forged), { code: 404 });
});

test("a temporary queue takes its auto-delete exchange with it", async () => {
  const [owner, guest] = await Promise.all([cluster().channel(2), cluster().channel(3)]);
  const { exchange } = await owner.assertExchange(uniqueName("x"), "fanout", { autoDelete: true });
  const { queue } = await owner.assertQueue("", { durable: false, autoDelete: true });
  await guest.bindQueue(queue, exchange, "");
  await guest.cancel((await guest.consume(queue, () => {})).consumerTag);
  await assert.rejects(guest.checkQueue(queue), { code: 404 });
  await assert.rejects(owner.checkExchange(exchange), { code: 404 });
});
