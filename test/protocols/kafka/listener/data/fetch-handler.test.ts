import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { FetchHandler } from "../../../../../src/protocols/kafka/listener/data/fetch-handler.ts";
import { KafkaBatches } from "../../../../../src/protocols/kafka/listener/records/kafka-batches.ts";
import type { KafkaCall, KafkaEdge } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import type { FetchRequest } from "../../../../../src/protocols/kafka/protocol/fetch.ts";
import { AT, CompactedCluster, keyedBatch } from "../../../../core/broker/compaction/compacted-cluster.ts";
import { countDiskReads } from "../../../../support/count-disk-reads.ts";

/** Returns a function that fetches `maxBytes` on one connection, and returns the offsets of the batches. */
function consumerOf(
  { clock, dataPlane, topicId }: CompactedCluster,
  maxBytes = 256 * KIB,
): (offset: number) => Promise<number[]> {
  const view = { topic: (name: string) => ({ name, topicId }) };
  const handler = new FetchHandler({ routing: { clock, dataPlane, view } } as unknown as KafkaEdge);
  const { signal } = new AbortController();
  const call = {
    version: 12,
    connection: {},
    signal,
    perSecond: () => Number.POSITIVE_INFINITY,
    charge: () => {},
  } as unknown as KafkaCall;
  return async (offset) => {
    const topics = [{ topic: AT.topic, partitions: [{ index: 0, offset, maxBytes: 8 * MIB }] }];
    const request: FetchRequest = { sessionId: 0, maxBytes, minBytes: 1, maxWaitMs: 0, isolationLevel: 0, topics };
    const batches = (await handler.fetch(request, call)).topics[0]?.partitions[0]?.batches ?? [];
    assert.ok(batches.length > 0);
    return batches.map(({ baseOffset }) => baseOffset);
  };
}

test("batches that grow in their conversion are read about once, and responses are full again after them", async (context) => {
  const cluster = await CompactedCluster.start();
  const count = 400;
  const value = randomBytes(2 * KIB)
    .toString("hex")
    .repeat(6);
  for (let at = 0; at < count + 40; at++)
    await cluster.propose(keyedBatch([`a=${value}`], { isCompressed: at < count }));
  const reads = countDiskReads(context, cluster.leader.log);
  const fetch = consumerOf(cluster);
  let next = 0;
  while (next < count) for (const offset of await fetch(next)) assert.equal(offset, next++);
  assert.ok(reads.entries < 1.5 * count, `${reads.entries} entries were read`);
  next += (await fetch(next)).length;
  assert.equal((await fetch(next)).length, 10);
});

test("a response exceeds the client's limit only with its first batch, also if batches grow in their conversion", async () => {
  const cluster = await CompactedCluster.start();
  for (const kib of [300, 100, 100, 100])
    await cluster.propose(keyedBatch([`a=${"x".repeat(kib * KIB)}`], { isCompressed: true }));
  assert.deepEqual([await consumerOf(cluster)(0), await consumerOf(cluster)(1)], [[0], [1, 2]]);
});

test("other work runs while a fetch converts many small batches", async (context) => {
  const cluster = await CompactedCluster.start();
  const count = 40;
  for (let at = 0; at < count; at++) await cluster.propose(keyedBatch([`a=${"x".repeat(50 * KIB)}`]));
  const conversions = context.mock.method(KafkaBatches.prototype, "toKafkaBatch");
  const fetched = consumerOf(cluster, 8 * MIB)(0);
  while (conversions.mock.callCount() === 0) await setImmediate();
  assert.ok(
    conversions.mock.callCount() < count / 2,
    `${conversions.mock.callCount()} batches were converted in one turn`,
  );
  assert.equal((await fetched).length, count);
});

test("a response that ends before a compacted record has only batches that were written", async () => {
  const cluster = await CompactedCluster.start();
  for (const key of ["a", "busy", "b", "busy"]) await cluster.write(`${key}=${"v".repeat(10 * KIB)}`);
  await cluster.compact();
  const fetch = consumerOf(cluster, 15 * KIB);
  assert.deepEqual([await fetch(0), await fetch(1), await fetch(3)], [[0], [2], [3]]);
});
