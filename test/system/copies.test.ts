/** Appends at given offsets, and everything that reads a partition with gaps. */

import assert from "node:assert/strict";
import { after, test } from "node:test";
import { IdMode } from "../../src/base/queues/job-options.ts";
import { type CopiedBatch, copyLimits } from "../../src/base/records/copied-batch.ts";
import { encodeJobIndex } from "../../src/core/broker/formats/job-index.ts";
import { startMemoryCluster } from "../support/memory-cluster.ts";
import { batchAt, offsetsOf, recordsOf } from "./copy-workload.ts";
import { numbers, sorted } from "./queue-workload.ts";

const { cluster, quire, until, untilQueue } = await startMemoryCluster();
after(() => cluster.stop());
const copier = quire.copier();

const FAR = 2 ** 45;
/** Batches with a narrow gap before the first, and a narrow and a wide one between them. */
const SPARSE = [batchAt(3, 2, 1_000), batchAt(9, 1, 2_000), batchAt(FAR, 2, 3_000)];
const SPARSE_OFFSETS = [3, 4, 9, FAR, FAR + 1];

async function writerOf(topic: string, origins = ["source"]) {
  await quire.topic(topic).create({ ifNotExists: true });
  return await copier.writer({ topic, partition: 0 }, origins);
}

const copy = async (topic: string, batches: readonly CopiedBatch[], nextOffset: number): Promise<void> =>
  (await writerOf(topic)).write({ batches, nextOffset });

test("readers and lookups of offsets pass gaps of any size, also at the end", async () => {
  await copy("sparse", SPARSE, 2 * FAR);
  const topic = quire.topic("sparse");
  assert.deepEqual(await offsetsOf(quire, "sparse"), SPARSE_OFFSETS);
  assert.equal((await topic.offsets("latest")).get(0), 2 * FAR);
  assert.equal((await topic.offsets({ timestampMs: 2_500 })).get(0), FAR);
  for (const [isolation, offset, first] of [
    ["committed", 6, 9],
    ["committed", FAR / 2, FAR],
    ["uncommitted", FAR / 2, FAR],
  ] as const) {
    const read = [];
    for await (const record of topic.read({ from: { offset }, to: "latest", isolation })) read.push(record.offset);
    assert.deepEqual(read, SPARSE_OFFSETS.slice(SPARSE_OFFSETS.indexOf(first)));
  }
  assert.equal((await topic.send("own")).offset, 2 * FAR);
  assert.equal(await topic.trim(0, FAR / 2), FAR / 2);
  assert.deepEqual(await offsetsOf(quire, "sparse"), [FAR, FAR + 1, 2 * FAR]);
});

test("two writers of the same records write each once, in several requests", async () => {
  const batches = numbers(2_500).map((at) => batchAt(2 * at + 1));
  const writers = [await writerOf("twice"), await writerOf("twice")];
  await Promise.all(writers.map((writer) => writer.write({ batches, nextOffset: 5_005 })));
  assert.deepEqual(
    writers.map(({ endOffset }) => endOffset),
    [5_005, 5_005],
  );
  assert.deepEqual(
    await offsetsOf(quire, "twice"),
    batches.map(({ baseOffset }) => baseOffset),
  );
});

test("a partition refuses a copy from another source, over records of its own, and after a producer has written", async () => {
  await copy("owned", [batchAt(0)], 1);
  await assert.rejects(writerOf("owned", ["other"]), {
    reason: "NOT_A_COPY",
    message: /is a copy of the topic with the id source, not other/,
  });
  const writer = await writerOf("owned");
  await quire.topic("owned").send("own");
  await assert.rejects(writer.write({ batches: [batchAt(1), batchAt(2)], nextOffset: 3 }), {
    reason: "NOT_A_COPY",
    message: /up to offset 1, where a producer/,
  });
  await quire.topic("own").create();
  await quire.topic("own").send("own");
  await assert.rejects(writerOf("own"), { reason: "NOT_A_COPY", message: /has records of its own/ });
  await (await writerOf("own", [])).write({ batches: [batchAt(7)], nextOffset: 8 });
  assert.deepEqual(await offsetsOf(quire, "own"), [0, 7]);
});

test("a copy that begins inside a compressed batch has the later records with their delays, and the same log start", async () => {
  const source = (await cluster.connect({ compression: "gzip" })).topic("jobs");
  await source.create();
  await Promise.all(
    numbers(6).map((n) =>
      source.send(`${n}`.repeat(1_000), {
        key: `k${n}`,
        headers: { n: `${n}` },
        delayMs: n === 4 ? 3_600_000 : 0,
        priority: n,
      }),
    ),
  );
  await source.trim(0, 2);
  const writer = await writerOf("jobs-copy");
  while (writer.endOffset < 6) await writer.write(await copier.read({ topic: "jobs", partition: 0 }, writer.endOffset));
  assert.deepEqual(await recordsOf(quire, "jobs-copy"), await recordsOf(quire, "jobs"));
  assert.equal((await quire.topic("jobs-copy").offsets("earliest")).get(0), 2);
  const queue = quire.topic("jobs-copy").queue("late");
  await queue.create();
  const { waitingByPriority } = await untilQueue(queue, ({ delayed }) => delayed === 1);
  assert.deepEqual(waitingByPriority, [0, 0, 1, 1, 0, 1, 0, 0, 0, 0]);
  assert.deepEqual(
    (await queue.jobs("delayed")).map(({ offset }) => offset),
    [4],
  );
});

test("a copy with gaps is compacted, and keeps its place for further records", async () => {
  const topic = quire.topic("compacted");
  await topic.create({ settings: { cleanup: "compact" } });
  await quire.topic("keyed").create();
  await quire.topic("keyed").sendAll(["a", "b"], { key: String });
  const { batches: keyed } = await copier.read({ topic: "keyed", partition: 0 }, 0);
  const keysAt = (offset: number): CopiedBatch[] =>
    keyed.map((batch) => ({ ...batch, baseOffset: offset + batch.baseOffset }));
  await copy("compacted", [...keysAt(3), ...keysAt(9), ...keysAt(FAR)], 2 * FAR);
  await until(
    "the older records are removed",
    async () => (await offsetsOf(quire, "compacted")).join() === `${FAR},${FAR + 1}`,
  );
  await copy("compacted", [batchAt(2 * FAR + 1)], 2 * FAR + 2);
  assert.deepEqual(await offsetsOf(quire, "compacted"), [FAR, FAR + 1, 2 * FAR + 1]);
});

test("jobs expire in a copy only when it is in use, because the mirror brings the dead letters of the source", async () => {
  const [source, topic] = [quire.topic("expiring"), quire.topic("expiring-copy")];
  await source.create();
  await source.send("old", { expiresAt: new Date(1) });
  const writer = await writerOf("expiring-copy");
  await writer.write(await copier.read({ topic: "expiring", partition: 0 }, 0));
  await topic.queue("expiry").create({ onExpiry: "discard" });
  await source.queue("expiry").create({ onExpiry: "discard" });
  await cluster.clock.advance("1 minute");
  assert.equal((await source.queue("expiry").describe()).totals.expired, 1);
  assert.equal((await topic.queue("expiry").describe()).waiting, 1);
  await topic.send("own");
  await untilQueue(topic.queue("expiry"), ({ totals }) => totals.expired === 1);
});

test("consumer groups and queue groups count and get only the records, also after a restart of all brokers", async () => {
  const topic = quire.topic<number>("grouped");
  await topic.create();
  await topic.queue("early").create();
  await copy("grouped", SPARSE, 2 * FAR);
  assert.deepEqual(await copier.setGroupPositions("readers", [{ topic: "grouped", partition: 0, offset: 4 }]), [
    { topic: "grouped", partition: 0, error: undefined },
  ]);
  for (const broker of [1, 2, 3]) cluster.restart(broker);

  assert.equal((await writerOf("grouped")).endOffset, 2 * FAR);
  assert.equal((await quire.groups().describe("readers")).partitions[0]?.lag, 4);
  const consumed: number[] = [];
  const consumer = await topic.consume("readers", ({ value }) => void consumed.push(value));
  await until("the consumer has all records", () => consumed.length === 4);
  await consumer.close();
  assert.deepEqual(consumed, SPARSE_OFFSETS.slice(1));
  await topic.queue("later").create();
  for (const group of ["early", "later"]) {
    await untilQueue(topic.queue(group), ({ waiting }) => waiting === 5);
    const worked: number[] = [];
    const worker = await topic.work(group, (value) => void worked.push(value));
    await untilQueue(topic.queue(group), ({ waiting, totals }) => waiting === 0 && totals.done === 5);
    await worker.close();
    assert.deepEqual(sorted(worked), SPARSE_OFFSETS);
  }
});

test("a copy drops replaced jobs, and keeps the unique jobs that a group of its source has skipped", async () => {
  const job = {
    position: 0,
    priority: 0,
    dueMs: 0,
    expiresMs: 0,
    key: 0,
    tenant: 0,
    jobId: "id",
    uniqueUntilMs: 0,
    isDuplicate: false,
  };
  const verdicts = [{}, { idMode: IdMode.replace, replaces: [0] }, { idMode: IdMode.unique, rivals: [1] }];
  const batches = verdicts.map((verdict, at) => ({
    ...batchAt(at),
    jobs: encodeJobIndex({ occurrence: undefined, jobs: [{ ...job, ...verdict }] }),
  }));
  await copy("verdicts", batches, 3);
  const topic = quire.topic("verdicts");
  const worker = await topic.work("workers", () => {}, { filter: { where: "kind IS NULL" } });
  await untilQueue(topic.queue("workers"), ({ totals }) => totals.cancelled === 1 && totals.done === 2);
  await worker.close();
});

test("job ids work after the highest end of a copy", async () => {
  await copy("highest", [], copyLimits.offset);
  const topic = quire.topic("highest");
  await topic.send("first", { jobId: "id" });
  assert.equal((await topic.send("again", { jobId: "id" })).duplicateOf, copyLimits.offset);
});

test("a job id that is unique for longer than a replica can store is refused", async () => {
  const job = {
    position: 0,
    priority: 0,
    dueMs: 0,
    expiresMs: 0,
    key: 0,
    tenant: 0,
    jobId: "id",
    uniqueUntilMs: 2 ** 48,
    isDuplicate: false,
  };
  const jobs = encodeJobIndex({ occurrence: undefined, jobs: [job] });
  await assert.rejects(copy("unique", [{ ...batchAt(0), jobs }], 1), { reason: "INVALID_FIELD" });
});
