import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../../../src/base/limits.ts";
import { kafkaSource } from "../../../../src/protocols/kafka/tools/mirror/kafka-source.ts";
import type { FetchRequest } from "../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import type { KafkaCluster } from "../../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { kafkaBatch, kafkaRecord } from "../../../support/kafka-records.ts";

/** Like Kafka, it cuts its answer off at the requested size, but not within the first batch. */
function kafkaWith(count: number): KafkaCluster {
  const batch = kafkaBatch([kafkaRecord(null, "x".repeat(16 * KIB))]);
  const log = Buffer.alloc(count * batch.length, batch);
  for (let at = 0; at < count; at++) log.writeBigInt64BE(BigInt(at), at * batch.length);
  const send = async (_broker: unknown, _api: unknown, { maxBytes }: { maxBytes: number }) => {
    const records = log.subarray(0, Math.max(batch.length, maxBytes));
    return {
      errorCode: 0,
      responses: [{ partitions: [{ errorCode: 0, logStartOffset: 0, lastStableOffset: count, records }] }],
    };
  };
  return { brokers: { send }, leaderOf: () => 1, retrying: (run: () => unknown) => run() } as unknown as KafkaCluster;
}

test("a read from Kafka fetches the requested size, at least one batch, and 1 MiB by default", async () => {
  const source = kafkaSource({ source: kafkaWith(100), target: undefined });
  const at = { topic: "orders", partition: 0 };
  assert.equal((await source.read(at, 0, { bytesMax: 1 })).batches.length, 1);
  assert.equal((await source.read(at, 0, {})).batches.length, 63);
});

/**
 * Reads offset 0 of a partition that ends at 5. `answer` returns the fields of each Fetch response, and may let time
 * pass.
 */
async function readFirst(policy: string, answer: (request: FetchRequest, clock: FakeClock) => object): Promise<number> {
  const clock = new FakeClock();
  const partition = {
    errorCode: 0,
    logStartOffset: 0,
    lastStableOffset: 5,
    preferredReadReplica: -1,
    records: Buffer.alloc(0),
  };
  const send = async (_broker: unknown, _api: unknown, request: FetchRequest) => ({
    errorCode: 0,
    responses: [{ partitions: [{ ...partition, ...answer(request, clock) }] }],
  });
  const cluster = {
    clock,
    brokers: { send },
    topics: new Map([["orders", { topicId: "id", partitions: [{ replicaNodes: [1] }] }]]),
    refresh: async () => {},
    askAny: async () => ({
      finalizedFeatures: [],
      results: [{ errorCode: 0, resourceName: "orders", configs: [{ name: "cleanup.policy", value: policy }] }],
    }),
    leaderOf: () => 1,
    retrying: (run: () => unknown) => run(),
    pause: async (delayMs: number) => clock.advance(delayMs),
  };
  const source = kafkaSource({ source: cluster as unknown as KafkaCluster, target: undefined });
  await source.topics(() => true);
  return (await source.read({ topic: "orders", topicId: "id", partition: 0 }, 0, {})).nextOffset;
}

const ONE_RECORD = { records: kafkaBatch([kafkaRecord("k", "v")]) };

test("a read from Kafka leaves time for tiered storage, and does not wait for new records", async () => {
  assert.equal(
    await readFirst("delete", ({ maxWaitMs = 0, minBytes }) =>
      maxWaitMs >= 2_000 && minBytes === 0 ? ONE_RECORD : {},
    ),
    1,
  );
});

test("a read from Kafka passes the last offsets of a partition if compaction has removed their batches", async () => {
  for (const policy of ["compact", "compact,delete"]) assert.equal(await readFirst(policy, () => ({})), 5);
});

test("a read from Kafka passes no offsets after an empty response that may have another cause", async () => {
  assert.equal(await readFirst("delete", () => ({})), 0);
  assert.equal(await readFirst("compact", () => ({ preferredReadReplica: 2 })), 0);
  assert.equal(await readFirst("compact", () => ({ records: ONE_RECORD.records.subarray(0, 20) })), 0);
  const timeOut = ({ maxWaitMs = 0 }: FetchRequest, clock: FakeClock): object => {
    clock.advance(maxWaitMs);
    return {};
  };
  assert.equal(await readFirst("compact", timeOut), 0);
  let fetches = 0;
  assert.notEqual(await readFirst("compact", () => (fetches++ === 0 ? {} : ONE_RECORD)), 5);
});
