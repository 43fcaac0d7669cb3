import assert from "node:assert/strict";
import { test } from "node:test";
import { ChunkDirectory } from "../../../../src/core/broker/compaction/chunk-directory.ts";
import { findState } from "../../../../src/core/broker/partition/partition-state.ts";
import { CompactedCluster } from "./compacted-cluster.ts";

const HOUR_MS = 3_600_000;

for (const origin of ["the first release", "a clock that was ahead"]) {
  test(`passes do not renew the age of records from ${origin}`, async () => {
    const cluster = await CompactedCluster.start({ cleanup: "compact-delete", retentionMs: 16 * HOUR_MS });
    const aheadMs = origin === "the first release" ? 0 : 1_000 * HOUR_MS;
    cluster.replicas.datesEntries = aheadMs > 0;
    await cluster.wait(aheadMs);
    for (const key of ["a", "b", "c"]) await cluster.write(`${key}=old`);
    await cluster.wait(-aheadMs);
    cluster.replicas.datesEntries = true;
    await cluster.compact();
    const chunks = findState(cluster.leader, ChunkDirectory)?.chunks.length;
    for (let hour = 0; hour < 20; hour++) {
      await cluster.write(`${hour}=new`);
      await cluster.compact({ afterMs: HOUR_MS });
      await cluster.expire();
      if (hour === 14) assert.equal(cluster.leader.logStartOffset, 0);
    }
    assert.ok(cluster.leader.logStartOffset >= 3, "the old records have expired");
    assert.equal(chunks, 1);
  });
}
