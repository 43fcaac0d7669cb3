import assert from "node:assert/strict";
import { test } from "node:test";
import { QueueWriter } from "../../../../../src/core/broker/queues/leader/queue-writer.ts";
import { decodeSteps } from "../../../../../src/core/broker/queues/state/queue-steps.ts";
import { LocalReplica } from "../../../../../src/core/replica/replica.ts";
import { EntryKind } from "../../../../../src/core/replica/replica-ports.ts";
import { startTestCluster } from "../../../../../src/testing/start-test-cluster.ts";
import { TestTimeline } from "../../../../../src/testing/test-timeline.ts";
import { clusterWithTopic, Inbox } from "../../../../testing/support.ts";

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

test("a success in a strict group shares the entry of the next grant", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { brokers: 1 });
  await topic.sendAll([1, 2, 3]);
  const propose = t.mock.method(LocalReplica.prototype, "propose");

  await topic.work("group", () => {}, { strict: true, concurrency: 1 });
  await cluster.clock.advance(1_000);

  const entries = propose.mock.calls
    .map(({ arguments: [proposal] }) => proposal)
    .filter(({ kind }) => kind === EntryKind.queueSteps)
    .map(({ body }) => decodeSteps(body).map(({ kind }) => kind));
  assert.deepEqual(entries.slice(-4), [["grant"], ["settle", "grant"], ["settle", "grant"], ["settle"]]);
});

test("a success in a strict group does not linger if no grant follows", async (t) => {
  const { topic } = await clusterWithTopic(t, { brokers: 1 });
  await topic.sendAll([1, 2]);
  const ends = new Inbox<() => void>();
  const worker = await topic.work("group", () => new Promise<void>((end) => ends.add(end)), {
    strict: true,
    concurrency: 1,
  });
  const [end] = await ends.first(1);
  const closed = worker.close();
  const hurry = t.mock.method(QueueWriter.prototype, "hurry");

  end?.();
  await closed;

  assert.deepEqual([worker.results.accepted, hurry.mock.callCount()], [1, 1]);
});
