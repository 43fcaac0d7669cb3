import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { type TestContext, test } from "node:test";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { ChunkCache } from "../../../../../src/core/broker/compaction/chunk-cache.ts";
import { BatchCache } from "../../../../../src/core/broker/queues/leader/batch-cache.ts";
import { JobBatches } from "../../../../../src/core/broker/queues/leader/job-batches.ts";
import type { QueueServices } from "../../../../../src/core/broker/queues/queue-services.ts";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.ts";
import { compactedOffset } from "../../../../../src/core/broker/readable-range.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";
import { countDiskReads } from "../../../../support/count-disk-reads.ts";
import { CompactedCluster, keyedBatch } from "../../compaction/compacted-cluster.ts";

const BATCHES = 200;

/** Compressed batches of 2 KiB on disk. Each has one record, whose key is its offset. */
async function backlog(context: TestContext, cacheBytes: number) {
  const cluster = await CompactedCluster.start();
  for (let at = 0; at < BATCHES; at++)
    await cluster.propose(keyedBatch([`${at}=${randomBytes(1_600).toString("hex")}`], { isCompressed: true }));
  return readerOf(context, cluster, cacheBytes);
}

function readerOf(context: TestContext, cluster: CompactedCluster, cacheBytes: number) {
  const cache = new BatchCache(cacheBytes);
  const services = {
    cache,
    chunks: new ChunkCache(recordCodec),
    records: recordCodec,
    clock: cluster.clock,
    view: { ready: false },
  } as unknown as QueueServices;
  const batches = new JobBatches(cluster.leader, new QueueState(), services, {
    write: () => assert.fail("no step is expected"),
  });
  const assertLoads = async (offset: number): Promise<void> => {
    const batch = (await batches.load(offset)) ?? assert.fail("no batch");
    assert.equal(`${recordCodec.decode(batch.slice(0, 0)).key}`, `${offset}`);
  };
  return { batches, cache, assertLoads, reads: countDiskReads(context, cluster.leader.log) };
}

test("a backlog of small compressed batches is read once", async (context) => {
  const { assertLoads, reads } = await backlog(context, MIB);
  for (let at = 0; at < BATCHES; at++) await assertLoads(at);
  assert.equal(reads.entries, BATCHES);
});

test("a read uncompresses only the wanted batch, and leaves the later ones ready that were ready before", async (context) => {
  const { batches, assertLoads } = await backlog(context, MIB);
  const uncompress = context.mock.method(recordCodec, "uncompress");
  await assertLoads(5);
  await assertLoads(0);
  assert.deepEqual([uncompress.mock.callCount(), batches.find(5)?.from, batches.find(6)], [2, 5, undefined]);
});

test("compressed batches stay within the limit of the cache, and are dropped with their partition", async (context) => {
  const { batches, cache, assertLoads } = await backlog(context, 32 * KIB);
  for (let at = 0; at < BATCHES / 2; at++) {
    await assertLoads(at);
    assert.ok(cache.bytes <= 32 * KIB);
  }
  batches.close();
  assert.equal(cache.bytes, 0);
});

for (const isCompressed of [false, true]) {
  test(`a chunk of many ${isCompressed ? "compressed" : "plain"} batches is read once`, async (context) => {
    const cluster = await CompactedCluster.start();
    const count = 300;
    for (let at = 0; at < count; at++)
      await cluster.propose(keyedBatch([`${at}=value`], { isCompressed, timestampMs: 1_000 + at }));
    await cluster.write("replaced=1", "replaced=2");
    await cluster.compact();
    assert.ok(compactedOffset(cluster.leader) >= count);
    const { assertLoads, reads } = readerOf(context, cluster, MIB);
    for (let at = 0; at < count; at++) await assertLoads(at);
    assert.equal(reads.calls, 1);
  });
}

test("with a full cache, jobs out of log order cause short reads", async (context) => {
  const { assertLoads, reads } = await backlog(context, 64 * KIB);
  for (const at of [120, 90, 60, 30, 0]) await assertLoads(at);
  assert.ok(reads.entries < 50, `${reads.entries} entries were read`);
});

test("with a full cache, jobs in log order cause long reads, even if they skip batches", async (context) => {
  const { assertLoads, reads } = await backlog(context, 200 * KIB);
  for (let at = 0; at < BATCHES; at += 10) await assertLoads(at);
  assert.ok(reads.calls <= 4, `${reads.calls} reads`);
});
