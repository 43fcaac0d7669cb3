import assert from "node:assert/strict";
import { once } from "node:events";
import { after, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { Job } from "../../src/client/index.ts";
import { startMemoryCluster } from "../support/memory-cluster.ts";
import { createJobs, GROUP, gate, numbers, sorted } from "./queue-workload.ts";

const { cluster, quire, until, untilQueue } = await startMemoryCluster();
after(() => cluster.stop());

const QUICK = { delayMsMin: 1, delayMsMax: 1 };
const DAY_MS = 86_400_000;

test("more workers than partitions share the records, and other groups and readers get all of them too", async () => {
  const { topic, queue } = await createJobs(quire, "shared", { partitions: 2 });
  const all = gate();
  const byWorker = numbers(4).map((): number[] => []);
  const handler = (got: number[]) => async (value: number) => {
    got.push(value);
    if (byWorker.every(({ length }) => length > 0)) all.open();
    await all.opened;
  };
  const workers = await Promise.all(byWorker.map((got) => topic.work(GROUP, handler(got), { concurrency: 5 })));
  const others: number[] = [];
  const consumed: number[] = [];
  const other = await topic.work("others", (value) => others.push(value));
  const consumer = await topic.consume("partitioned", ({ value }) => consumed.push(value), { from: "earliest" });
  await topic.sendAll(numbers(2_000), { key: String });
  await untilQueue(queue, ({ totals }) => totals.done === 2_000);
  await until("the other groups have all records", () => others.length + consumed.length === 4_000);
  for (const got of [byWorker.flat(), others, consumed]) assert.deepEqual(sorted(got), numbers(2_000));
  await Promise.all([...workers, other, consumer].map((member) => member.close()));
});

test("a job that fails is retried while others pass, then is a dead letter with its origin, and can be retried in its group alone", async () => {
  const { topic, queue } = await createJobs(quire, "failing");
  const attempts: number[] = [];
  let isMended = false;
  const handler = (value: number, job: Job<number>): void => {
    if (value !== 0) return;
    attempts.push(job.attempt);
    if (!isMended) throw new Error("no such mailbox");
  };
  await topic.send(0, { key: "k", headers: { trace: "t" }, jobId: "first" });
  await topic.send(1);
  const worker = await topic.work(GROUP, handler, { retries: { attempts: 3, ...QUICK } });
  await untilQueue(queue, ({ totals }) => totals.deadLettered === 1 && totals.done === 1);
  const [listed] = await queue.jobs("dead");
  assert.deepEqual(
    [listed?.offset, listed?.id, listed?.attempts, listed?.deadReason, listed?.error],
    [0, "first", 3, "failed", "no such mailbox"],
  );
  for await (const letter of quire.topic("failing.workers.dead").read({ from: "earliest", to: "latest" })) {
    const { "timestamp-ms": _, ...headers } = Object.fromEntries(
      letter.headers.map(({ key, value }) => [key.replace("quire-dead-letter-", ""), String(value)]),
    );
    const origin = {
      topic: "failing",
      partition: "0",
      offset: "0",
      group: GROUP,
      attempts: "3",
      error: "no such mailbox",
      reason: "failed",
      "job-id": "first",
    };
    assert.deepEqual([letter.key, letter.value, headers], ["k", 0, { trace: "t", ...origin }]);
  }
  isMended = true;
  assert.equal(await queue.retryDead("all"), 1);
  const { dead, totals } = await untilQueue(queue, ({ totals }) => totals.done === 2);
  assert.deepEqual([attempts, dead, totals.revived, totals.failedAttempts], [[1, 2, 3, 4], 0, 1, 3]);
  assert.equal((await topic.offsets("latest")).get(0), 2, "no record was sent again");
  await worker.close();
});

test("retryAfter is no failure, and deadLetter needs no further attempt", async () => {
  const { topic, queue } = await createJobs(quire, "chosen");
  const times: number[] = [];
  const handler = (_: number, job: Job<number>): void => {
    times.push(cluster.clock.now());
    if (job.attempt < 3) job.retryAfter(100);
    else job.deadLetter("unknown customer");
  };
  await topic.send(0);
  const worker = await topic.work(GROUP, handler, { retries: { attempts: 1 } });
  await untilQueue(queue, ({ totals }) => totals.deadLettered === 1);
  assert.ok((times[2] ?? 0) - (times[0] ?? 0) >= 200, `the attempts were at ${times}`);
  assert.deepEqual(
    (await queue.jobs("dead")).map(({ attempts, deadReason, error }) => [attempts, deadReason, error]),
    [[3, "rejected", "unknown customer"]],
  );
  assert.equal(await queue.discardDead([{ partition: 0, offset: 0 }]), 1);
  assert.equal((await queue.describe()).dead, 0);
  await worker.close();
});

test("a delayed job is not delivered early, and readers get it in its place", async () => {
  const { topic, queue } = await createJobs(quire, "delayed");
  const got = new Map<number, number>();
  const worker = await topic.work(GROUP, (value) => got.set(value, cluster.clock.now()));
  const deliverAt = new Date(cluster.clock.now() + 700);
  await Promise.all([topic.send(0, { delayMs: 365 * DAY_MS }), topic.send(1, { deliverAt }), topic.send(2)]);
  const { delayed, waiting } = await untilQueue(queue, ({ totals }) => totals.done === 2);
  assert.deepEqual([sorted(got.keys()), delayed, waiting], [[1, 2], 1, 0]);
  assert.ok((got.get(1) ?? 0) >= deliverAt.getTime());
  const read: number[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest" })) read.push(value);
  assert.deepEqual(read, [0, 1, 2]);
  await worker.close();
});

test("higher priorities come first, and the lower ones get one job in sixteen", async () => {
  const { topic, queue } = await createJobs(quire, "priorities");
  await topic.sendAll(numbers(400), { job: (value) => ({ priority: value < 200 ? 0 : 9 }) });
  await queue.create();
  assert.deepEqual(
    (await untilQueue(queue, ({ waiting }) => waiting === 400)).waitingByPriority,
    [200, 0, 0, 0, 0, 0, 0, 0, 0, 200],
  );
  const got: number[] = [];
  const worker = await topic.work(GROUP, (value) => got.push(value), { concurrency: 400 });
  await until("all jobs have run", () => got.length === 400);
  assert.equal(got.slice(0, 160).filter((value) => value < 200).length, 10);
  await worker.close();
});

test("a key or a tenant with a long backlog does not hold up a single job", async () => {
  for (const by of ["key", "tenant"]) {
    const { topic } = await createJobs(quire, `fair-${by}`);
    const owner = (value: number): string => (value === 5_000 ? "small" : "large");
    await topic.sendAll(
      numbers(5_001),
      by === "key" ? { key: owner } : { key: String, job: (value) => ({ tenant: owner(value) }) },
    );
    const got: number[] = [];
    const single = gate();
    const worker = await topic.work(GROUP, (value) => got.push(value) && value === 5_000 && single.open());
    await single.opened;
    assert.ok(got.indexOf(5_000) < 1_000, `it ran as number ${got.indexOf(5_000)}`);
    await worker.close();
  }
});

test("with order by key, the jobs of a key run one after the other through retries, and keys run side by side", async () => {
  const { topic, queue } = await createJobs(quire, "ordered");
  const all = gate();
  const running = new Set<string | undefined>();
  const done = new Map<string | undefined, number[]>();
  let overlaps = 0;
  const handler = async (value: number, { key, attempt }: Job<number>): Promise<void> => {
    overlaps += Number(running.has(key));
    if (running.add(key).size === 20) all.open();
    await all.opened.then(() => turn());
    running.delete(key);
    if (value % 7 === 0 && attempt === 1) throw new Error("once");
    done.getOrInsert(key, []).push(value);
  };
  await topic.sendAll(numbers(400), { key: (value) => `key-${value % 20}`, job: (value) => ({ priority: value % 3 }) });
  const workers = await Promise.all(
    [0, 1].map(() => topic.work(GROUP, handler, { order: "key", concurrency: 30, retries: QUICK })),
  );
  await untilQueue(queue, ({ totals }) => totals.done === 400);
  assert.equal(overlaps, 0);
  for (const values of done.values()) assert.deepEqual([values.length, values], [20, sorted(values)]);
  await Promise.all(workers.map((worker) => worker.close()));
});

test("a dead letter holds back the later jobs of its key until it is discarded, if the group says so", async () => {
  const { topic, queue } = await createJobs(quire, "held");
  const got: number[] = [];
  await topic.sendAll([0, 1, 2], { key: (value) => (value < 2 ? "a" : "b") });
  const worker = await topic.work(GROUP, (value, job) => (value === 0 ? job.deadLetter("no") : got.push(value)), {
    order: "key",
    afterDeadLetter: "hold",
  });
  const { waiting } = await untilQueue(queue, ({ heldKeys, totals }) => heldKeys === 1 && totals.done === 1);
  assert.deepEqual([got, waiting], [[2], 1]);
  await queue.discardDead("all");
  await until("the held job has run", () => got.includes(1));
  await worker.close();
});

test("in a compressed batch, a priority lets no job overtake its key, and jobs without a key wait for none", async () => {
  const { topic, queue } = await createJobs(await cluster.connect({ compression: "gzip" }), "compressed");
  await queue.create({ order: "key" });
  await topic.sendAll(numbers(4), {
    key: (value) => (value < 2 ? "a" : undefined),
    headers: () => ({ padding: "x".repeat(5_000) }),
    job: (value) => (value === 0 ? undefined : { priority: 10 - value }),
  });
  const begun: number[] = [];
  const end = gate();
  const worker = await topic.work(GROUP, (value) => begun.push(value) && end.opened, { concurrency: 4 });
  await until("three jobs run", () => begun.length >= 3);
  assert.deepEqual(sorted(begun), [0, 2, 3]);
  end.open();
  await untilQueue(queue, ({ totals }) => totals.done === 4);
  await worker.close();
});

test("a job id is a duplicate within its time, and cancels a waiting or running job", async () => {
  const { topic, queue } = await createJobs(quire, "ids", { partitions: 3 });
  await queue.create();
  const [first, second] = await Promise.all([topic.send(0, { jobId: "a" }), topic.send(1, { jobId: "a" })]);
  const third = await topic.send(2, { jobId: "a" });
  assert.deepEqual([first.duplicateOf, second.duplicateOf, third.duplicateOf], [undefined, first.offset, first.offset]);
  await topic.send(3, { jobId: "later", delayMs: DAY_MS });
  assert.deepEqual(
    [await queue.cancel("later"), await queue.cancel("later"), await queue.cancel("unknown")],
    ["waiting", undefined, undefined],
  );
  const reasons: string[] = [];
  const worker = await topic.work(GROUP, async (_, { signal }) => {
    await once(signal, "abort");
    reasons.push(signal.reason.reason);
  });
  await untilQueue(queue, ({ running }) => running === 1);
  await until("the handler runs", () => worker.running === 1);
  assert.equal(await queue.cancel(first), "running");
  const { totals } = await untilQueue(queue, ({ totals }) => totals.cancelled === 2);
  assert.deepEqual([reasons, totals.duplicate, totals.done], [["JOB_CANCELLED"], 2, 0]);
  await topic.send(4, { jobId: "short", deduplicateMs: 1, delayMs: DAY_MS });
  await until(
    "the id is free again",
    async () => (await topic.send(5, { jobId: "short", delayMs: DAY_MS })).duplicateOf === undefined,
  );
  await worker.close();
});

test("a job that nobody takes in time becomes a dead letter or disappears, even without workers", async () => {
  const { topic, queue } = await createJobs(quire, "expiring");
  const discarding = topic.queue("discarding");
  await Promise.all([queue.create(), discarding.create({ onExpiry: "discard" })]);
  await Promise.all([
    topic.send(0, { expiresAt: new Date(cluster.clock.now()) }),
    topic.send(1, { expiresAt: new Date(cluster.clock.now() + DAY_MS) }),
  ]);
  assert.equal((await untilQueue(queue, ({ totals }) => totals.deadLettered === 1)).waiting, 1);
  assert.equal((await queue.jobs("dead"))[0]?.deadReason, "expired");
  assert.equal((await untilQueue(discarding, ({ totals }) => totals.expired === 1)).dead, 0);
});

test("the limit of concurrency counts across workers and partitions, and is used", async () => {
  const { topic, queue } = await createJobs(quire, "limited", { partitions: 6 });
  const full = gate();
  let running = 0;
  let most = 0;
  const handler = async (): Promise<void> => {
    most = Math.max(most, ++running);
    if (running === 4) full.open();
    await full.opened.then(() => turn());
    running -= 1;
  };
  await topic.sendAll(numbers(120), { key: String });
  const workers = await Promise.all(
    numbers(3).map(() => topic.work(GROUP, handler, { concurrency: 10, limits: { concurrency: 4 } })),
  );
  await untilQueue(queue, ({ totals }) => totals.done === 120);
  assert.equal(most, 4);
  await Promise.all(workers.map((worker) => worker.close()));
});

test("the limit of the rate counts across workers and partitions", async (t) => {
  // The clock stops for each job, which is cheaper in a cluster without the other tests' groups.
  const { cluster, quire, untilQueue } = await startMemoryCluster();
  t.after(() => cluster.stop());
  const { topic, queue } = await createJobs(quire, "paced", { partitions: 6 });
  await topic.sendAll(numbers(60), { key: String });
  const startMs = cluster.clock.now();
  const workers = await Promise.all(
    numbers(3).map(() => topic.work(GROUP, () => {}, { concurrency: 10, limits: { rate: 40 } })),
  );
  await untilQueue(queue, ({ totals }) => totals.done === 60);
  // One job and a tenth of a second's worth can start at once. The other 55 are 25 ms apart.
  assert.ok(cluster.clock.now() - startMs >= 55 * 25, `60 jobs took ${cluster.clock.now() - startMs} ms`);
  await Promise.all(workers.map((worker) => worker.close()));
});

test("a paused group hands out nothing, drain discards what waits, and resume goes on", async () => {
  const { topic, queue } = await createJobs(quire, "paused");
  const got: number[] = [];
  await queue.create();
  await queue.pause();
  await topic.sendAll(numbers(10), { job: (value) => ({ delayMs: value < 3 ? DAY_MS : 0 }) });
  const worker = await topic.work(GROUP, (value) => got.push(value));
  const { waiting, delayed, paused } = await untilQueue(queue, ({ workers }) => workers.length === 1);
  assert.deepEqual([waiting, delayed, paused, await queue.drain()], [7, 3, true, 10]);
  await topic.send(10);
  await queue.resume();
  await untilQueue(queue, ({ totals }) => totals.done === 1);
  assert.deepEqual(got, [10]);
  await worker.close();
});
