/** Consumers of amqplib on real queues. Publishers use broker 1, and consumers use broker 2. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Channel, ConsumeMessage, Options } from "amqplib";
import { until } from "../../../../support/until.ts";
import { sharedCluster, uniqueName } from "../../support/amqp-cluster.ts";

const cluster = sharedCluster();

const KINDS = { stored: { durable: true }, temporary: { durable: false, autoDelete: true } } as const;

async function filledQueue(options: Options.AssertQueue, count: number) {
  const publisher = await cluster().channel(1);
  const { queue } = await publisher.assertQueue(uniqueName("queue"), options);
  for (let at = 1; at <= count; at++) publisher.sendToQueue(queue, Buffer.from(String(at)));
  await publisher.waitForConfirms();
  return { publisher, queue };
}

async function collect(channel: Channel, queue: string, options: Options.Consume = {}) {
  const messages: ConsumeMessage[] = [];
  const state = { isCancelled: false };
  const receive = (message: ConsumeMessage | null): void => {
    if (message === null) state.isCancelled = true;
    else messages.push(message);
  };
  await channel.consume(queue, receive, options);
  const nth = async (count: number): Promise<ConsumeMessage> => {
    await until(() => messages.length >= count);
    return messages[count - 1] as ConsumeMessage;
  };
  return Object.assign(state, {
    nth,
    seen: () => messages.map(({ content, fields }) => `${content}${fields.redelivered ? "r" : ""}`).join(" "),
  });
}

for (const [kind, options] of Object.entries(KINDS)) {
  test(`a ${kind} queue delivers within the prefetch limit, and a requeued message comes before the next one`, async () => {
    const { queue } = await filledQueue(options, 5);
    const channel = await cluster().channel(2);
    await channel.prefetch(2);
    const consumer = await collect(channel, queue);
    channel.nack(await consumer.nth(2));
    channel.ack(await consumer.nth(3), true);
    await consumer.nth(5);
    await channel.recover();
    await consumer.nth(7);
    assert.equal(consumer.seen(), "1 2 2r 3 4 3r 4r");
    assert.equal((await channel.checkQueue(queue)).messageCount, 1);
  });

  test(`a ${kind} queue gets the unacknowledged messages of a closed channel back, and its deletion cancels its consumers`, async () => {
    const { publisher, queue } = await filledQueue(options, 3);
    const channel = await cluster().channel(2);
    await channel.get(queue, { noAck: true });
    await channel.get(queue);
    await channel.close();
    const consumer = await collect(await cluster().channel(2), queue, { noAck: true });
    await consumer.nth(2);
    await publisher.deleteQueue(queue);
    await until(() => consumer.isCancelled);
    assert.equal(consumer.seen(), "2r 3");
  });
}

test("queues on several brokers share a global limit of one message, each in its order", async () => {
  const queues = await Promise.all(
    [KINDS.stored, KINDS.stored, KINDS.temporary].map((options) => filledQueue(options, 10)),
  );
  const channel = await cluster().channel(2);
  await channel.prefetch(1, true);
  const seen = queues.map((): string[] => []);
  const held = { now: 0, max: 0 };
  for (const [at, { queue }] of queues.entries()) {
    await channel.consume(queue, (message) => {
      seen[at]?.push(`${message?.content}${message?.fields.redelivered ? "r" : ""}`);
      held.max = Math.max(held.max, ++held.now);
      setImmediate(() => {
        held.now -= 1;
        channel.ack(message as ConsumeMessage);
      });
    });
  }
  await until(() => seen.flat().length === 30 && held.now === 0);
  assert.deepEqual([held.max, ...seen.map((each) => each.join(" "))], [1, ...Array(3).fill("1 2 3 4 5 6 7 8 9 10")]);
});

test("a consumer without a limit gets more messages than one turn or one socket takes, in order", async () => {
  const count = 3_000;
  const { queue } = await filledQueue(KINDS.stored, count);
  const consumer = await collect(await cluster().channel(2), queue, { noAck: true });
  await consumer.nth(count);
  assert.equal(consumer.seen(), Array.from({ length: count }, (_, at) => at + 1).join(" "));
});

test("a stream serves each consumer from its own offset, and keeps what they acknowledge", async () => {
  const { publisher, queue } = await filledQueue({ arguments: { "x-queue-type": "stream" } }, 3);
  const channel = await cluster().channel(2);
  await channel.prefetch(2);
  const [first, next] = [
    await collect(channel, queue, { arguments: { "x-stream-offset": "first" } }),
    await collect(channel, queue),
  ];
  publisher.sendToQueue(queue, Buffer.from("4"));
  channel.ack(await first.nth(2));
  await first.nth(3);
  assert.deepEqual((await next.nth(1)).properties.headers, { "x-stream-offset": 3 });
  assert.deepEqual([first.seen(), next.seen(), (await channel.checkQueue(queue)).messageCount], ["1 2 3", "4", 4]);
  await publisher.deleteQueue(queue);
  await until(() => first.isCancelled && next.isCancelled);
});

test("a direct reply finds its channel through another broker", async () => {
  const { publisher: server, queue } = await filledQueue(KINDS.temporary, 0);
  const requests = await collect(server, queue, { noAck: true });
  const client = await cluster().channel(2);
  const replies = await collect(client, "amq.rabbitmq.reply-to", { noAck: true });
  client.sendToQueue(queue, Buffer.from("ping"), { replyTo: "amq.rabbitmq.reply-to" });
  server.sendToQueue((await requests.nth(1)).properties.replyTo, Buffer.from("pong"));
  assert.equal(String((await replies.nth(1)).content), "pong");
});
