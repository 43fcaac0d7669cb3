/** Backups and restores of queue groups, in a cluster with simulated time. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createBackup } from "../../../src/cli/backup/create-backup.js";
import { Destination } from "../../../src/cli/backup/destination.js";
import { planRestore } from "../../../src/cli/backup/restore-plan.js";
import { pointAt } from "../../../src/cli/backup/restore-point.js";
import { runRestore } from "../../../src/cli/backup/run-restore.js";
import type { Topic, TopicSettings } from "../../../src/client/index.js";
import { clusterWithTopic } from "../../testing/support.js";
import { MemoryStore } from "./memory-store.js";

const { signal } = new AbortController();

async function setUp(context: TestContext, settings?: TopicSettings) {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1, now: Date.UTC(2030, 0) });
  if (settings !== undefined) await topic.update({ settings });
  const destination = new Destination(new MemoryStore());
  const calls = await quire.backupCalls();
  context.mock.method(quire, "backupCalls", async () => calls);
  const work = async (on: Topic<number>): Promise<void> => {
    const worker = await on.work("run", () => {});
    await cluster.clock.advance("1 second");
    await worker.close();
  };
  await work(topic);
  /** Runs `meanwhile` between the first capture and the copying of its records, which is when a backup lists the schedules. */
  const backUp = (meanwhile?: () => Promise<void>) => {
    if (meanwhile !== undefined) context.mock.method(calls, "schedules", () => meanwhile().then(() => []), { times: 1 });
    return createBackup(quire, destination, { topics: [topic.name], full: false, signal });
  };
  const restore = async (): Promise<Topic<number>> => {
    const choices = { topics: [], renames: new Map([[topic.name, "restored"]]), replicasMax: 1, groups: true, access: false };
    await runRestore(quire, destination, await planRestore(quire, destination, await pointAt(destination, Number.POSITIVE_INFINITY), choices), { signal });
    return quire.topic("restored");
  };
  return { clock: cluster.clock, quire, calls, topic, work, backUp, restore };
}

test("a job that is finished and deleted during a backup is in it with its output", async (context) => {
  const { clock, topic, work, backUp, restore } = await setUp(context, { retentionMs: 60_000, segmentAgeMs: 60_000 });
  await topic.send(1);
  await clock.advance("5 minutes");
  assert.equal((await topic.offsets("earliest")).get(0), 1);
  const { warnings } = await backUp(async () => {
    await work(topic);
    await topic.send(2);
    await clock.advance("5 minutes");
  });
  const waiting = await (await restore()).queue("run").jobs("waiting");
  assert.deepEqual(
    waiting.map(({ offset }) => offset),
    [1],
  );
  assert.doesNotMatch(warnings.join(), /lack/);
});

test("a backup warns about a job that compaction hides after the capture", async (context) => {
  const { clock, topic, backUp } = await setUp(context, { cleanup: "compact" });
  for (const value of [1, 2]) await topic.send(value, { key: "k" });
  const { warnings } = await backUp(() => clock.advance("10 minutes"));
  assert.deepEqual(warnings, ["the backup lacks the unfinished jobs of numbers/0 whose records compaction has replaced"]);
});

for (const records of [0, 1]) {
  test(`a repeated restore of ${records} records keeps changed settings and schedules`, async (context) => {
    const { calls, topic, backUp, restore } = await setUp(context);
    if (records > 0) await topic.send(1);
    await topic.schedule("report", 1, { cron: "0 0 1 6 *" });
    await backUp();
    const restored = await restore();
    await (await restored.work("run", () => {}, { retries: { attempts: 9 } })).close();
    await restored.schedule("report", 2, { cron: "0 0 1 7 *" });
    const changed = [await calls.queues(), await calls.schedules()];
    await restore();
    assert.deepEqual([await calls.queues(), await calls.schedules()], changed);
  });
}

test("a repeated restore ends its own pause, but not that of a group that has worked since", async (context) => {
  const { quire, calls, topic, work, backUp, restore } = await setUp(context);
  await topic.send(1);
  await work(topic);
  await topic.send(2);
  await topic.schedule("report", 1, { cron: "0 0 1 6 *" });
  await backUp();
  const queue = quire.topic("restored").queue("run");
  context.mock.method(calls, "setSchedule", () => Promise.reject(new Error("interrupted")), { times: 1 });
  await assert.rejects(restore(), /interrupted/);
  await work(await restore());
  assert.deepEqual([(await queue.describe()).totals.done, (await quire.schedules({ topic: "restored" })).length], [1, 1]);
  await queue.pause();
  await restore();
  assert.equal((await queue.describe()).paused, true);
});

test("a record that only a queue group has kept is restored as a job, and does not bring back its deleted key", async (context) => {
  const { clock, topic, work, backUp, restore } = await setUp(context, { cleanup: "compact-delete", retentionMs: 60_000, segmentAgeMs: 60_000 });
  await topic.send(1, { key: "k", delayMs: 600_000 });
  await topic.sendTombstone("k");
  await work(topic);
  await clock.advance("20 minutes");
  await backUp();
  const restored = await restore();
  for await (const { offset } of restored.read({ from: "earliest", to: "latest" })) assert.fail(`a reader gets offset ${offset}`);
  await work(restored);
  assert.equal((await restored.queue("run").describe()).totals.done, 1);
});

test("a dead letter is restored only with its record", async (context) => {
  const { clock, topic, work, backUp, restore } = await setUp(context, { cleanup: "compact" });
  const worker = await topic.work("run", (_, job) => job.deadLetter("no good"));
  for (const value of [1, 2]) await topic.send(value, { key: "k" });
  await clock.advance("10 minutes");
  await worker.close();
  // A pass in the restored topic would make the group omit the offset.
  await topic.update({ settings: { cleanup: "delete" } });
  await backUp();
  const restored = await restore();
  await restored.queue("run").retryDead("all");
  await work(restored);
  const { waiting, totals } = await restored.queue("run").describe();
  assert.deepEqual([waiting, totals.done], [0, 1]);
});

test("a trimmed delayed job of a topic without groups does not come back", async (context) => {
  const { clock, topic, work, backUp, restore } = await setUp(context, { retentionMs: 60_000, segmentAgeMs: 60_000 });
  await topic.queue("run").delete();
  await topic.sendAll([1, 2], { job: () => ({ delayMs: 3_600_000 }) });
  await clock.advance("5 minutes");
  await topic.trim(0, 1);
  await backUp();
  const restored = await restore();
  await work(restored);
  assert.equal((await restored.queue("run").describe()).delayed, 1);
});

test("a queue group with a stored limit of one lost lease is restored with the lowest limit that a request may set", async (context) => {
  const { calls, backUp, restore } = await setUp(context);
  const stored = (await calls.queues()).map((queue) => ({ ...queue, settings: { ...queue.settings, lostLeasesMax: 1 } }));
  context.mock.method(calls, "queues", async () => stored);
  await backUp();
  assert.equal((await (await restore()).queue("run").describe()).retries.lostLeases, 2);
});

test("in a restored partition, a job expires without a worker or a producer, and delayed and scheduled jobs run", async (context) => {
  const { clock, topic, backUp, restore } = await setUp(context);
  await topic.send(1, { expiresAt: new Date(clock.now() + 60_000) });
  await topic.send(2, { delayMs: 600_000 });
  await topic.schedule("report", 3, { cron: "0 1 * * *" });
  await backUp();
  const restored = await restore();
  await clock.advance("2 minutes");
  const { waiting, delayed, totals } = await restored.queue("run").describe();
  assert.deepEqual([waiting, delayed, totals.deadLettered], [0, 1, 1]);
  const values: number[] = [];
  await restored.work("run", (value) => void values.push(value));
  await clock.advance("1 minute");
  assert.equal(values.length, 0);
  await clock.advance("10 minutes");
  assert.deepEqual(values, [2]);
  await clock.advance("1 hour");
  assert.deepEqual(values, [2, 3]);
});
