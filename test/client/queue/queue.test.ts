import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic } from "../../testing/support.ts";

test("a partition number beyond 32 bits cancels no job of another partition", async (t) => {
  const { topic } = await clusterWithTopic(t, { brokers: 1 });
  const queue = topic.queue("group");
  await queue.create();
  const { offset } = await topic.send(1);

  await assert.rejects(queue.cancel({ partition: 2 ** 32, offset }), { reason: "INVALID_SETTING" });
});

test("a dead letter waits from the time at which it is retried", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { brokers: 1 });
  const queue = topic.queue("group");
  await queue.create();
  await topic.send(1);
  const worker = await topic.work("group", (_, job) => job.deadLetter("wrong"));
  await cluster.clock.advance("30 seconds");
  await worker.close();

  assert.equal(await queue.retryDead("all"), 1);
  await cluster.clock.advance("10 seconds");

  assert.equal(Math.round((await queue.describe()).oldestWaitingMs / 1_000), 10);
});

test("the result of a duplicate send cancels the first job", async (t) => {
  const { topic } = await clusterWithTopic(t, { brokers: 1 });
  const queue = topic.queue("group");
  await queue.create();
  await topic.send(1, { jobId: "a", delayMs: 60_000 });

  assert.equal(await queue.cancel(await topic.send(2, { jobId: "a" })), "waiting");
  assert.deepEqual(await queue.jobs("delayed"), []);
});
