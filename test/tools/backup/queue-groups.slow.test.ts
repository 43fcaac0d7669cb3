/** Backups and restores of queue groups, in a cluster with simulated time. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Topic, TopicSettings } from "../../../src/client/index.ts";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";
import { clusterWithTopic } from "../../testing/support.ts";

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
  /**
   * Runs `meanwhile` between the first capture and the copying of its records, which is when a backup lists the
   * schedules.
   */
  const backUp = (meanwhile?: () => Promise<void>) => {
    if (meanwhile !== undefined)
      context.mock.method(calls, "schedules", () => meanwhile().then(() => []), { times: 1 });
    return createBackup(quire, destination, { topics: [topic.name], full: false, stateKinds, signal });
  };
  const restore = async ({ groups = true } = {}): Promise<Topic<number>> => {
    const choices = {
      topics: [],
      renames: new Map([[topic.name, "restored"]]),
      stateKinds,
      replicasMax: 1,
      groups,
      access: false,
    };
    await runRestore(
      quire,
      destination,
      await planRestore(quire, destination, await pointAt(destination, Number.POSITIVE_INFINITY), choices),
      { signal },
    );
    return quire.topic("restored");
  };
  /** Makes a backup like one from below level 9, which lacks the records that compaction keeps only for jobs. */
  const backUpWithoutHidden = async (): Promise<void> => {
    const read = calls.export.bind(calls);
    const { mock } = context.mock.method(calls, "export", (...[place, range]: Parameters<typeof read>) =>
      read(place, { ...range, withHidden: false }),
    );
    const { manifest } = await backUp();
    mock.restore();
    const text = JSON.stringify(manifest, (key, value) => (key === "withHidden" ? undefined : value));
    await destination.commit(JSON.parse(text));
  };
  return { clock: cluster.clock, quire, destination, calls, topic, work, backUp, restore, backUpWithoutHidden };
}

async function readOffsets(topic: Topic<number>): Promise<number[]> {
  const offsets: number[] = [];
  for await (const { offset } of topic.read({ from: "earliest", to: "latest" })) offsets.push(offset);
  return offsets;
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

for (const when of ["before", "during"]) {
  test(`a job that compaction hides ${when} a backup is restored for its group, and not for readers`, async (context) => {
    const { clock, topic, backUp, restore } = await setUp(context, { cleanup: "compact" });
    for (const value of [1, 2]) await topic.send(value, { key: "k" });
    const compact = () => clock.advance("10 minutes");
    if (when === "before") await compact();
    assert.deepEqual((await backUp(when === "during" ? compact : undefined)).warnings, []);
    const restored = await restore();
    const values: number[] = [];
    await restored.work("run", (value) => void values.push(value));
    await clock.advance("1 second");
    assert.deepEqual([values, await readOffsets(restored)], [[1, 2], [1]]);
  });
}

for (const [what, settings] of Object.entries({
  compaction: { cleanup: "compact" },
  retention: { cleanup: "delete", retentionMs: 60_000, segmentAgeMs: 60_000 },
} as const)) {
  test(`a restored hidden job keeps its delay, outlasts ${what}, and does not bring back its deleted key`, async (context) => {
    const { clock, calls, topic, work, backUp, restore } = await setUp(context, {
      cleanup: "compact",
      tombstoneRetentionMs: 60_000,
    });
    await topic.send(1, { key: "k", delayMs: 3_600_000 });
    await topic.sendTombstone("k");
    await work(topic);
    await clock.advance("30 minutes");
    assert.deepEqual(await readOffsets(topic), []);
    await backUp();
    const restored = await restore();
    const { batches } = await calls.export(
      { topic: "restored", topicId: "", partition: 0 },
      { offset: 0, endOffset: 2, withHidden: true },
    );
    assert.deepEqual([await readOffsets(restored), batches.map(({ batch }) => batch.hidden)], [[], [true]]);
    await restored.update({ settings });
    await restored.send(2, { key: "other" });
    const values: number[] = [];
    await restored.work("run", (value) => void values.push(value));
    await clock.advance("20 minutes");
    assert.deepEqual([values, await readOffsets(restored)], [[2], what === "compaction" ? [2] : []]);
    await clock.advance("11 minutes");
    assert.deepEqual(values, [2, 1]);
  });
}

test("a backup adds the hidden jobs that the chain of a backup from below level 9 lacks", async (context) => {
  const { clock, topic, work, backUp, restore, backUpWithoutHidden } = await setUp(context, { cleanup: "compact" });
  for (const value of [1, 2]) await topic.send(value, { key: "k" });
  await clock.advance("10 minutes");
  await backUpWithoutHidden();
  await clock.advance("1 second");
  await backUp();
  const restored = await restore();
  await work(restored);
  assert.equal((await restored.queue("run").describe()).totals.done, 2);
});

test("a backup ends although a group without workers counts records as unfinished that compaction had removed before it began", async (context) => {
  const { clock, topic, work, backUp, restore } = await setUp(context, { cleanup: "compact" });
  for (const value of [1, 2]) await topic.send(value, { key: "k" });
  await work(topic);
  await clock.advance("10 minutes");
  await topic.queue("late").create();
  await backUp();
  const waiting = await (await restore()).queue("late").jobs("waiting");
  assert.deepEqual(
    waiting.map(({ offset }) => offset),
    [1],
  );
});

test("a backup fails instead of leaving out jobs that are finished and deleted after every capture", async (context) => {
  const { clock, calls, topic, work, backUp } = await setUp(context, { retentionMs: 60_000, segmentAgeMs: 60_000 });
  await topic.send(1);
  await clock.advance("3 minutes");
  context.mock.method(calls, "schedules", async () => {
    await work(topic);
    await topic.send(2);
    await clock.advance("3 minutes");
    return [];
  });
  await assert.rejects(backUp(), {
    reason: "NOT_READY",
    message: /^jobs of numbers\/0 were finished and deleted after each of 5 captures/,
  });
});

test("a repeated restore that had ended brings back nothing that was deleted, and resumes no group", async (context) => {
  const { quire, topic, backUp, restore } = await setUp(context);
  await topic.send(1);
  await topic.queue("other").create();
  await topic.schedule("report", 1, { cron: "0 0 1 6 *" });
  await quire.groups().reset("billing", { topics: [topic.name], to: "latest" });
  await backUp();
  const restored = await restore();
  await restored.queue("run").pause();
  await restored.queue("other").delete();
  await restored.unschedule("report");
  await quire.groups().delete("billing");
  await restore();
  const queues = (await quire.queues({ topic: "restored" })).map(({ group, paused }) => [group, paused]);
  assert.deepEqual(
    [queues, await quire.schedules({ topic: "restored" }), await quire.groups().list()],
    [[["run", true]], [], []],
  );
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

test("a schedule keeps its overlap and missed", async (context) => {
  const { quire, topic, backUp, restore } = await setUp(context);
  await topic.schedule("report", 1, { cron: "0 0 1 6 *", overlap: "wait", missed: "all" });
  await backUp();
  await restore();
  const [schedule] = await quire.schedules({ topic: "restored" });
  assert.deepEqual([schedule?.overlap, schedule?.missed], ["wait", "all"]);
});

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
  assert.deepEqual(
    [(await queue.describe()).totals.done, (await quire.schedules({ topic: "restored" })).length],
    [1, 1],
  );
  await queue.pause();
  await restore();
  assert.equal((await queue.describe()).paused, true);
});

test("a record that only a queue group has kept is restored as a job, and does not bring back its deleted key", async (context) => {
  const { clock, topic, work, backUp, restore } = await setUp(context, {
    cleanup: "compact-delete",
    retentionMs: 60_000,
    segmentAgeMs: 60_000,
  });
  await topic.send(1, { key: "k", delayMs: 600_000 });
  await topic.sendTombstone("k");
  await work(topic);
  await clock.advance("20 minutes");
  await backUp();
  const restored = await restore();
  for await (const { offset } of restored.read({ from: "earliest", to: "latest" }))
    assert.fail(`a reader gets offset ${offset}`);
  await work(restored);
  assert.equal((await restored.queue("run").describe()).totals.done, 1);
});

for (const level of [8, 9]) {
  test(`a dead letter is restored only with its record, which a backup at level ${level} ${level === 8 ? "lacks" : "has"} after compaction`, async (context) => {
    const { clock, topic, work, backUp, restore, backUpWithoutHidden } = await setUp(context, { cleanup: "compact" });
    const worker = await topic.work("run", (_, job) => job.deadLetter("no good"));
    for (const value of [1, 2]) await topic.send(value, { key: "k" });
    await clock.advance("10 minutes");
    await worker.close();
    // A pass in the restored topic would make the group omit the offset.
    await topic.update({ settings: { cleanup: "delete" } });
    await (level === 8 ? backUpWithoutHidden() : backUp());
    const restored = await restore();
    await restored.queue("run").retryDead("all");
    await work(restored);
    const { waiting, totals } = await restored.queue("run").describe();
    assert.deepEqual([waiting, totals.done], [0, level === 8 ? 1 : 2]);
  });
}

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
  const stored = (await calls.queues()).map((queue) => ({
    ...queue,
    settings: { ...queue.settings, lostLeasesMax: 1 },
  }));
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

test("a restored group keeps its filter", async (context) => {
  const { clock, topic, backUp, restore } = await setUp(context);
  await topic.queue("eu").create({ filter: { key: "eu" } });
  await topic.sendAll([1, 2], { key: (value) => (value === 1 ? "us" : "eu") });
  await backUp();
  const restored = await restore();
  await restored.sendAll([3, 4], { key: (value) => (value === 3 ? "us" : "eu") });
  const values: number[] = [];
  await restored.work("eu", (value) => void values.push(value));
  await clock.advance("1 second");
  assert.deepEqual(values, [2, 4]);
});
