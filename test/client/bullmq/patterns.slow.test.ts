/** Runs the code of docs/move-in/bullmq.md as it is printed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Guide } from "../../support/guide.ts";
import { MINUTE_MS, setUp } from "./set-up.ts";

const guide = new Guide("docs/move-in/bullmq.md");

test("the first example prints the result of its job", async (t) => {
  const { quire, note, notedAfter } = await setUp(t);
  await guide.run("holiday", { quire, console: { log: note } });
  assert.deepEqual(await notedAfter(), ["holiday.mp4"]);
});

test("a named job reaches its handler", async (t) => {
  const { topic, note, notedAfter } = await setUp(t);
  await guide.run("cat.png", { topic, resize: note, publish: assert.fail });
  assert.deepEqual(await notedAfter(), ["cat.png"]);
});

test("a failure repeats only its own step", async (t) => {
  const { topic, note, notedAfter } = await setUp(t);
  let calls = 0;
  const step = (input: number): number => (note(input) && ++calls === 2 ? assert.fail() : input + 1);
  await guide.run("download", { topic, download: step, convert: step, upload: step });
  await topic.send({ step: 0, input: 1 });
  assert.deepEqual(await notedAfter("1 minute"), [1, 2, 2, 3]);
});

test("the next step gets the results of the children that a job has discovered, even if there are none", async (t) => {
  const { topic, note, notedAfter } = await setUp(t);
  const filesIn = (path: string): string[] => (path === "full" ? ["a", "bcd"] : []);
  await guide.run("filesIn", {
    topic,
    filesIn,
    sizeOf: (file: string) => file.length,
    report: (...given: unknown[]) => note(given),
  });
  await topic.send({ path: "full" });
  assert.deepEqual(await notedAfter(), [["full", [1, 3]]]);
  await topic.send({ path: "empty" });
  assert.deepEqual(await notedAfter(), [["empty", []]]);
});

test("a custom backoff keeps its times and gives up", async (t) => {
  const { cluster, topic, queue, note, notedAfter } = await setUp(t);
  const startMs = cluster.clock.now();
  await guide.run("deadLetter", {
    topic,
    call: () => assert.fail(`minute ${note(Math.round((cluster.clock.now() - startMs) / MINUTE_MS))}`),
  });
  const sent = await topic.send(1);
  assert.deepEqual(await notedAfter("20 minutes"), [0, 1, 3, 6]);
  await assert.rejects(queue.result(sent), { reason: "JOB_FAILED", message: /minute 6/ });
});

test("a 429 pauses the jobs without a tenant, and no others", async (t) => {
  const { topic, note, notedAfter } = await setUp(t);
  let calls = 0;
  await guide.run("pauseTenant", {
    topic,
    call: (value: number) => note(value) && { status: ++calls === 1 ? 429 : 200 },
  });
  await topic.sendAll([1, 2]);
  assert.deepEqual(await notedAfter(), [1]);
  await topic.send(3, { tenant: "other" });
  assert.deepEqual(await notedAfter("50 seconds"), [3]);
  assert.deepEqual((await notedAfter("20 seconds")).sort(), [1, 2]);
});

test("every program of the page has run", () => guide.assertAllRun());
