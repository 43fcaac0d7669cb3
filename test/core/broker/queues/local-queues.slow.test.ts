import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic } from "../../../testing/support.ts";

test("a limit that is set again counts the jobs that have begun without it", async (t) => {
  const { cluster, quire } = await clusterWithTopic(t);
  const topic = quire.topic<number>("jobs");
  await topic.create({ partitions: 3 });
  // The broker of the running job must not be the first to report, so each one gets its turn.
  for (const busy of [0, 1, 2]) {
    const queue = topic.queue(`group-${busy}`);
    const settle = () => cluster.clock.advance("1 second");
    await topic
      .work(queue.group, () => new Promise(() => undefined), {
        from: "latest",
        concurrency: 10,
        limits: { concurrency: 1 },
      })
      .then(settle);
    await queue.update({ limits: { concurrency: 0 } }).then(settle);
    await topic.send(1, { partition: busy }).then(settle);
    await queue.pause().then(settle);
    for (const partition of [0, 1, 2]) await topic.send(2, { partition });

    await Promise.all([queue.update({ limits: { concurrency: 1 } }), queue.resume()]).then(settle);

    assert.equal((await queue.describe()).running, 1);
  }
});

test("a group without a worker expires the jobs that other groups had finished before it was created", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { brokers: 1, now: Date.UTC(2030, 0) });
  await topic.work("first", () => {});
  for (const minutes of [1, 3]) await topic.send(minutes, { expiresAt: new Date(Date.UTC(2030, 0, 1, 0, minutes)) });
  await cluster.clock.advance("2 minutes");
  const queue = topic.queue("later");
  await queue.create({ onExpiry: "discard" });
  for (const [time, expired] of [["3 seconds", 1] as const, ["2 minutes", 2] as const]) {
    await cluster.clock.advance(time);
    assert.equal((await queue.describe()).totals.expired, expired);
  }
});
