import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { Job, JobEvent } from "../../src/client/index.ts";
import { startMemoryCluster } from "../support/memory-cluster.ts";
import { createJobs, GROUP, gate, numbers, sorted } from "./queue-workload.ts";

const { cluster, quire, until, untilQueue } = await startMemoryCluster();
after(() => cluster.stop());

const QUICK = { delayMsMin: 1, delayMsMax: 1 };
const DAY_MS = 86_400_000;

test("another client follows what happens to a job, and sees its progress", async () => {
  const { topic, queue } = await createJobs(quire, "followed");
  const seen = gate();
  const handler = async (_: number, job: Job<number>): Promise<void> => {
    if (job.attempt === 1) throw new Error("once");
    job.progress(0.4);
    await seen.opened;
  };
  const worker = await topic.work(GROUP, handler, { retries: QUICK, clientId: "the mailer" });
  const events = await (await cluster.connect()).topic("followed").queue(GROUP).events();
  await topic.send(0, { jobId: "mail" });
  const got: JobEvent[] = [];
  for await (const event of events) {
    got.push(event);
    if (event.kind === "done") break;
    if (event.kind !== "progress") continue;
    assert.deepEqual(
      (await queue.jobs("running")).map(({ worker, progress, attempts }) => [worker, progress, attempts]),
      [["the mailer", 0.4, 2]],
    );
    seen.open();
  }
  const expected = ["waiting 0", "started 1", "failed 1 once", "waiting 1", "started 2", "progress 2 0.4", "done 2"];
  assert.deepEqual(
    got.map(({ kind, attempt, error, progress }) => `${kind} ${attempt} ${error ?? progress ?? ""}`.trim()),
    expected,
  );
  assert.deepEqual([...new Set(got.map(({ id }) => id))], ["mail"]);
  await worker.close();
});

test("a worker that closes hands its jobs over without waiting for their lease, and a handler's time is limited", async () => {
  const { topic, queue } = await createJobs(quire, "closing");
  const attempts: number[] = [];
  const hang = (_: number, { attempt }: Job<number>): Promise<void> => new Promise(() => attempts.push(attempt));
  await topic.send(0);
  const first = await topic.work(GROUP, hang, { leaseMs: 3_600_000, retries: { attempts: 1 } });
  await until("the job runs", () => attempts.length === 1);
  await first.close({ timeoutMs: 0 });
  const second = await topic.work(GROUP, hang, { timeoutMs: 50 });
  const { totals } = await untilQueue(queue, ({ totals }) => totals.deadLettered === 1);
  assert.deepEqual([attempts, totals.failedAttempts, totals.lostLeases], [[1, 2], 1, 0]);
  assert.match((await queue.jobs("dead"))[0]?.error ?? "", /within 50 ms/);
  await second.close();
});

test("compressed batches are jobs like others, with their keys", async () => {
  const { queue } = await createJobs(quire, "compressed");
  const topic = (await cluster.connect({ compression: "gzip" })).topic<number>("compressed");
  await topic.sendAll(numbers(1_000), {
    key: () => "one",
    job: (value) => (value % 2 === 0 ? { priority: 3 } : undefined),
  });
  const got: number[] = [];
  const enough = gate();
  const worker = await topic.work(GROUP, (value) => (got.length < 100 ? got.push(value) : enough.open()), {
    order: "key",
    concurrency: 10,
  });
  await enough.opened;
  assert.ok((await queue.describe()).totals.done >= 100);
  assert.deepEqual(got, numbers(100));
  await worker.close();
});

test("retention deletes the segments around unfinished jobs and dead letters, which keep their offsets", async () => {
  const topic = quire.topic<{ n: number; pad: string }>("retained");
  await topic.create({ partitions: 1, settings: { segmentBytes: 1_048_576, retentionBytes: 1_048_576 } });
  const queue = topic.queue(GROUP);
  const held = gate();
  const got: [number, number, number][] = [];
  const worker = await topic.work(
    GROUP,
    async ({ n }, job) => {
      if (n === 1 && job.attempt === 1) job.deadLetter("no");
      else if (n === 2 && job.attempt === 1) await held.opened.then(() => job.retryAfter(0));
      else if (n < 3) got.push([n, job.offset, job.timestampMs]);
    },
    { concurrency: 10 },
  );
  await topic.send({ n: 0, pad: "" }, { delayMs: DAY_MS, jobId: "tomorrow" });
  for (const n of [1, 2]) await topic.send({ n, pad: "" }, { timestampMs: 1_000 + n });
  for (let round = 0, start = 3; round < 3; round++) {
    await until("the log starts later", async () => {
      await topic.sendAll(numbers(10, 3).map((n) => ({ n, pad: "x".repeat(50_000) })));
      return ((await topic.offsets("earliest")).get(0) ?? 0) > start;
    });
    start = (await topic.offsets("latest")).get(0) ?? 0;
  }
  await topic.transferLeader(0, ((await topic.partitions())[0]?.replicas[1] as number) ?? 0);
  assert.deepEqual(
    (await queue.jobs("delayed")).map(({ offset, id }) => [offset, id]),
    [[0, "tomorrow"]],
  );
  await queue.retryDead("all");
  await until("the dead letter has run", () => got.length === 1);
  held.open();
  await until("the postponed job has run", () => got.length === 2);
  assert.deepEqual(got, [
    [1, 1, 1_001],
    [2, 2, 1_002],
  ]);
  await topic.trim(0, 1);
  assert.equal(
    (await untilQueue(queue, ({ delayed }) => delayed === 0)).totals.discarded,
    1,
    "only an operator's trim discards a job",
  );
  await worker.close();
});

test("a schedule appends each occurrence once, also when its partition moves", async () => {
  const { topic } = await createJobs(quire, "scheduled");
  const { nextMs = 0 } = await topic.schedule("tick", 7, { everyMs: 100, priority: 2 });
  const times: number[] = [];
  const worker = await topic.work(
    GROUP,
    (value, job) => value === 7 && job.priority === 2 && times.push(job.timestampMs),
    { strict: true },
  );
  await until("three occurrences", () => times.length >= 3);
  await topic.schedule("tick", 7, { everyMs: 100, priority: 2 });
  await topic.transferLeader(0, ((await topic.partitions())[0]?.replicas[1] as number) ?? 0);
  const count = times.length + 5;
  await until("five more", () => times.length >= count);
  await topic.unschedule("tick");
  await worker.close();
  const read: number[] = [];
  for await (const { timestampMs } of topic.read({ from: "earliest", to: "latest" })) read.push(timestampMs);
  assert.ok(read.includes(nextMs));
  assert.deepEqual(
    read,
    numbers(read.length).map((n) => (read[0] ?? 0) + 100 * n),
  );
  assert.deepEqual(await quire.schedules({ topic: "scheduled" }), []);
});

test("bad input gets its named error, and changes nothing", async () => {
  const { topic, queue } = await createJobs(quire, "refusing");
  await queue.create({ order: "key" });
  await (await topic.consume("by-partition", () => {})).close();
  const refusals: [string, () => Promise<unknown>][] = [
    ["INVALID_FIELD", () => topic.send(0, { priority: 10 })],
    ["INVALID_FIELD", () => topic.send(0, { delayMs: -1 })],
    ["INVALID_FIELD", () => topic.send(0, { delayMs: 367 * DAY_MS })],
    ["INVALID_FIELD", () => topic.send(0, { deliverAt: new Date("never") })],
    ["INVALID_FIELD", () => topic.send(0, { jobId: "x".repeat(129) })],
    ["INVALID_SETTING", () => topic.work("new", () => {}, { leaseMs: 1 })],
    ["INVALID_SETTING", () => topic.work("new", () => {}, { deadLetterTopic: "refusing" })],
    ["INVALID_SETTING", () => topic.work("new", () => {}, { afterDeadLetter: "hold" })],
    ["INCONSISTENT_GROUP", () => topic.work(GROUP, () => {}, { order: "none" })],
    ["GROUP_KIND_MISMATCH", () => topic.work("by-partition", () => {})],
    ["GROUP_KIND_MISMATCH", () => topic.consume(GROUP, () => {})],
    ["GROUP_NOT_FOUND", () => topic.queue("missing").pause()],
    ["TOPIC_NOT_FOUND", () => quire.topic("missing").work(GROUP, () => {})],
    ["INVALID_SCHEDULE", () => topic.schedule("never", 0, { cron: "0 0 30 2 *" })],
    ["INVALID_SCHEDULE", () => topic.schedule("malformed", 0, { cron: "daily" })],
    ["INVALID_SCHEDULE", () => topic.schedule("nowhere", 0, { cron: "0 0 * * *", timeZone: "Mars/Olympus" })],
    ["SCHEDULE_NOT_FOUND", () => topic.unschedule("missing")],
  ];
  for (const [reason, call] of refusals) await assert.rejects(call, { reason }, call.toString());
  assert.deepEqual(
    (await quire.queues({ topic: "refusing" })).map(({ group, order, waiting }) => [group, order, waiting]),
    [[GROUP, "key", 0]],
  );
  assert.deepEqual(await quire.schedules({ topic: "refusing" }), []);
});

test("a setting that the cluster refuses is named like its option", async () => {
  const { topic, queue } = await createJobs(quire, "naming");
  const refusals: [() => Promise<unknown>, RegExp][] = [
    [
      () => topic.work(GROUP, () => {}, { afterDeadLetter: "hold" }),
      /^afterDeadLetter "hold" is set, but the group is not ordered/,
    ],
    [() => queue.create({ retries: { delayMsMin: DAY_MS } }), /^retries\.delayMsMin is 86400000/],
    [() => queue.create({ deadLetterTopic: "naming" }), /^deadLetterTopic is naming/],
  ];
  for (const [call, message] of refusals) await assert.rejects(call, { reason: "INVALID_SETTING", message });
});

test("a group that begins at the end skips the present records, and its deletion ends its workers", async () => {
  const { topic, queue } = await createJobs(quire, "deleted", { partitions: 3 });
  await topic.sendAll(numbers(10), { key: String });
  const got: number[] = [];
  const worker = await topic.work(GROUP, (value) => got.push(value), { from: "latest" });
  const ended = assert.rejects(worker.done, { reason: "GROUP_NOT_FOUND" });
  await topic.update({ partitions: 4 });
  await Promise.all(numbers(4).map((partition) => topic.send(10 + partition, { partition })));
  await untilQueue(queue, ({ totals, waiting }) => totals.done === 4 && waiting === 0);
  assert.deepEqual(sorted(got), [10, 11, 12, 13]);
  await queue.delete();
  await ended;
});
