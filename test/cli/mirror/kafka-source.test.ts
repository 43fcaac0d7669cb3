import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../../src/base/limits.js";
import { kafkaSource } from "../../../src/cli/mirror/kafka-source.js";
import type { KafkaCluster } from "../../../src/kafka/client/kafka-cluster.js";
import { kafkaBatch, kafkaRecord } from "../../support/kafka-records.js";

/** Like Kafka, it cuts its answer off at the requested size, but not within the first batch. */
function kafkaWith(count: number): KafkaCluster {
  const batch = kafkaBatch([kafkaRecord(null, "x".repeat(16 * KIB))]);
  const log = Buffer.alloc(count * batch.length, batch);
  for (let at = 0; at < count; at++) log.writeBigInt64BE(BigInt(at), at * batch.length);
  const send = async (_broker: unknown, _api: unknown, { maxBytes }: { maxBytes: number }) => {
    const records = log.subarray(0, Math.max(batch.length, maxBytes));
    return { errorCode: 0, responses: [{ partitions: [{ errorCode: 0, logStartOffset: 0, lastStableOffset: count, records }] }] };
  };
  return { brokers: { send }, leaderOf: () => 1, retrying: (run: () => unknown) => run() } as unknown as KafkaCluster;
}

test("a read from Kafka fetches the requested size, at least one batch, and 1 MiB by default", async () => {
  const source = kafkaSource({ source: kafkaWith(100), target: undefined });
  const at = { topic: "orders", partition: 0 };
  assert.equal((await source.read(at, 0, { bytesMax: 1 })).batches.length, 1);
  assert.equal((await source.read(at, 0, {})).batches.length, 63);
});
