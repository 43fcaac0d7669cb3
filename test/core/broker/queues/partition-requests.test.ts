import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic, Inbox } from "../../../testing/support.ts";

test("dead letters of a key that are retried together run in the order in which they were sent", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t);
  const retried = new Inbox<number>();
  await topic.work("group", (value, job) => (job.attempt === 1 ? job.deadLetter("broken") : retried.add(value)), {
    order: "key",
  });
  const places = await Promise.all([1, 2, 3].map((value) => topic.send(value, { key: "a" })));
  await cluster.clock.advance("2 seconds");

  assert.equal(await topic.queue("group").retryDead(places.reverse()), 3);

  assert.deepEqual(await retried.first(3), [1, 2, 3]);
});
