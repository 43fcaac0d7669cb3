import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { Channel, ConsumeMessage, GetMessage, Options } from "amqplib";
import { connect as connectQuire, text } from "../../../../src/client/index.ts";
import { sharedCluster, uniqueName } from "../support/amqp-cluster.ts";

const cluster = sharedCluster();
const body = (content: string): Buffer => Buffer.from(content);

async function plainChannel(nodeId: number) {
  const channel = await (await cluster().connect(nodeId)).createChannel();
  channel.on("error", () => {});
  return channel;
}

/** amqplib has no methods for transactions. */
const TX = { select: 0x5a000a, commit: 0x5a0014, rollback: 0x5a001e };
type RpcChannel = Channel & { rpc(method: number, fields: object, reply: number): Promise<unknown> };
const tx = (channel: Channel, name: keyof typeof TX): Promise<unknown> =>
  (channel as RpcChannel).rpc(TX[name], {}, TX[name] + 1);

const declare = async (channel: Channel, options: Options.AssertQueue = {}): Promise<string> =>
  (await channel.assertQueue(uniqueName("queue"), options)).queue;

const take = async (channel: Channel, queue: string): Promise<GetMessage> =>
  (await channel.get(queue)) || assert.fail(`${queue} is empty`);

async function takeAll(channel: Channel, queue: string): Promise<string[]> {
  const bodies = [];
  for (
    let got = await channel.get(queue, { noAck: true });
    got !== false;
    got = await channel.get(queue, { noAck: true })
  )
    bodies.push(`${got.content}`);
  return bodies;
}

test("a confirmed message is in every bound queue, whichever broker is asked, and no consumer sees BCC", async () => {
  const [publisher, reader] = [await cluster().channel(1), await cluster().channel(2)];
  const queues = [await declare(reader), await declare(reader), await declare(reader, { exclusive: true })] as const;
  publisher.publish("", queues[0], body("one"), { CC: [queues[1]], BCC: [queues[2], queues[0]] });
  await publisher.waitForConfirms();
  for (const queue of queues) {
    const { properties, fields } = await take(reader, queue);
    assert.deepEqual([properties.headers, fields.messageCount], [{ CC: [queues[1]] }, 0]);
  }
});

test("a request with two faults gets the reply code that RabbitMQ checks first", async () => {
  const client = await cluster().raw(1);
  client.publish(1, "", { exchange: uniqueName("missing"), properties: { expiration: "soon" } });
  assert.equal((await client.next(1, "channel.close")).replyCode, 404);
  const owner = await plainChannel(2);
  const queue = await declare(owner, { exclusive: true });
  await assert.rejects((await plainChannel(1)).bindQueue(queue, "amq.headers", "", { "x-match": "some" }), {
    code: 406,
  });
  await assert.rejects((await plainChannel(1)).bindQueue(queue, "amq.headers", ""), { code: 405 });
  await (await plainChannel(1)).unbindQueue(queue, "amq.direct", queue);
  await owner.bindQueue(queue, "amq.direct", queue);
  await assert.rejects((await plainChannel(1)).unbindQueue(queue, "amq.direct", queue), { code: 405 });
});

test("an unroutable mandatory message is returned before its confirm, and another one is only confirmed", async () => {
  const channel = await cluster().channel();
  const events: string[] = [];
  channel.on("return", ({ fields, content }) => events.push(`${"replyCode" in fields && fields.replyCode} ${content}`));
  for (const mandatory of [false, true])
    channel.publish("amq.direct", "nowhere", body(`${mandatory}`), { mandatory }, () =>
      events.push(`ack ${mandatory}`),
    );
  await channel.waitForConfirms();
  assert.ok(events.indexOf("312 true") < events.indexOf("ack true"));
  assert.deepEqual(events.toSorted(), ["312 true", "ack false", "ack true"]);
});

test("one full queue makes a nack, and the other queue keeps its copy", async () => {
  const channel = await cluster().channel();
  const [full, other] = [await declare(channel, { maxLength: 1, overflow: "reject-publish" }), await declare(channel)];
  const publish = (content: string) =>
    new Promise((resolve) =>
      channel.publish("", full, body(content), { CC: [other] }, (error) => resolve(error === null)),
    );
  assert.deepEqual(await Promise.all([publish("a"), publish("b")]), [true, false]);
  assert.deepEqual([await takeAll(channel, full), await takeAll(channel, other)], [["a"], ["a", "b"]]);
});

test("invalid publishes close the channel with RabbitMQ's codes", async () => {
  const { exchange: internal } = await (await cluster().channel()).assertExchange(uniqueName("exchange"), "fanout", {
    internal: true,
  });
  const cases: [exchange: string, options: Options.Publish, code: number][] = [
    ["missing", {}, 404],
    [internal, {}, 403],
    ["", { expiration: "soon" }, 406],
    ["", { expiration: "-1" }, 406],
    ["", { userId: "somebody" }, 406],
    ["", { headers: { CC: "one" } }, 406],
    ["", { replyTo: "amq.rabbitmq.reply-to" }, 406],
  ];
  const connection = await cluster().connect();
  for (const [exchange, options, code] of cases) {
    const channel = await connection.createChannel();
    channel.publish(exchange, "key", body(""), options);
    assert.equal((await once(channel, "error"))[0].code, code, JSON.stringify(options));
  }
});

test("a connection that closes without waiting for confirms loses no message, and keeps their order", async () => {
  const reader = await cluster().channel(3);
  const queue = await declare(reader);
  const connection = await cluster().connect(2);
  const channel = await connection.createChannel();
  const sent = Array.from({ length: 30 }, (_, at) => `${at}`.padEnd(20_000));
  for (const content of sent) channel.sendToQueue(queue, body(content));
  await channel.close();
  await connection.close();
  assert.deepEqual(await takeAll(reader, queue), sent);
});

test("a delayed message waits, and a later one passes it", async () => {
  const channel = await cluster().channel();
  const { exchange } = await channel.assertExchange(uniqueName("exchange"), "x-delayed-message", {
    arguments: { "x-delayed-type": "fanout" },
  });
  for (const options of [{}, { exclusive: true }]) {
    const queue = await declare(channel, options);
    await channel.bindQueue(queue, exchange, "");
    for (const delay of [3_600_000, 1])
      channel.publish(exchange, "", body(`${delay}`), { headers: { "x-delay": delay } });
    await channel.waitForConfirms();
    const first = await new Promise<ConsumeMessage | null>((resolve) => channel.consume(queue, resolve));
    assert.deepEqual([`${first?.content}`, first?.properties.headers], ["1", { "x-delay": -1 }]);
  }
});

test("a commit publishes to all queues and acknowledges, and a rollback does neither", async () => {
  const [channel, reader] = [await plainChannel(2), await cluster().channel(3)];
  const [input, ...outputs] = [
    await declare(reader),
    await declare(reader),
    await declare(reader),
    await declare(reader, { exclusive: true }),
  ];
  reader.sendToQueue(input, body("order"));
  await reader.waitForConfirms();
  await tx(channel, "select");
  const order = await take(channel, input);
  const work = (content: string) => {
    for (const queue of [...outputs, ...outputs]) channel.sendToQueue(queue, body(content));
    channel.ack(order);
  };
  work("undone");
  await tx(channel, "rollback");
  work("done");
  assert.equal((await channel.checkQueue(outputs[0])).messageCount, 0);
  await tx(channel, "commit");
  await channel.close();
  for (const queue of outputs) assert.deepEqual(await takeAll(reader, queue), ["done", "done"]);
  assert.deepEqual(await takeAll(reader, input), []);
});

test("a commit that one queue refuses has no effect on the others", async () => {
  const [channel, reader] = [await plainChannel(1), await cluster().channel(1)];
  const [full, other] = [await declare(reader, { maxLength: 1, overflow: "reject-publish" }), await declare(reader)];
  await tx(channel, "select");
  for (const queue of [other, full, full]) channel.sendToQueue(queue, body("x"));
  await assert.rejects(tx(channel, "commit"), { code: 406 });
  assert.deepEqual([await takeAll(reader, full), await takeAll(reader, other)], [[], []]);
});

test("a channel has either confirms or transactions", async () => {
  await assert.rejects(tx(await cluster().channel(), "select"), { code: 406 });
  await assert.rejects(tx(await plainChannel(1), "commit"), /channel is not transactional/);
});

test("Quire's client reads the messages of a queue, and writes into it", async () => {
  const channel = await cluster().channel();
  const queue = await declare(channel);
  await using quire = await connectQuire({ brokers: cluster().brokers.addresses });
  const topic = quire.topic(queue, { serializer: text });
  channel.sendToQueue(queue, body("from amqp"), { contentType: "text/plain", headers: { tries: 2 } });
  await channel.waitForConfirms();
  await topic.send("from quire", { key: "k" });
  const read: Record<string, unknown>[] = [];
  for await (const { value, headers } of topic.read({ from: "earliest", to: "latest" })) {
    read.push({ value, ...Object.fromEntries(headers.map((header) => [header.key, `${header.value}`])) });
  }
  assert.deepEqual(
    ["value", "amqp-content-type", "tries"].map((name) => read[0]?.[name]),
    ["from amqp", "text/plain", "2"],
  );
  await channel.get(queue);
  const { content, fields, properties } = await take(channel, queue);
  assert.deepEqual([`${content}`, fields.routingKey, properties.headers], ["from quire", queue, { "quire-key": "k" }]);
});
