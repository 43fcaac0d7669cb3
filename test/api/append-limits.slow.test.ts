import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOfKey } from "../../src/base/algorithms/murmur2.ts";
import { fromStatus } from "../../src/wire/status.ts";
import { refusal } from "../support/refusals.ts";
import type { Message } from "../support/stubs.ts";
import { startEdge, startPair } from "./edge-fixture.ts";

/** The default deadline is too short for a busy machine. */
const patient = { deadlineMs: 120_000 };
const keyOf = (i: number): Buffer => Buffer.from(i.toString(36));
const manyKeys = (count: number): Message[] => Array.from({ length: count }, (_, i) => ({ key: keyOf(i) }));

test("more than 200,000 records are appended through any broker if they need no result each, and are refused otherwise", async (context) => {
  const { asked, replicas } = await startPair(context);
  const count = process.env["TEST_THOROUGH"] ? 1_000_000 : 200_001;
  const records = Array(count).fill({});
  const answer = await asked.stubs.ask(
    "ProduceService.Append",
    { topic: "orders", records, byPartition: true },
    patient,
  );
  assert.deepEqual(answer.parts, [
    { partition: 0, baseOffset: 0, recordCount: count, replicasOnDisk: 2, error: null, duplicates: [] },
  ]);
  assert.deepEqual([answer.records, answer.partitions], [[], []]);
  const error = await refusal("INVALID_FIELD", () =>
    asked.stubs.ask("ProduceService.Append", { topic: "orders", records: records.slice(-200_001) }, patient),
  );
  assert.match(error.message, /200001 items; the limit is 200000 .*by_partition/);
  assert.equal(replicas[0]?.frames.length, 1);
});

test("200,000 results, most of them errors, fit into one response; the first error of each reason is complete", async (context) => {
  const { view, stubs, lead } = await startEdge(context, { leaderWaitMsMax: 0 });
  view.addTopic("orders", 10);
  lead("orders", 0);
  const records = manyKeys(200_000);
  const answer = await stubs.ask("ProduceService.Append", { topic: "orders", records }, patient);
  assert.equal(answer.records.length, 200_000);
  let next = 0;
  let told = 0;
  for (const [i, { partition, offset, error }] of answer.records.entries()) {
    assert.equal(partition, partitionOfKey(keyOf(i), 10));
    assert.equal(offset, partition === 0 ? next++ : -1);
    assert.equal(error === null, partition === 0);
    if (error !== null && error.message !== "") told += 1;
    assert.ok(error === null || error.code === 14);
  }
  assert.equal(told, 1);
});

test("10,000 errors, one for each partition, fit into one response with their reasons", async (context) => {
  const { view, stubs, lead } = await startEdge(context, { leaderWaitMsMax: 0 });
  const topic = "n".repeat(249);
  view.addTopic(topic, 10_000);
  const first = partitionOfKey(keyOf(0), 10_000);
  lead(topic, first);
  const { parts, partitions } = await stubs.ask(
    "ProduceService.Append",
    { topic, records: manyKeys(100_000), byPartition: true },
    patient,
  );
  assert.equal(partitions.length, 100_000);
  assert.ok(partitions.every((partition: number, i: number) => partition === partitionOfKey(keyOf(i), 10_000)));
  const reasons = parts.map(({ partition, error }: Message) =>
    partition === first ? error : fromStatus(error).reason,
  );
  assert.deepEqual(new Set(reasons), new Set([null, "LEADER_UNKNOWN"]));
  assert.ok(parts.length > 9_990);
});

test("job options do not make a request too large to be forwarded", async (context) => {
  const { asked, replicas } = await startPair(context);
  const records = Array(10_000).fill({ value: Buffer.alloc(170), job: { tenant: "t".repeat(128) } });
  await asked.stubs.ask("ProduceService.Append", { topic: "orders", records, byPartition: true }, patient);
  assert.equal(replicas[0]?.frames[0]?.batch.recordCount, 10_000);
});

test("a broker that has not caught up with the metadata refuses no records for good because of an old limit of the topic", async (context) => {
  const { asked } = await startPair(context);
  const topic = asked.view.topic("orders");
  assert.ok(topic !== undefined);
  asked.view.addTopic("orders", 1, { ...topic, settings: { ...topic.settings, batchBytesMax: 1_024 } });
  const request = { topic: "orders", records: [{ value: Buffer.alloc(2_000) }] };
  await refusal("BATCH_TOO_LARGE", () => asked.stubs.ask("ProduceService.Append", request));
  asked.view.ready = false;
  assert.equal((await asked.stubs.ask("ProduceService.Append", request)).records[0].offset, 0);
});
