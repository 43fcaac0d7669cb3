import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { decodeResult, encodeResult } from "../../../src/client/queue/job-result.ts";
import { clusterWithTopic } from "../../testing/support.ts";

const HOUR_MS = 3_600_000;

async function setUp(context: TestContext) {
  const { cluster, quire, topic } = await clusterWithTopic(context, { brokers: 1 });
  const queue = topic.queue("run");
  await queue.create({
    keepFinished: { ms: HOUR_MS },
    retries: { attempts: 2, delayMsMin: 60_000 },
    onExpiry: "discard",
  });
  return { clock: cluster.clock, quire, topic, queue };
}

test("a job is found by its id in every state, until its time is over", async (context) => {
  const { clock, topic, queue } = await setUp(context);
  const sent = await topic.send(7, { jobId: "a", delayMs: 30_000 });
  const result = queue.result(await topic.send(8, { jobId: "a" }));
  const states: unknown[] = [];
  const look = async () => {
    const { state, attempts, error } = (await queue.job("a")) ?? {};
    states.push(`${state} ${attempts} ${error ?? "-"}`);
  };
  await look();
  await clock.advance("1 minute");
  await look();
  await topic.work("run", (value, job) => {
    if (job.attempt === 1) throw new Error("outer", { cause: new Error("inner") });
    return look().then(() => [value]);
  });
  await clock.advance("1 second");
  await look();
  assert.match((await queue.job(sent))?.stack ?? "", /Error: outer\n +at .*Caused by: .*Error: inner\n/s);
  await clock.advance("50 minutes");
  await look();

  assert.deepEqual(states, [
    "delayed 0 -",
    "waiting 0 -",
    "retrying 1 outer: inner",
    "running 2 outer: inner",
    "finished 2 -",
  ]);
  assert.deepEqual([await result, await queue.result("a"), (await queue.job(sent))?.result], [[7], [7], [7]]);
  await clock.advance("15 minutes");
  assert.deepEqual([await queue.job("a"), await queue.jobs("finished")], [undefined, []]);
  await assert.rejects(queue.result(sent), { reason: "RESULT_NOT_KEPT" });
});

test("a wait without a result says why", async (context) => {
  const { clock, quire, topic, queue } = await setUp(context);
  for (const [value, jobId] of ["large", "bigint", "dead"].entries()) await topic.send(value, { jobId });
  await topic.send(3, { jobId: "expired", expiresAt: new Date(Number(clock.now()) + 30_000) });
  for (const jobId of ["cancelled", "later"]) await topic.send(4, { jobId, delayMs: HOUR_MS });
  await queue.cancel("cancelled");
  await clock.advance("1 minute");
  await topic.work("run", (value, job) => ["x".repeat(70_000), 1n][value] ?? job.deadLetter("no recipient"));
  await clock.advance("10 minutes");

  await assert.rejects(queue.result("large"), {
    reason: "RESULT_NOT_KEPT",
    message: /is done, but the result has 70002 bytes/,
  });
  await assert.rejects(queue.result("bigint"), { reason: "RESULT_NOT_KEPT", message: /is done, but .*BigInt/ });
  await assert.rejects(queue.result("dead"), { reason: "JOB_FAILED", message: /\(rejected\): no recipient/ });
  await assert.rejects(queue.result("expired"), { reason: "JOB_FAILED", message: /has expired/ });
  await assert.rejects(queue.result("cancelled"), { reason: "JOB_CANCELLED" });
  for (const job of ["other", { partition: 0, offset: 99 }, { partition: 9, offset: 0 }])
    await assert.rejects(queue.result(job), { reason: "JOB_NOT_FOUND" });
  await assert.rejects(queue.result(""), { reason: "INVALID_SETTING" });
  await topic.queue("plain").create();
  await assert.rejects(topic.queue("plain").result("later"), {
    reason: "RESULT_NOT_KEPT",
    message: /keeps no results; set keepFinished/,
  });
  const stop = new AbortController();
  const waits = [
    assert.rejects(queue.result("later", { signal: stop.signal }), /enough/),
    assert.rejects(queue.result("later"), { reason: "CANCELLED" }),
  ];
  await Promise.all([
    assert.rejects(queue.result("later", { timeoutMs: 30_000 }), { reason: "DEADLINE" }),
    clock.advance("1 minute"),
  ]);
  stop.abort(new Error("enough"));
  await Promise.all([...waits, quire.close()]);
});

test("an id follows a replaced job to its successor, and a duplicate in one group leads to its original", async (context) => {
  const { clock, topic, queue } = await setUp(context);
  await topic.work("faster", () => {});
  const replaced = await topic.send(1, { jobId: "r", replace: true });
  await topic.send(3, { jobId: "u", unique: true });
  const followed = queue.result("r");
  await clock.advance("1 second");
  await topic.send(2, { jobId: "r", replace: true });
  const original = queue.result(await topic.send(4, { jobId: "u", unique: true }));
  await topic.work("run", (value) => value);
  assert.deepEqual([await followed, await original, await queue.result("u")], [2, 3, 3]);
  await assert.rejects(queue.result(replaced), { reason: "JOB_CANCELLED" });
});

test("the parent of a flow is found by its id at once", async (context) => {
  const { quire, topic, queue } = await setUp(context);
  await quire.sendFlow({
    topic,
    group: "run",
    value: 1,
    jobId: "parent",
    children: [{ topic, group: "run", value: 2 }],
  });
  const result = queue.result("parent");
  assert.deepEqual(
    [(await queue.job("parent"))?.state, (await queue.flow("parent"))?.children.length, await queue.flow("other")],
    ["blocked", 1, undefined],
  );
  await topic.work("run", (value) => value);
  assert.equal(await result, 1);
});

test("a transactional worker's results are committed with its records", async (context) => {
  const { quire, topic, queue } = await setUp(context);
  const output = quire.topic<number>("output");
  await output.create({ partitions: 1 });
  const sent = await Promise.all([0, 1, 2, 3].map((value) => topic.send(value, { priority: value })));
  await topic.work(
    "run",
    (value, { tx }) => {
      tx.send(output, value);
      return ["a", undefined, 1n, "d"][value];
    },
    { transactional: true, concurrency: 4 },
  );
  assert.deepEqual(await Promise.all(sent.map((job) => queue.result(job).catch(({ reason }) => reason))), [
    "a",
    undefined,
    "RESULT_NOT_KEPT",
    "d",
  ]);
});

test("ended jobs are listed newest first across partitions, and searched", async (context) => {
  const { clock, quire } = await setUp(context);
  const topic = quire.topic<string>("wide");
  const queue = topic.queue("run");
  await topic.create({ partitions: 3 });
  await topic.work("run", (value, job) => (value === "bad" ? job.deadLetter(`Error ${job.id}`) : value), {
    keepFinished: { ms: HOUR_MS },
  });
  for (const [at, partition] of [1, 2, 0, 1].entries()) {
    await Promise.all([
      topic.send(`good ${at}`, { partition, jobId: `g${at}` }),
      topic.send("bad", { partition, jobId: `b${at}` }),
    ]);
    await clock.advance("2 seconds");
  }
  const ids = async (...args: Parameters<typeof queue.jobs>) => (await queue.jobs(...args)).map(({ id }) => id).join();

  assert.deepEqual(
    [await ids("finished"), await ids("dead", { order: "newest", limit: 3 })],
    ["g3,g2,g1,g0", "b3,b2,b1"],
  );
  assert.deepEqual(
    [await ids("finished", { search: "GOOD 1", limit: 1 }), await ids("dead", { search: "error b3", limit: 1 })],
    ["g1", "b3"],
  );
  await assert.rejects(queue.jobs("waiting", { order: "newest" }), { reason: "INVALID_SETTING" });
});

test("a result that is not JSON is returned as its bytes", () => {
  for (const bytes of [Buffer.from("plain"), Buffer.from([34, 255, 34])]) assert.deepEqual(decodeResult(bytes), bytes);
});

test("a result that JSON would empty becomes an error", () => {
  assert.deepEqual(
    [new Map([[1, 2]]), Number.NaN, null, {}].map((result) => "error" in encodeResult(result)),
    [true, true, false, false],
  );
});
