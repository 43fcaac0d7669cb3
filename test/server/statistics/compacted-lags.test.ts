import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../src/base/call-context.ts";
import { offset } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { encodeSteps } from "../../../src/core/broker/formats/steps-codec.ts";
import { BatchTimes } from "../../../src/core/broker/group-offsets/batch-times.ts";
import { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import { ask } from "../../../src/protocols/kafka/service/group-requests.ts";
import { GroupLags, type GroupLagsOptions } from "../../../src/server/statistics/group-lags.ts";
import { AT, CompactedCluster, keyedBatch } from "../../core/broker/compaction/compacted-cluster.ts";
import { FakeGroupsView } from "../../support/fake-groups-view.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { withKafkaCalls } from "../../support/with-kafka-calls.ts";

const HOUR_MS = 3_600_000;

/** A compacted partition, and a group of each kind that has committed offset 1. */
async function setUp() {
  const cluster = await CompactedCluster.start({ tombstoneRetentionMs: HOUR_MS });
  const { leader, clock, dataPlane } = cluster;
  assert.ok(leader.machine instanceof PartitionState);
  const groups = new FakeGroupsView();
  groups.own("billing", leader.replicaSetId, "m-1");
  const table = new Map([
    ["billing", { offset: offset(1), generation: groups.newestGeneration, committedMs: clock.wallMs() }],
  ]);
  const writer = { table, times: new BatchTimes(leader.log, leader.machine), rateOf: () => 0 };
  const view = { partitionOf: () => ({ topic: { name: AT.topic }, partition: AT }) };
  const lags = new GroupLags({
    lane: immediateLane,
    replicas: () => [leader],
    view,
    groups,
    leaderships: { ifUsed: () => writer },
    clock,
  } as unknown as GroupLagsOptions);
  const routing = withKafkaCalls({ view, dataPlane });
  const measure = async () => {
    await cluster.wait(60_000);
    const quire = (await lags.measure()).groups[0] ?? assert.fail();
    const kafka = await ask<"lag">(
      routing,
      { ...AT, kind: "lag", group: "billing", offset: 1 },
      ownCall(() => 1_000),
    );
    return { quire, kafka };
  };
  const stalledOffsets = async (): Promise<number[]> => {
    const { quire, kafka } = await measure();
    return [quire.stalledOffset, kafka.nextOffset];
  };
  const writeInTransaction = (record: string): Promise<void> => {
    const proposal = keyedBatch([record]);
    return cluster.propose({ ...proposal, batch: { ...proposal.batch, producerId: 7 }, isTransactional: true });
  };
  return { cluster, measure, stalledOffsets, writeInTransaction };
}

test("a group whose offset lies in a gap of compaction is stalled at the next record, also after a further pass", async () => {
  const { cluster, stalledOffsets } = await setUp();
  await cluster.write("a=1", "b=1", "b=2", "c=stuck", "b=3");
  assert.deepEqual(await stalledOffsets(), [1, 1]);
  await cluster.compact();
  assert.deepEqual(await stalledOffsets(), [3, 3]);
  await cluster.write("c=2", "c=3", "c=4", "c=5");
  await cluster.compact({ afterMs: HOUR_MS });
  assert.deepEqual(await stalledOffsets(), [4, 4]);
});

test("a group that has read the last remaining record has no lag, and does not wait at an open or aborted transaction", async () => {
  const { cluster, measure, stalledOffsets, writeInTransaction } = await setUp();
  await cluster.write("a=1", "b=1", "b");
  for (let pass = 0; pass < 3; pass++) await cluster.compact({ afterMs: HOUR_MS });
  assert.deepEqual(await cluster.read(), ["0:a=1"]);
  await writeInTransaction("c=aborted");
  const { quire, kafka } = await measure();
  assert.deepEqual([quire.lagRecords, quire.lagMs, quire.stalledPartition], [0, 0, undefined]);
  assert.deepEqual([kafka.readableOffset - 1 - kafka.abortedRecords, kafka.lagMs], [0, 0]);
  await cluster.propose({
    kind: EntryKind.transaction,
    body: encodeSteps([JSON.stringify({ kind: "marker", producerId: 7, epoch: 0, commit: false })]),
  });
  assert.equal((await measure()).kafka.lagMs, 0);
  await cluster.write("c=stuck");
  assert.deepEqual(await stalledOffsets(), [4, 4]);
});
