import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfirmChannel, GetMessage, Message, Options } from "amqplib";
import kafkajs from "kafkajs";
import { until } from "../../../support/until.ts";
import { sharedCluster, uniqueName } from "../support/amqp-cluster.ts";

const cluster = sharedCluster({ kafka: true });

async function declare(channel: ConfirmChannel, options: Record<string, unknown> = {}): Promise<string> {
  return (await channel.assertQueue(uniqueName("limited"), { durable: true, arguments: options })).queue;
}

const into = (queue: string) => ({ "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue });

/** Resolves with the bodies that were confirmed. */
async function send(
  channel: ConfirmChannel,
  queue: string,
  bodies: string,
  options: Options.Publish = {},
): Promise<string> {
  const confirm = (body: string) =>
    new Promise((resolve) =>
      channel.sendToQueue(queue, Buffer.from(body), options, (error) => resolve(error ? "" : body)),
    );
  return (await Promise.all([...bodies].map(confirm))).join("");
}

async function receive(channel: ConfirmChannel, queue: string, count: number): Promise<GetMessage[]> {
  const messages: GetMessage[] = [];
  await until(async () => {
    const message = await channel.get(queue, { noAck: true });
    return message !== false && messages.push(message) === count;
  }, `${queue} gets ${count} messages`);
  return messages;
}

const bodiesOf = (messages: readonly GetMessage[]): string => messages.map(({ content }) => content).join("");
const deathsOf = ({ properties }: Message) =>
  properties.headers?.["x-death"]?.map(({ queue, reason, count }) => [queue, reason, count]);

test("messages pass a chain of TTL queues in order, and carry their history", async () => {
  const channel = await cluster().channel();
  const last = await declare(channel);
  const second = await declare(channel, { ...into(last), "x-message-ttl": 0 });
  const first = await declare(channel, into(second));
  await send(channel, first, "abc", { expiration: 0 });
  const messages = await receive(channel, last, 3);
  const message = messages[0] as GetMessage;
  assert.equal(bodiesOf(messages), "abc");
  assert.deepEqual(deathsOf(message), [
    [second, "expired", 1],
    [first, "expired", 1],
  ]);
  assert.deepEqual(
    [message.properties.expiration, message.properties.headers?.["x-death"]?.[1]?.["original-expiration"]],
    [undefined, "0"],
  );
});

test("a rejected message may return through a retry queue again and again", async () => {
  const channel = await cluster().channel();
  const retry = uniqueName("retry");
  const work = await declare(channel, into(retry));
  await channel.assertQueue(retry, { durable: true, arguments: { ...into(work), "x-message-ttl": 1 } });
  await send(channel, work, "a");
  const deaths = await new Promise((resolve) => {
    void channel.consume(work, (message) => {
      const seen = message && deathsOf(message);
      if (seen?.[0]?.[2] === 2) resolve(seen);
      else if (message !== null) channel.reject(message, false);
    });
  });
  assert.deepEqual(deaths, [
    [retry, "expired", 2],
    [work, "rejected", 2],
  ]);
});

test("exactly the overflow is nacked through every broker, and becomes dead letters if the queue says so", async () => {
  const first = await cluster().channel();
  const letters = await declare(first);
  const queue = await declare(first, { ...into(letters), "x-max-length": 3, "x-overflow": "reject-publish-dlx" });
  for (const nodeId of [1, 2, 3]) {
    const channel = await cluster().channel(nodeId);
    assert.equal(await send(channel, queue, "abcde", { expiration: 600_000 }), "abc");
    assert.equal(bodiesOf(await receive(channel, queue, 3)), "abc");
    assert.equal(bodiesOf(await receive(channel, letters, 2)), "de");
  }
});

test("a full target delays its dead letters, the others get each once, and a cycle gets none", async () => {
  const channel = await cluster().channel();
  const { exchange } = await channel.assertExchange(uniqueName("dlx"), "fanout");
  const full = await declare(channel, { "x-max-length": 1, "x-overflow": "reject-publish" });
  const open = await declare(channel);
  const source = await declare(channel, { "x-dead-letter-exchange": exchange, "x-max-length": 0 });
  for (const queue of [full, open, source]) await channel.bindQueue(queue, exchange, "");
  await send(channel, source, "abc");
  assert.equal(bodiesOf(await receive(channel, full, 3)), "abc");
  assert.equal(bodiesOf(await receive(channel, open, 3)), "abc");
  for (const queue of [full, open, source]) assert.equal(await channel.get(queue), false);
});

test("a transaction that exceeds the length fails, and writes nothing", async () => {
  const raw = await cluster().raw();
  const channel = await cluster().channel();
  const queue = await declare(channel, { "x-max-length": 1, "x-overflow": "reject-publish" });
  await raw.call(1, "tx.select");
  for (const body of "ab") raw.publish(1, body, { routingKey: queue });
  await assert.rejects(raw.call(1, "tx.commit"), /max-length of 1/);
  assert.equal(await send(channel, queue, "cd"), "c");
});

test("a full queue refuses the batch of an idempotent Kafka producer, and takes its next one when there is room", async (context) => {
  const channel = await cluster().channel();
  const topic = await declare(channel, { "x-max-length": 1, "x-overflow": "reject-publish" });
  const kafka = new kafkajs.Kafka({
    brokers: [...cluster().brokers.kafkaAddresses],
    logLevel: kafkajs.logLevel.NOTHING,
  });
  const producer = kafka.producer({ idempotent: true, createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  context.after(() => producer.disconnect());
  await producer.connect();
  assert.equal(await send(channel, topic, "a"), "a");
  await assert.rejects(producer.send({ topic, messages: [{ value: "b" }] }), { type: "POLICY_VIOLATION" });
  assert.equal(bodiesOf(await receive(channel, topic, 1)), "a");
  await producer.send({ topic, messages: [{ value: "c" }] });
  assert.equal(bodiesOf(await receive(channel, topic, 1)), "c");
});
