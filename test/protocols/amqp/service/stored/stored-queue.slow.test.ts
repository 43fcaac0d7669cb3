import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { Message } from "amqplib";
import { amqpLimits } from "../../../../../src/protocols/amqp/model/amqp-limits.ts";
import { until } from "../../../../support/until.ts";
import { sharedCluster, uniqueName } from "../../support/amqp-cluster.ts";

const cluster = sharedCluster();
const BROKERS = [1, 2, 3];

test("a message of the largest size passes a get through every broker unchanged, and a closed channel requeues it", async () => {
  const queue = uniqueName("queue");
  const body = randomBytes(amqpLimits.bodyBytes);
  const publisher = await cluster().channel();
  await publisher.assertQueue(queue);
  for (const content of [body, Buffer.from("next")]) publisher.sendToQueue(queue, content);
  await publisher.waitForConfirms();

  for (const nodeId of BROKERS) {
    const channel = await cluster().channel(nodeId);
    const got = await channel.get(queue);
    assert.ok(got !== false && got.content.equals(body));
    assert.deepEqual([got.fields.redelivered, got.fields.messageCount], [nodeId > 1, 1]);
    await channel.close();
  }
});

test("a consumer without a prefetch gets a backlog in order through every broker, and again after a recover", async () => {
  const queue = uniqueName("queue");
  const values = Array.from({ length: 1_500 }, (_, value) => value);
  const publisher = await cluster().channel();
  await publisher.assertQueue(queue);
  for (const nodeId of BROKERS) {
    for (const value of values) publisher.sendToQueue(queue, Buffer.from(String(value).padEnd(2_000)));
    await publisher.waitForConfirms();
    const channel = await cluster().channel(nodeId);
    const seen: Message[] = [];
    await channel.consume(queue, (message) => message && seen.push(message));
    await until(() => seen.length === values.length, "the backlog arrives");
    await channel.recover();
    await until(() => seen.length === 2 * values.length, "the backlog arrives again");

    assert.deepEqual(
      seen.map(({ content, fields }) => `${Number(String(content))} ${fields.redelivered}`),
      [false, true].flatMap((redelivered) => values.map((value) => `${value} ${redelivered}`)),
    );
    channel.ackAll();
    await channel.close();
    assert.deepEqual(await publisher.checkQueue(queue), { queue, messageCount: 0, consumerCount: 0 });
  }
});
