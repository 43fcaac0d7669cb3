import assert from "node:assert/strict";
import { test } from "node:test";
import { startTestCluster } from "../../../../../src/testing/start-test-cluster.js";
import { TestTimeline } from "../../../../../src/testing/test-timeline.js";
import { clusterWithTopic, Inbox } from "../../../../testing/support.js";

test("a trim aborts the running jobs that it discards, before the next jobs of their keys begin", async (t) => {
  const { topic } = await clusterWithTopic(t);
  await Promise.all(["a", "b", "a"].map((key, value) => topic.send(value, { key })));
  const signals = new Inbox<AbortSignal>();
  await topic.work("group", (_, job) => new Promise(() => signals.add(job.signal)), { order: "key", concurrency: 3 });
  await signals.first(2);

  const [reasons] = await Promise.all([
    signals.first(3).then((all) => all.map(({ reason }) => reason?.reason)),
    topic.trim(0, 1),
  ]);

  assert.deepEqual(reasons, ["JOB_CANCELLED", undefined, undefined]);
});

test("a closed dispatcher leaves no alarm in the calendar of a test cluster", async (t) => {
  const cluster = await startTestCluster({ seed: 1, brokers: 1 });
  t.after(() => cluster.stop());
  const topic = (await cluster.connect()).topic<number>("numbers");
  await topic.create({ partitions: 1 });
  await topic.queue("group").create();
  await topic.send(1, { delayMs: 600_000 });
  await cluster.clock.advance(1);
  await topic.queue("group").delete();

  const leaps = t.mock.method(TestTimeline.prototype, "leapTo");
  await cluster.clock.advance(1_200_000);

  assert.equal(leaps.mock.callCount(), 1);
});
