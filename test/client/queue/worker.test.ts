import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError } from "../../../src/client/index.ts";
import { clusterWithTopic, Inbox, leaderOf } from "../../testing/support.ts";

test("a worker ends if its topic is deleted while it has no stream to a leader", async (t) => {
  const { cluster, quire } = await clusterWithTopic(t);
  const topic = quire.topic<number>("unreplicated");
  await topic.create({ partitions: 1, replicas: 1 });
  const worker = await topic.work("group", () => {});
  const reasons: string[] = [];
  worker.done.catch(({ reason }: QuireError) => reasons.push(reason));

  cluster.kill(await leaderOf(topic));
  await topic.delete();
  await cluster.clock.advance("10 seconds");

  assert.deepEqual(reasons, ["GROUP_NOT_FOUND"]);
});

test("a second close shortens the wait for running jobs only if it has a timeout", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { brokers: 1 });
  const signals = new Inbox<AbortSignal>();
  const worker = await topic.work("group", (_, job) => new Promise(() => signals.add(job.signal)));
  await topic.send(1);
  const [signal] = await signals.first(1);

  const closed = [worker.close({ timeoutMs: 60_000 }), worker.close()];
  await cluster.clock.advance("40 seconds");
  assert.equal(signal?.aborted, false);
  closed.push(worker.close({ timeoutMs: 0 }));
  await cluster.clock.advance("1 second");

  assert.equal(signal?.aborted, true);
  await Promise.all(closed);
});

test("a signal that is no AbortSignal is refused", async (t) => {
  const { topic } = await clusterWithTopic(t, { brokers: 1 });
  for (const signal of [5, null, new AbortController()]) {
    await assert.rejects(async () => topic.work("group", () => {}, { signal: signal as never }), {
      reason: "INVALID_SETTING",
    });
  }
});
