import assert from "node:assert/strict";
import { test } from "node:test";
import { KafkaJobGuard } from "../../../../src/protocols/kafka/tools/mirror/kafka-job-guard.ts";
import type { KafkaCluster } from "../../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import type { PartitionOffsets } from "../../../../src/protocols/kafka/tools/wire-client/partition-offsets.ts";

function guardOf(name: string, maxVersionLevel: number): KafkaJobGuard {
  const cluster = { addresses: ["a:9092"], askAny: async () => ({ finalizedFeatures: [{ name, maxVersionLevel }] }) };
  return new KafkaJobGuard(cluster as unknown as KafkaCluster, {} as PartitionOffsets);
}

test("a mirror refuses the Kafka listener of a Quire cluster below level 11, and no other cluster", async () => {
  await assert.rejects(guardOf("quire.feature.level", 10).admit([]), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
    message: /^the cluster at a:9092 has feature level 10/,
  });
  const guards = [guardOf("quire.feature.level", 11), guardOf("metadata.version", 7)];
  for (const guard of guards) await guard.admit([]);
  assert.deepEqual(
    guards.map(({ isNeeded }) => isNeeded),
    [true, false],
  );
});
