import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { clusterWithTopic } from "../../../testing/support.ts";

/** Starts a cluster in which each broker leads a partition of a queue group. */
async function spreadQueue(t: TestContext) {
  const { cluster, quire } = await clusterWithTopic(t);
  const topic = quire.topic<number>("jobs");
  await topic.create({ partitions: 3 });
  const queue = topic.queue("group");
  await queue.create();
  const sendToAll = () => Promise.all([0, 1, 2].map((partition) => topic.send(partition, { partition })));
  await sendToAll();
  await cluster.clock.advance("1 second");
  return { cluster, topic, queue, sendToAll };
}

test("a job that is sent after a pause does not begin on any broker", async (t) => {
  const { cluster, topic, queue, sendToAll } = await spreadQueue(t);
  await topic.work("group", () => undefined, { concurrency: 10 });
  await cluster.clock.advance("1 second");

  await queue.pause();
  await sendToAll();
  await cluster.clock.advance("1 second");

  assert.equal((await queue.describe()).waiting, 3);
});

test("the limit that a worker sets applies to its first jobs", async (t) => {
  const { cluster, topic, queue } = await spreadQueue(t);

  await topic.work("group", () => new Promise(() => undefined), { concurrency: 10, limits: { concurrency: 1 } });
  await cluster.clock.advance("1 second");

  assert.equal((await queue.describe()).running, 1);
});

test("a group that was just created counts the jobs of all partitions", async (t) => {
  const { topic } = await spreadQueue(t);
  const queue = topic.queue("new");

  await queue.create();

  const { waiting, unreportedPartitions } = await queue.describe();
  assert.deepEqual({ waiting, unreportedPartitions }, { waiting: 3, unreportedPartitions: 0 });
});

test("a group can be created while a partition has no leader", async (t) => {
  const { cluster, quire } = await clusterWithTopic(t);
  const topic = quire.topic<number>("jobs");
  await topic.create({ partitions: 3, replicas: 1 });
  cluster.kill(3);

  await topic.queue("group").create();

  assert.equal((await topic.queue("group").describe()).unreportedPartitions, 1);
});
