import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic, Inbox } from "../../testing/support.ts";

test("a consumer whose pattern matches its dead-letter topic does not copy a dead letter again", async (context) => {
  const { quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const dead = quire.topic<number>("numbers.dead");
  await dead.create({ partitions: 1 });
  await topic.send(1);
  const handled = new Inbox<string>();
  const failing = (record: { topic: string }): void => {
    handled.add(record.topic);
    if (handled.values.length <= 2) throw new Error("poison");
  };
  const consumer = await quire.consume("g", { pattern: "numbers*" }, failing, {
    retries: { attempts: 1 },
    onFailure: { deadLetter: dead.name },
  });
  assert.deepEqual(await handled.first(2), ["numbers", "numbers.dead"]);
  await dead.send(2);
  await handled.first(3);
  await consumer.close();
  const values: number[] = [];
  for await (const { value } of dead.read({ to: "latest" })) values.push(value);
  assert.deepEqual(values, [1, 2]);
});

test("a record becomes a dead letter whatever its handler throws", async (context) => {
  const { quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const dead = quire.topic<number>("dead");
  await dead.create({ partitions: 1 });
  const thrown = [
    Object.assign(new Error(), { message: ["too long"] }),
    Object.assign(new Error(), { message: undefined }),
    Object.create(null),
  ];
  await topic.sendAll([0, 1, 2]);
  const consumer = await topic.consume("g", ({ value }) => Promise.reject(thrown[value]), {
    retries: { attempts: 1 },
    onFailure: { deadLetter: dead.name },
  });
  const values: number[] = [];
  const read = async (): Promise<void> => {
    for await (const { value } of dead.read({ to: { offset: 3 } })) values.push(value);
  };
  await Promise.race([read(), consumer.done]);
  assert.deepEqual(values, [0, 1, 2]);
});
