import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "../../../../src/base/algorithms/crc32.ts";
import { encodeJobIndex } from "../../../../src/core/broker/formats/job-index.ts";
import { clusterWithTopic } from "../../../testing/support.ts";
import { PLAIN } from "../queues/state/partition.ts";
import { CompactedCluster, keyedBatch } from "./compacted-cluster.ts";

function duplicates(...records: readonly string[]) {
  const bytes = encodeJobIndex({
    occurrence: undefined,
    jobs: records.map((_, position) => ({ ...PLAIN, position, jobId: "id", isDuplicate: true })),
  });
  return { ...keyedBatch(records), recordIndex: { bytes, crc32: crc32(bytes) } };
}

test("a queue group that begins after compaction runs a job that has a duplicate", async (t) => {
  const { cluster, quire } = await clusterWithTopic(t, { brokers: 1 });
  const topic = quire.topic<string>("jobs");
  await topic.create({ partitions: 1, settings: { cleanup: "compact" } });
  await topic.send("replaced", { key: "a" });
  for (const value of ["first", "second"]) await topic.send(value, { key: "a", jobId: "id" });
  await cluster.clock.advance("1 hour");

  const values: string[] = [];
  await topic.work("late", (value) => void values.push(value));
  await cluster.clock.advance("1 second");

  assert.deepEqual(values, ["first"]);
});

for (const compactsBetween of [false, true]) {
  test(`a duplicate replaces only duplicates unless it is a tombstone, in ${compactsBetween ? "several passes" : "one pass"}`, async () => {
    const cluster = await CompactedCluster.start();
    for (const batch of [
      keyedBatch(["a=1", "b=1", "c=1"]),
      duplicates("a=2", "b=2", "c=2"),
      duplicates("a=3", "c"),
      keyedBatch(["b=3"]),
    ]) {
      if (compactsBetween) await cluster.compact();
      await cluster.propose(batch);
    }
    await cluster.compact();
    assert.deepEqual(await cluster.read(), ["0:a=1", "6:a=3", "7:c", "8:b=3"]);
  });
}
