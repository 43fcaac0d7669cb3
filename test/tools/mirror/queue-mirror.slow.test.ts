import assert from "node:assert/strict";
import { test } from "node:test";
import { runMirror } from "../../../src/cli/mirror/run-mirror.ts";
import { mirrorOf, setUp } from "./queue-mirror-scene.ts";

const SKIPS = /^queue group a of numbers: has unfinished jobs that workers in the target would not get[^\n]*$/;

test("a queue group whose settings the target refuses does not stop the other groups", async (context) => {
  const { topic, copy, round } = await setUp(context);
  for (const group of ["a", "b"]) await topic.queue(group).create();
  await topic.send(1);
  await round();
  await topic.queue("a").delete();
  await topic.queue("a").create({ order: "key" });
  await topic.queue("b").drain();
  assert.match(await round(), /not ordered by key/);
  assert.equal((await copy.queue("b").describe()).waiting, 0);
});

test("a mirror reports a retried dead letter that the target counts as done", async (context) => {
  const { clock, topic, copy, round } = await setUp(context);
  await topic.send(1);
  const worker = await topic.work("a", (_, job) => job.deadLetter("no good"));
  await clock.advance("1 second");
  await worker.close();
  assert.equal(await round(), "");
  await copy.queue("a").retryDead("all");
  assert.equal((await copy.queue("a").describe()).waiting, 0);
  await topic.queue("a").retryDead("all");
  assert.match(await round(), SKIPS);
  await copy.queue("a").delete();
  await round();
  assert.equal((await copy.queue("a").describe()).waiting, 1);
});

/** Leaves the jobs 0 and 3 delayed, 2 a dead letter, and 1, 4 and 5 done. */
async function workAroundReminders({ clock, topic }: Awaited<ReturnType<typeof setUp>>): Promise<void> {
  await topic.sendAll([0, 1, 2, 3, 4, 5], { job: (value) => (value % 3 === 0 ? { delayMs: 60_000 } : {}) });
  const worker = await topic.work("a", (value, job) => (value === 2 ? job.deadLetter("no good") : undefined));
  await clock.advance("1 second");
  await worker.close();
}

test("the jobs that are done after an unfinished one are done in the target, even in a group that was created again", async (context) => {
  const given = await setUp(context);
  const { clock, topic, copy, round } = given;
  await workAroundReminders(given);
  await topic.send(6);
  await round();
  await copy.queue("a").delete();
  assert.equal(await round(), "");
  const values: number[] = [];
  await copy.work("a", (value) => void values.push(value as number));
  await clock.advance("2 minutes");
  assert.deepEqual(values, [6, 0, 3]);
});

test("a mirror reports a retried dead letter after an unfinished job", async (context) => {
  const given = await setUp(context);
  await workAroundReminders(given);
  assert.equal(await given.round(), "");
  await given.topic.queue("a").retryDead("all");
  assert.match(await given.round(), SKIPS);
});

test("a mirror reports jobs that retention had passed before it began", async (context) => {
  const { clock, topic, round } = await setUp(context);
  await topic.update({ settings: { retentionMs: 60_000, segmentAgeMs: 60_000 } });
  await topic.queue("a").create();
  await topic.send(1);
  await clock.advance("5 minutes");
  await round();
  assert.match(await round(), SKIPS);
});

test("records that compaction removed before a group began are no missing jobs", async (context) => {
  const { clock, topic, round } = await setUp(context);
  await topic.update({ settings: { cleanup: "compact" } });
  for (const value of [1, 2]) await topic.send(value, { key: "k" });
  await clock.advance("10 minutes");
  await topic.queue("a").create();
  await round();
  assert.equal(await round(), "");
});

const REPLACED =
  /^queue group a of numbers: has unfinished jobs that workers in the target would not get, and whose records compaction has replaced[^\n]*$/;

/** Leaves the delayed job 1, whose record compaction has replaced with that of job 2. */
async function replaceReminder({ clock, topic }: Awaited<ReturnType<typeof setUp>>): Promise<void> {
  await topic.update({ settings: { cleanup: "compact" } });
  await topic.queue("a").create();
  await topic.send(1, { key: "k", delayMs: 900_000 });
  await topic.send(2, { key: "k" });
  await clock.advance("10 minutes");
}

test("a job whose record compaction has replaced runs in a copy and in the copy of that, where readers do not get it", async (context) => {
  const given = await setUp(context);
  const { clock, quire, round } = given;
  await replaceReminder(given);
  await round();
  const { mirror: second } = mirrorOf(context, quire, "copy.numbers");
  await second.followTopics(true);
  await clock.advance("1 second");
  const values: Record<string, unknown[]> = { "copy.numbers": [], "copy.copy.numbers": [] };
  for (const [name, ran] of Object.entries(values)) {
    const { batches } = await quire.copier().read({ topic: name, partition: 0 }, 0);
    assert.deepEqual(
      batches.map(({ baseOffset }) => baseOffset),
      [1],
    );
    await quire.topic(name).work("a", (value) => void ran.push(value));
  }
  await clock.advance("6 minutes");
  assert.deepEqual(values, { "copy.numbers": [2, 1], "copy.copy.numbers": [2, 1] });
});

test("a mirror reports a replaced job that its copy lacks", async (context) => {
  const given = await setUp(context);
  await replaceReminder(given);
  const { source } = given.mirror.context;
  const { read } = source;
  // Only the search for missing jobs reads a single byte. The copy is thus like one from below level 9.
  source.read = (at, offset, options) => read(at, offset, { ...options, withHidden: options.bytesMax === 1 });
  assert.match(await given.round(), REPLACED);
});

const UNHELD =
  /^queue group a of numbers: has dead letters that hold keys only in the source, .* retry or discard [^\n]*$/;

/** Leaves the dead letter 1, which holds back job 2. */
async function holdKey({ clock, topic }: Awaited<ReturnType<typeof setUp>>): Promise<void> {
  await topic.queue("a").create({ order: "key", afterDeadLetter: "hold" });
  for (const value of [1, 2]) await topic.send(value, { key: "k" });
  const worker = await topic.work("a", (_, job) => job.deadLetter("no good"));
  await clock.advance("1 second");
  await worker.close();
}

async function workInCopy({ clock, copy }: Awaited<ReturnType<typeof setUp>>): Promise<unknown[]> {
  const values: unknown[] = [];
  const worker = await copy.work("a", (value) => void values.push(value));
  await clock.advance("2 seconds");
  await worker.close();
  return values;
}

for (const cleanup of ["delete", "compact"] as const) {
  test(`a dead letter holds its key in the target until it is retried there, with the cleanup ${cleanup}`, async (context) => {
    const given = await setUp(context);
    await given.topic.update({ settings: { cleanup } });
    await holdKey(given);
    await given.clock.advance("10 minutes");
    assert.equal(await given.round(), "");
    await given.clock.advance("10 minutes");
    assert.deepEqual(await workInCopy(given), []);
    assert.equal(await given.copy.queue("a").retryDead("all"), 1);
    assert.deepEqual(await workInCopy(given), [1, 2]);
  });
}

for (const [action, values] of [
  ["retryDead", [1, 2]],
  ["discardDead", [2]],
] as const) {
  test(`a dead letter no longer holds its key in the target after ${action} in the source`, async (context) => {
    const given = await setUp(context);
    await holdKey(given);
    await given.round();
    assert.deepEqual(await workInCopy(given), []);
    await given.topic.queue("a")[action]("all");
    assert.equal(await given.round(), "");
    assert.deepEqual(await workInCopy(given), values);
  });
}

test("a mirror reports held keys whose dead letters count as done in a copy from below level 9", async (context) => {
  const given = await setUp(context);
  await holdKey(given);
  const { source } = given.mirror.context;
  const { finishedJobs } = source;
  source.finishedJobs = async (...args) => ({ ...(await finishedJobs(...args)), held: [] });
  await given.round();
  const { mirror, lines } = mirrorOf(context, given.quire, "numbers");
  await mirror.followTopics(true);
  await mirror.followGroups();
  assert.match(lines.join("\n"), UNHELD);
});

test("a round does not search all queue groups for each topic", async (context) => {
  const { quire, mirror, round } = await setUp(context, "jobs-*");
  for (let i = 0; i < 20; i++) {
    await quire.topic(`jobs-${i}`).create({ partitions: 1 });
    await quire.topic(`jobs-${i}`).queue("a").create();
  }
  await round();
  let reads = 0;
  const groups = (await quire.queues()).map((group) => ({
    ...group,
    get topic() {
      reads += 1;
      return group.topic;
    },
  }));
  context.mock.method(quire, "queues", async () => groups);
  assert.equal(await round(), "");
  assert.equal(mirror.groupCount, 20);
  assert.ok(reads <= 8 * groups.length, `${reads} reads`);
});

test("a queue group with a stored limit of one lost lease is copied with the lowest limit that a request may set", async (context) => {
  const { quire, topic, copy, round } = await setUp(context);
  await topic.queue("a").create();
  const stored = (await quire.queues()).map((group) => ({ ...group, retries: { ...group.retries, lostLeases: 1 } }));
  context.mock.method(quire, "queues", async () => stored);
  assert.equal(await round(), "");
  assert.equal((await copy.queue("a").describe()).retries.lostLeases, 2);
});

test("a mirror reports a queue group that was deleted in the source, and none of a deleted topic", async (context) => {
  const { topic, copy, round } = await setUp(context);
  for (const group of ["a", "b"]) await topic.queue(group).create();
  await round();
  await topic.queue("a").delete();
  await topic.send(1);
  assert.match(await round(), /^queue group a of numbers: was deleted in the source; [^\n]* retention[^\n]*$/);
  assert.equal((await copy.queue("a").describe()).waiting, 1);
  await topic.delete();
  assert.doesNotMatch(await round(), /queue group b/);
});

test("a single run keeps an unfinished job whose record compaction replaces in the copy before the run ends", async (context) => {
  const { clock, mirror, topic, copy } = await setUp(context);
  await topic.update({ settings: { cleanup: "compact", compactionLagMs: 60_000 } });
  await topic.queue("a").create();
  for (const value of [1, 2]) await topic.send(value, { key: "k" });
  context.mock.method(mirror, "untilCaughtUp", () => clock.advance("10 minutes"));
  const write = process.stdout.write.bind(process.stdout);
  // The report is a text. The test runner writes bytes, which must reach its parent process.
  context.mock.method(
    process.stdout,
    "write",
    (chunk: string | Uint8Array) => typeof chunk === "string" || write(chunk),
  );
  await runMirror(mirror, { once: true, json: true, intervalMs: 1_000, signal: new AbortController().signal });
  const values: number[] = [];
  await copy.work("a", (value) => void values.push(value as number));
  await clock.advance("1 second");
  assert.deepEqual(values, [1, 2]);
});

test("a copy gets the filter of a group, and skips no job whose record arrives before a change of the filter", async (context) => {
  const { clock, mirror, topic, copy, round } = await setUp(context);
  await topic.queue("a").create({ filter: { key: "eu" } });
  await topic.send(0, { key: "us" });
  await clock.advance("1 second");
  await round();
  await topic.queue("a").update({ filter: { key: "us" } });
  await topic.send(1, { key: "us" });
  await mirror.followTopics(true);
  await clock.advance("3 seconds");
  assert.equal((await copy.queue("a").describe()).unfiltered, 1);
  assert.equal(await round(), "");
  await topic.send(2, { key: "eu" });
  const values: unknown[] = [];
  await copy.work("a", (value) => void values.push(value));
  await clock.advance("3 seconds");
  assert.deepEqual(values, [1]);
});
