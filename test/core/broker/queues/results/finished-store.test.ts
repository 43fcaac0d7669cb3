import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { Deadlines } from "../../../../../src/core/broker/partition/deadlines.ts";
import type { Dispatcher } from "../../../../../src/core/broker/queues/dispatch/dispatcher.ts";
import { findJobs } from "../../../../../src/core/broker/queues/results/find-jobs.ts";
import type { FinishedStore } from "../../../../../src/core/broker/queues/results/finished-store.ts";
import { JobStacks } from "../../../../../src/core/broker/queues/results/job-stacks.ts";
import { newestJobs } from "../../../../../src/core/broker/queues/results/newest-jobs.ts";
import { hashesOf } from "../../../../../src/core/broker/queues/state/job-ids.ts";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import { leaderOf } from "../leader/led-partition.ts";
import { Partition } from "../state/partition.ts";

const KEEP = { kind: "keep-finished", group: 1, ms: 5_000_000, bytes: MIB, version: 5 } as const;
const SETTLE = { kind: "settle", group: 1, lease: 1 } as const;
const AT = { topic: "jobs", group: 1, partition: 0 };
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const storeOf = (state: QueueState, group = 1) => state.groups.get(group)?.finished as FinishedStore;
const resultOf = (offset: number): string => btoa(String(offset).padEnd(1_000));

/** Returns a partition whose jobs are all in lease 1. */
function running(count: number): Partition {
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  partition.step(KEEP);
  partition.append(
    count,
    numbers(count).map((position) => ({ position, jobId: `id-${position}` })),
  );
  partition.step({ kind: "grant", group: 1, lease: 1, worker: "w", leaseMs: 1_000, offsets: numbers(count) });
  return partition;
}

function done(count: number): Partition {
  const partition = running(count);
  const offsets = numbers(count).map((at) => (at * 7) % count);
  partition.step({ ...SETTLE, ending: "done", offsets, results: offsets.map(resultOf) });
  return partition;
}

function restored({ state }: Partition): QueueState {
  const copy = new QueueState();
  copy.decode(state.encode());
  assert.ok(copy.encode().equals(state.encode()));
  return copy;
}

test("a snapshot has every result, by offset and by id", () => {
  const store = storeOf(restored(done(100)));
  assert.deepEqual(
    numbers(101).map((offset) => store.get(offset)?.result),
    [...numbers(100).map(resultOf), undefined],
  );
  assert.deepEqual(
    numbers(101).map((offset) => store.offsetOf(hashesOf(`id-${offset}`))),
    [...numbers(100), undefined],
  );
});

test("the parts of a snapshot share the memory of the pages, and later results do not change them", () => {
  const partition = running(100);
  const finish = (offsets: number[]) =>
    partition.step({ ...SETTLE, ending: "done", offsets, results: offsets.map(resultOf) });
  finish(numbers(50));
  const parts = partition.state.encodeInParts();
  const before = Buffer.concat(parts);
  const isShared = storeOf(partition.state).pages.map(({ bytes }) =>
    parts.some(({ buffer }) => buffer === bytes.buffer),
  );
  assert.deepEqual(isShared, [true, true]);
  finish(numbers(100).slice(50));
  assert.ok(Buffer.concat(parts).equals(before));
});

test("only the success that counts stores its result, also if it is late", () => {
  const partition = running(3);
  partition.step({ ...SETTLE, ending: "lost" });
  partition.step({ kind: "grant", group: 1, lease: 2, worker: "other", leaseMs: 1_000, offsets: [1, 2] });
  partition.step({ ...SETTLE, lease: 2, ending: "done", offsets: [2], results: [btoa("second")] });
  partition.step({ ...SETTLE, ending: "done", offsets: [0, 1, 2], results: Array(3).fill(btoa("late")) });
  const jobs = numbers(3).map((offset) => storeOf(partition.state).get(offset));
  assert.deepEqual(
    jobs.map((job) => job && `${atob(job.result)} ${job.attempts}`),
    ["late 1", undefined, "second 2"],
  );
});

test("jobs are dropped by size and by time, but not by an outdated setting", () => {
  const partition = done(1_100);
  const store = storeOf(partition.state);
  partition.step({ ...KEEP, ms: 0, version: 4 });
  partition.step({ kind: "sweep-finished", group: 1, nowMs: 999 + KEEP.ms });
  assert.ok(store.bytes <= MIB && store.bytes > MIB - 40 * KIB);
  assert.deepEqual([store.get(0), store.get(1_093)?.outcome], [undefined, "done"]);
  partition.step({ kind: "sweep-finished", group: 1, nowMs: 1_000 + KEEP.ms });
  assert.equal(store.bytes, 0);
});

test("at the limit of a partition, the largest group gives way", () => {
  const partition = done(500);
  partition.step({ kind: "begin", group: 2, isOrdered: false, from: "earliest" });
  partition.step({ ...KEEP, group: 2, bytes: 32 * MIB });
  const [quiet, busy] = [storeOf(partition.state), storeOf(partition.state, 2)];
  const result = Buffer.alloc(64 * KIB).toString("base64");
  for (const offset of numbers(510)) busy.add(offset, "done", { attempts: 1, error: "", result });
  assert.deepEqual(
    [quiet.get(0)?.outcome, busy.get(0)?.outcome, quiet.bytes + busy.bytes <= 32 * MIB],
    ["done", undefined, true],
  );
});

test("exported pages may be imported repeatedly, and an export continues where it has stopped", () => {
  const [source, copy] = [storeOf(done(400).state), running(1)];
  const importRows = (rows: Buffer): number =>
    copy.step({ kind: "import-finished", group: 1, rows: rows.toString("base64") }).count;
  const first = source.export(0);
  const second = source.export(first.next);
  source.add(400, "cancelled", { attempts: 2, error: "é", result: "" });
  const third = source.export(second.next);
  assert.deepEqual(
    [first.rows, first.rows, second.rows, third.rows.subarray(0, -1), third.rows].map(importRows),
    [256, 0, 144, 0, 1],
  );
  assert.deepEqual([third.rows.length, source.export(third.next).rows.length], [32, 0]);
  for (const offset of [0, 399, 400]) assert.deepEqual(storeOf(copy.state).get(offset), source.get(offset));
});

test("a stack trace stays until its job is finished or its dead letter is discarded", () => {
  const partition = running(2);
  const stacks = () => [0, 1].map((offset) => restored(partition).groups.get(1)?.stacks?.get(offset));
  partition.step({ ...SETTLE, ending: "failed", offsets: [0], error: "e", stack: "a" });
  partition.step({ ...SETTLE, ending: "failed", offsets: [1], error: "e", stack: "b", deadReason: "failed" });
  partition.step({ kind: "bury", group: 1, offsets: [1], holdsKeys: false });
  assert.deepEqual(stacks(), ["a", "b"]);
  partition.step({ kind: "drain", group: 1 });
  assert.deepEqual(stacks(), [undefined, "b"]);
  partition.step({ kind: "forget", group: 1, offsets: [1] });
  assert.deepEqual(stacks(), [undefined, undefined]);
});

test("different stack traces displace the oldest, and equal ones count once", () => {
  const stacks = new JobStacks();
  for (const offset of numbers(200)) stacks.set(offset, "same".padEnd(4_000));
  assert.ok(stacks.get(0));
  for (const offset of numbers(200)) stacks.set(200 + offset, String(offset).padEnd(4_000));
  assert.deepEqual([stacks.get(0), stacks.get(399)?.trim()], [undefined, "199"]);
});

test("a job that becomes a duplicate while the leader is confirmed leads to its original", async () => {
  const partition = running(1);
  partition.append(1, [{ position: 0, jobId: "id-0" }]);
  const { led } = leaderOf(partition);
  Object.assign(led.replica, {
    log: { endOffset: 2 },
    readIndex: async () => partition.step({ kind: "skip", group: 1, offsets: [1], why: "duplicate" }),
  });
  Object.assign(led.services, { deadlines: new Deadlines(new FakeClock()) });
  Object.assign(led, { batches: { load: async () => ({ positionOf: () => 0, job: () => ({ jobId: "id-0" }) }) } });
  const request = { ...AT, kind: "find", jobs: [{ offset: 1 }, { jobId: "unknown" }], bytesMax: MIB } as const;
  const found = await findJobs({ partition: led, state: partition.group() } as Dispatcher, request);
  assert.deepEqual(found, [{ offset: 0 }, null]);
});

test("a replaced leader reports a success, but denies no job", async () => {
  const partition = done(1);
  const { led } = leaderOf(partition);
  Object.assign(led.replica, {
    log: { endOffset: 1 },
    readIndex: () => Promise.reject(new Error("another broker leads")),
  });
  Object.assign(led.services, { deadlines: new Deadlines(new FakeClock()), view: { self: 1 } });
  const find = (job: object) =>
    findJobs({ partition: led, state: partition.group() } as Dispatcher, {
      ...AT,
      kind: "find",
      jobs: [job],
      bytesMax: MIB,
    });
  assert.equal((await find({ offset: 0 }))[0]?.outcome, "done");
  for (const job of [{ offset: 1 }, { jobId: "new" }, { jobId: "id-0" }])
    await assert.rejects(find(job), { reason: "NOT_READY" });
});

test("the pages of the newest dead letters go on with those that have lost their time", () => {
  const partition = running(2_500);
  partition.step({ ...SETTLE, ending: "failed", deadReason: "failed" });
  partition.step({ kind: "bury", group: 1, offsets: numbers(2_490), holdsKeys: false });
  const dispatcher = { partition: leaderOf(partition).led, state: partition.group() } as Dispatcher;
  const keys: ReturnType<typeof newestJobs> = [];
  for (const _ of numbers(5))
    keys.push(
      ...newestJobs(dispatcher, {
        ...AT,
        kind: "newest",
        state: "dead",
        below: keys.at(-1) ?? [2 ** 50, 0, 0],
        countMax: 700,
      }),
    );
  assert.deepEqual(
    keys.map(([, , offset]) => offset),
    numbers(2_500).reverse(),
  );
});
