import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic } from "../../../../testing/support.ts";

test("a job that has expired in a pause does not overtake an earlier dead letter when both are retried", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { brokers: 1 });
  const queue = topic.queue("group");
  const done: number[] = [];
  await topic.work(
    "group",
    (value, job) => (value === 1 && job.attempt === 1 ? job.deadLetter("wrong") : void done.push(value)),
    { order: "key" },
  );
  await topic.send(1, { key: "a" });
  await cluster.clock.advance("1 second");
  await queue.pause();
  await topic.send(2, { key: "a", expiresAt: new Date(cluster.clock.now() + 5_000) });
  await cluster.clock.advance("20 seconds");

  assert.equal(await queue.retryDead("all"), 2);
  await queue.resume();
  await cluster.clock.advance("1 second");

  assert.deepEqual(done, [1, 2]);
});
