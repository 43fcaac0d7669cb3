import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic, Inbox } from "../../../testing/support.js";

test("a trim aborts the running jobs that it discards, before the next jobs of their keys begin", async (t) => {
  const { topic } = await clusterWithTopic(t);
  await Promise.all(["a", "b", "a"].map((key, value) => topic.send(value, { key })));
  const signals = new Inbox<AbortSignal>();
  await topic.work("group", (_, job) => new Promise(() => signals.add(job.signal)), { order: "key", concurrency: 3 });
  await signals.first(2);

  const [reasons] = await Promise.all([signals.first(3).then((all) => all.map(({ reason }) => reason?.reason)), topic.trim(0, 1)]);

  assert.deepEqual(reasons, ["JOB_CANCELLED", undefined, undefined]);
});
