import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { trace } from "@opentelemetry/api";
import type { Job, StandardSchema } from "../../../src/client/index.ts";
import { clusterWithTopic, Inbox } from "../../testing/support.ts";
import { recordSpans } from "../tracing/harness.ts";

const ONCE = { retries: { attempts: 1 }, batchWaitMs: 60_000 };

async function setUp(t: TestContext, values: number[]) {
  const { cluster, quire, topic } = await clusterWithTopic(t, { brokers: 1 });
  await topic.sendAll(values);
  const queue = topic.queue("run");
  const errors = async (): Promise<string[]> =>
    (await queue.jobs("dead")).map(({ offset, error }) => `${offset} ${error?.split("\n")[0]}`);
  return { clock: cluster.clock, quire, topic, queue, errors };
}

const schemaOf = (isValid: (value: unknown) => Promise<boolean>): StandardSchema<number, number> => ({
  "~standard": {
    version: 1,
    validate: async (value) =>
      (await isValid(value)) ? { value: value as number } : { issues: [{ message: "unfit" }] },
  },
});

test("each job of a batch has its own outcome", async (t) => {
  const { clock, topic, queue, errors } = await setUp(t, [0, 1, 2, 3, 4, 5]);
  const handler = (_: number[], jobs: Job<number>[]) => [
    "zero",
    new Error("one"),
    Promise.reject(new Error("two")),
    jobs[3]?.deadLetter("three"),
    jobs[4]?.retryAfter(3_600_000),
    Promise.resolve("five"),
  ];
  await topic.workBatches("run", handler, { ...ONCE, batchSize: 6 });
  await clock.advance("1 second");
  const { retrying, totals } = await queue.describe();
  assert.deepEqual([totals.done, retrying, await errors()], [2, 1, ["1 one", "2 two", "3 three"]]);
});

test("a throw, a timeout and an error that belongs to no job each fail the whole batch, and other return values do not", async (t) => {
  const { clock, topic, queue, errors } = await setUp(t, [0, 0, 1, 1, 2, 2, 3, 3]);
  const endings = [
    () => assert.fail("thrown"),
    () => new Promise(() => {}),
    () => [new Error("whose?")],
    () => ["a row"],
  ];
  await topic.workBatches("run", ([value = 0]) => endings[value]?.(), { ...ONCE, batchSize: 2, timeoutMs: 5_000 });
  await clock.advance("10 seconds");
  assert.match(
    `${(await errors()).join("\n")}\n`,
    /^(.*thrown\n){2}(.*within 5000 ms.*\n){2}(.*1 elements for 2 jobs.*\n){2}$/,
  );
  assert.equal((await queue.describe()).totals.done, 2);
});

test("jobs that wait for their batch have not begun: they do not time out, can be cancelled, and are returned without an attempt", async (t) => {
  const { clock, topic, queue } = await setUp(t, [1]);
  const batches: string[][] = [];
  const start = () =>
    topic.workBatches("run", (_, jobs) => batches.push(jobs.map(({ value, attempt }) => `${value}/${attempt}`)), {
      ...ONCE,
      timeoutMs: 1_000,
    });
  const first = await start();
  await clock.advance("30 seconds");
  await first.close();
  await start();
  const unwanted = await topic.send(2);
  await clock.advance("30 seconds");
  await queue.cancel(unwanted);
  await topic.send(3);
  assert.deepEqual(batches, []);
  await clock.advance("31 seconds");
  assert.deepEqual(batches, [["1/1", "3/1"]]);
});

test("a batch has the jobs that pass a slow schema and are still wanted, in their order", async (t) => {
  const { clock, quire, topic, queue, errors } = await setUp(t, [0, 1, 2, 3]);
  const [gate, batches] = [new Inbox<true>(), new Inbox<number[]>()];
  const schema = schemaOf(async (value) => (value === 0 ? (await gate.first(1)).length > 0 : value !== 1));
  await quire
    .topic(topic.name, { schema })
    .workBatches("run", (values) => batches.add(values), { ...ONCE, batchSize: 4 });
  await clock.advance("1 second");
  await queue.cancel({ partition: 0, offset: 2 });
  await clock.advance("1 second");
  gate.add(true);
  assert.deepEqual(await batches.first(1), [[0, 3]]);
  assert.match((await errors()).join("\n"), /^1 .*unfit.*$/);
});

test("closing waits for a running batch, whose span has a link for each job", async (t) => {
  const spans = recordSpans(t);
  const { clock, topic } = await setUp(t, [1, 2]);
  const [gate, active] = [new Inbox<true>(), new Inbox<unknown>()];
  const handler = async (): Promise<void> => {
    active.add(trace.getActiveSpan());
    await gate.first(1);
  };
  const worker = await topic.workBatches("run", handler, { ...ONCE, batchSize: 2 });
  const [span] = await active.first(1);
  const closed = worker.close();
  await clock.advance("1 second");
  gate.add(true);
  await closed;
  const [batch, ...jobs] = spans.named("process numbers");
  assert.deepEqual([worker.results.accepted, batch === span, batch?.links.length, jobs.length], [2, true, 2, 2]);
});

test("wrong options are refused with their limits", async (t) => {
  const { topic } = await setUp(t, []);
  const start = (options: object) => topic.workBatches("run", () => {}, options);
  await assert.rejects(start({ batchSize: 0 }), /batchSize is 0; use a whole number from 1 to 10000/);
  await assert.rejects(start({ batchSize: 10_000, concurrency: 11 }), /110000 jobs; the limit is 100000/);
  await assert.rejects(start({ size: 5 }), /workBatches has no option "size"/);
});

const send = async (value: number): Promise<number> => (value === 1 ? assert.fail("down") : value);

test("no shape of a batch handler hides a failure", async (t) => {
  const { clock, topic } = await setUp(t, [0, 1, 2]);
  const shapes: [dead: number, handler: (values: number[]) => unknown][] = [
    [1, (values) => Promise.allSettled(values.map(send))],
    [1, (values) => Promise.allSettled(values.map((value) => send(value).catch(() => Promise.reject("text"))))],
    [1, (values) => Promise.allSettled(values.map((value) => send(value).catch((error) => error)))],
    [1, (values) => values.map((value) => Promise.allSettled([send(value)]))],
    [3, (values) => Promise.allSettled(values.slice(1).map(send))],
    [3, (values) => [values.slice(0, 2), values.slice(2)].map((part) => Promise.allSettled(part.map(send)))],
    [0, () => [{ status: "approved" }, { status: "rejected", reason: "no credit" }, { status: "rejected" }]],
  ];
  for (const [at, [, handler]] of shapes.entries())
    await topic.workBatches(`g${at}`, handler, { ...ONCE, batchSize: 3 });
  await clock.advance("1 second");
  for (const [at, [expected, handler]] of shapes.entries()) {
    const { dead, totals } = await topic.queue(`g${at}`).describe();
    assert.deepEqual([dead, totals.done], [expected, 3 - expected], String(handler));
  }
});

test("a job is done whatever else its handler returns, and its worker warns once of a failure or unfinished work", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const { clock, topic } = await setUp(t, [0, 1, 2]);
  async function* lazy() {
    yield await send(0);
  }
  const shapes: [way: "work" | "workBatches", warning: RegExp, handler: () => unknown][] = [
    ["work", /has a failure .*down/, () => send(1).catch((error) => error)],
    ["work", /has a failure .*down/, () => Promise.allSettled([send(1)])],
    ["work", /array of promises/, () => [new Promise(() => {})]],
    ["work", /generator/, async () => lazy()],
    ["work", /^$/, () => ({ status: "rejected", reason: "no credit" })],
    ["workBatches", /has a failure .*down/, () => new Error("down")],
    ["workBatches", /has a failure .*down/, () => [0, 1, 2].map(() => [new Error("down"), null])],
    ["workBatches", /array of promises/, () => [[new Promise(() => {})]]],
  ];
  for (const [at, [way, , handler]] of shapes.entries()) await topic[way](`g${at}`, handler, { retries: ONCE.retries });
  await clock.advance("1 minute");
  for (const [at, [, warning, handler]] of shapes.entries()) {
    const warnings = mock.calls
      .map(({ arguments: [text] }) => String(text))
      .filter((text) => text.startsWith(`group g${at}:`));
    assert.match(warnings.join(), warning);
    assert.deepEqual(
      [(await topic.queue(`g${at}`).describe()).totals.done, warnings.length <= 1],
      [3, true],
      String(handler),
    );
  }
  await assert.rejects(topic.work("lazy", lazy), { reason: "INVALID_SETTING", message: /generator function/ });
});

test("a job that waits for its batch does not run once it is replaced, debounced, rescheduled or expired", async (t) => {
  const { clock, quire, topic, queue } = await setUp(t, []);
  const ran: number[] = [];
  await topic.workBatches("run", (values) => void ran.push(...values), ONCE);
  for (const value of [0, 1, 2, 3, 4]) await topic.send(value, { jobId: `j${value}` });
  await topic.send(5, { expiresAt: new Date(clock.now() + 30_000) });
  await clock.advance("1 second");
  await topic.send(11, { jobId: "j1", replace: true, delayMs: 200_000 });
  await topic.send(12, { jobId: "j2", debounceMs: 300_000 });
  await quire.transaction((tx) => tx.send(topic, 13, { jobId: "j3", replace: true, delayMs: 400_000 }));
  assert.equal(await queue.reschedule("j4", { delayMs: 500_000 }), true);
  assert.equal(await queue.reschedule(await topic.send(6), { delayMs: 600_000 }), true);
  await clock.advance("2 minutes");
  assert.deepEqual([ran.splice(0), (await queue.job("j4"))?.state], [[0], "delayed"]);
  await clock.advance("1 hour");
  assert.deepEqual(ran, [11, 12, 13, 4, 6]);
});

test("a replacement stops a job that is being validated, and neither it nor a new time disturbs one that has begun", async (t) => {
  const { clock, quire, topic, queue } = await setUp(t, []);
  const gate = new Inbox<true>();
  const opened = gate.first(1);
  const schema = schemaOf(async (value) => value === 0 || (await opened).length > 0);
  const ran: string[] = [];
  await quire
    .topic(topic.name, { schema })
    .work("run", (value, job) => opened.then(() => ran.push(`${value} ${job.signal.aborted}`)), { concurrency: 2 });
  for (const value of [0, 1]) await topic.send(value, { jobId: `j${value}` });
  await clock.advance(0);
  assert.equal(await queue.reschedule("j0", { delayMs: 60_000 }), false);
  for (const jobId of ["j0", "j1"]) await topic.send(2, { jobId, debounceMs: 60_000 });
  await clock.advance(0);
  gate.add(true);
  await clock.advance(0);
  assert.deepEqual(ran, ["0 false"]);
});

test("a fetched job that is rescheduled lets the other jobs of its key pass, one at a time", async (t) => {
  const { clock, topic, queue } = await setUp(t, []);
  const batches: number[][] = [];
  await topic.workBatches("run", (values) => void batches.push(values), { ...ONCE, order: "key" });
  for (const value of [0, 1, 2]) await topic.send(value, { key: "k", jobId: `j${value}` });
  await queue.reschedule("j0", { delayMs: 30_000 });
  await clock.advance("1 hour");
  assert.deepEqual(batches, [[1], [2], [0]]);
});
