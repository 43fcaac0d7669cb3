import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../../src/base/ids.ts";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { ChunkDirectory } from "../../../../src/core/broker/compaction/chunk-directory.ts";
import { ChunkWriter } from "../../../../src/core/broker/compaction/chunk-writer.ts";
import { findState } from "../../../../src/core/broker/partition/partition-state.ts";
import { AbortedOffsets } from "../../../../src/core/broker/transactions/participant/aborted-offsets.ts";
import { countDiskReads } from "../../../support/count-disk-reads.ts";
import { AT, CompactedCluster, keyedBatch } from "../compaction/compacted-cluster.ts";
import { fixture, AT as ORDERS } from "../fixture.ts";

/** Returns ten records with the timestamps from `timestampMs` on, whose header states the first one as the largest. */
function understated(timestampMs: number, isCompressed = true): ReturnType<typeof keyedBatch> {
  const records = Array.from({ length: 10 }, (_, at) => `${timestampMs + at}=v`);
  const proposal = keyedBatch(records, { timestampMs, isCompressed });
  return { ...proposal, batch: { ...proposal.batch, maxTimestampMs: timestampMs } };
}

const filler = (timestampMs: number, bytes: number) => keyedBatch([`filler=${"v".repeat(bytes)}`], { timestampMs });

async function search({ dataPlane }: CompactedCluster, timestampMs: number): Promise<[number, number | undefined]> {
  const found = await dataPlane.listOffset(AT, { kind: "timestamp", timestampMs });
  return [found.offset, found.timestampMs];
}

test("a search by time finds the first stored batch with a late record, whatever its header states", async () => {
  const cluster = await CompactedCluster.start({ cleanup: "delete" });
  for (const proposal of [
    understated(100),
    understated(200, false),
    understated(50),
    understated(203),
    understated(300),
  ])
    await cluster.propose(proposal);
  const found = await Promise.all([103, 201, 205, 210, 309, 310].map((timestampMs) => search(cluster, timestampMs)));
  assert.deepEqual(found.map(String), ["0,109", "10,209", "10,209", "30,212", "40,309", "50,"]);
  await cluster.dataPlane.trim(AT, offset(20));
  assert.deepEqual(await search(cluster, 205), [30, 212]);
});

test("an understated batch counts for a reader of committed records only if it is not aborted", async () => {
  const { dataPlane, replica } = fixture();
  for (const timestampMs of [100, 101]) replica.propose(understated(timestampMs), () => {});
  replica.commitAll();
  replica.machine.stateOf(AbortedOffsets).offsets.add(0, 10);
  const at = async (uncommitted: boolean) =>
    (await dataPlane.listOffset({ ...ORDERS, uncommitted }, { kind: "timestamp", timestampMs: 105 })).offset;
  assert.deepEqual([await at(false), await at(true)], [10, 0]);
});

test("a search reads far back only after it has met an understated batch", async (context) => {
  const cluster = await CompactedCluster.start({ cleanup: "delete" });
  await cluster.propose(understated(1_000));
  for (let count = 0; count < 12; count++) await cluster.propose(filler(100, 512 * KIB));
  const reads = countDiskReads(context, cluster.leader.log);
  await search(cluster, 2_000);
  assert.ok(reads.entries <= 6, `${reads.entries} entries were read`);
  await cluster.propose(understated(100));
  assert.deepEqual(await search(cluster, 1_005), [0, 1_009]);
});

test("compaction stores the true largest timestamp of an understated batch", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.propose(understated(1_000));
  for (let count = 0; count < 2; count++) await cluster.propose(filler(100, MIB / 8));
  await cluster.compact();
  assert.equal(findState(cluster.leader, ChunkDirectory)?.chunks[0]?.maxTimestampMs, 1_009);
});

test("a search by time finds an understated fragment in a chunk of an earlier release", async (context) => {
  const cluster = await CompactedCluster.start();
  const { add } = ChunkWriter.prototype;
  context.mock.method(
    ChunkWriter.prototype,
    "add",
    function (this: ChunkWriter, ...[fragment, source]: Parameters<typeof add>) {
      add.call(this, { ...fragment, maxTimestampMs: fragment.baseTimestampMs }, source);
    },
  );
  for (const proposal of [filler(1, 1), understated(100), understated(200), filler(1, 1)])
    await cluster.propose(proposal);
  await cluster.compact();
  assert.equal(findState(cluster.leader, ChunkDirectory)?.chunks[0]?.maxTimestampMs, 200);
  await cluster.propose(understated(300));
  assert.deepEqual([await search(cluster, 105), await search(cluster, 205)].map(String), ["1,109", "11,209"]);
});
