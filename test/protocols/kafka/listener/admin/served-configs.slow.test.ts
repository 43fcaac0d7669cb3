import assert from "node:assert/strict";
import { test } from "node:test";
import { text } from "quiremq";
import { kafkaCompressionOf } from "../../../../../src/base/records/kafka-batch.ts";
import { ZERO_UUID } from "../../../../../src/protocols/kafka/protocol/empty-values.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { AlterConfigsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/alter-configs.ts";
import { CreateAclsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/create-acls.ts";
import { CreateTopicsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/create-topics.ts";
import { DeleteTopicsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/delete-topics.ts";
import { FetchClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { ProduceClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { KafkaCluster } from "../../../../support/kafka-cluster.ts";
import {
  kafkaBatch,
  kafkaRecord,
  PACKINGS,
  type Packing,
  recordsOfKafkaBatch,
} from "../../../../support/kafka-records.ts";
import { runQuire } from "../../../../support/with-secured-cluster.ts";

const RECORDS = [kafkaRecord("a", "x".repeat(20_000)), kafkaRecord(null, null, 2_000)];

async function start(...flags: string[]) {
  const cluster = await KafkaCluster.start({ brokers: 1, flags });
  const connection = await cluster.connect();
  return {
    cluster,
    connection,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
    async create(name: string, configs: Record<string, string>, replicationFactor = 1) {
      const listed = Object.entries(configs).map(([key, value]) => ({ name: key, value }));
      const topics = [{ name, numPartitions: 1, replicationFactor, configs: listed }];
      return (await connection.send(CreateTopicsClient, 7, { topics })).topics[0] ?? assert.fail();
    },
    async produce(name: string, records: Buffer) {
      const topicData = [{ name, partitionData: [{ index: 0, records }] }];
      const { responses } = await connection.send(ProduceClient, 9, { acks: -1, timeoutMs: 30_000, topicData });
      return responses[0]?.partitionResponses[0] ?? assert.fail();
    },
    async fetch(topic: string, fetchOffset: number) {
      const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }] }];
      const { responses } = await connection.send(FetchClient, 12, { topics });
      return responses[0]?.partitions[0]?.records ?? assert.fail();
    },
    warnings: () => cluster.brokers.broker(1).log.flatMap((line) => (/full effect/.test(line.msg) ? line["why"] : [])),
  };
}

test("a topic stores every batch in its compression.type, and all readers get the same records", async () => {
  await using kafka = await start();
  for (const type of ["uncompressed", "gzip", "snappy", "lz4", "zstd"] as const) {
    await kafka.create(type, { "compression.type": type });
    for (const packing of Object.keys(PACKINGS) as Packing[]) {
      const { baseOffset } = await kafka.produce(type, kafkaBatch(RECORDS, { packing, maxTimestampMs: -1 }));
      const stored = await kafka.fetch(type, baseOffset);
      assert.equal(kafkaCompressionOf(stored), PACKINGS[type === "uncompressed" ? "none" : type][0]);
      assert.deepEqual(recordsOfKafkaBatch(stored), RECORDS);
    }
    const keys = [];
    for await (const { key } of kafka.cluster.quire
      .topic(type, { serializer: text })
      .read({ from: "earliest", to: "latest" }))
      keys.push(key);
    assert.deepEqual(
      keys,
      Object.keys(PACKINGS).flatMap(() => ["a", undefined]),
    );
  }
  assert.deepEqual(kafka.warnings(), []);
});

test("the limit of a batch applies to what the producer has sent, and damaged records are refused", async () => {
  await using kafka = await start();
  await kafka.create("plain", { "compression.type": "uncompressed", "max.message.bytes": "2000" });
  await kafka.produce("plain", kafkaBatch(RECORDS, { packing: "gzip" }));
  assert.equal(kafkaCompressionOf(await kafka.fetch("plain", 0)), PACKINGS.gzip[0]);
  const damaged = kafkaBatch(RECORDS, { packing: "gzip", damage: (bytes) => bytes.subarray(0, -9) });
  assert.equal((await kafka.produce("plain", damaged)).errorCode, ErrorCode.INVALID_RECORD);
  await kafka.create("usual", { "compression.type": "uncompressed" });
  const large = kafkaBatch([kafkaRecord("a", "x".repeat(1_500_000))], { packing: "gzip" });
  assert.equal((await kafka.produce("usual", large)).errorCode, ErrorCode.NONE);
  await kafka.create("packed", { "compression.type": "zstd", "max.message.bytes": "2000" });
  assert.equal((await kafka.produce("packed", kafkaBatch(RECORDS))).errorCode, ErrorCode.MESSAGE_TOO_LARGE);
});

test("a value that is clamped or has no effect is logged, and a default is not", async () => {
  await using kafka = await start();
  const harmless = { "retention.bytes": "-5", "index.interval.bytes": "4096", "retention.ms": "9223372036854775807" };
  await kafka.create("orders", { ...harmless, "compression.type": "gzip", "min.insync.replicas": "2" });
  const configs = Object.entries({ "compression.type": "gzip", preallocate: "true" }).map(([name, value]) => ({
    name,
    value,
  }));
  await kafka.connection.send(AlterConfigsClient, 2, {
    resources: [{ resourceType: 2, resourceName: "orders", configs }],
  });
  assert.deepEqual(kafka.warnings(), [
    'min.insync.replicas is "2", but 1 is in force; set that value, which is the nearest that Quire has',
    'preallocate is "true", but Quire has no such mechanism; leave it out',
  ]);
});

test("creating a topic again reports that it exists, whatever else is wrong with the definition", async () => {
  await using kafka = await start();
  const unclean = { "unclean.leader.election.enable": "true" };
  const codes = async () => [(await kafka.create("t", unclean)).errorCode, (await kafka.create("t", {}, 3)).errorCode];
  assert.deepEqual(await codes(), [ErrorCode.INVALID_CONFIG, ErrorCode.INVALID_REPLICATION_FACTOR]);
  await kafka.create("t", {});
  assert.deepEqual(await codes(), [ErrorCode.TOPIC_ALREADY_EXISTS, ErrorCode.TOPIC_ALREADY_EXISTS]);
});

test("a deletion returns the topic's id, and is refused if it names the topic by both name and id", async () => {
  await using kafka = await start();
  const { topicId } = await kafka.create("t", {});
  const byName = { name: "t", topicId: ZERO_UUID };
  const remove = async (...topics: object[]) =>
    (await kafka.connection.send(DeleteTopicsClient, 6, { topics })).responses;
  assert.deepEqual(
    (await remove(byName, { name: null, topicId })).map(({ errorCode }) => errorCode),
    [ErrorCode.INVALID_REQUEST],
  );
  assert.deepEqual(await remove(byName), [{ name: "t", topicId, errorCode: 0, errorMessage: null }]);
});

test("too many ACLs in one request get an error, not a closed connection", async () => {
  await using kafka = await start();
  const { results } = await kafka.connection.send(CreateAclsClient, 3, { creations: Array(1_001).fill({}) });
  assert.deepEqual([results.length, results[0]?.errorCode], [1_001, ErrorCode.INVALID_REQUEST]);
  assert.match(results[0]?.errorMessage ?? "", /the limit is 1000: split it/);
});

test("quire topic describe shows a topic's compression.type", async () => {
  await using kafka = await start();
  await kafka.create("packed", { "compression.type": "zstd" });
  const output = await runQuire(["topic", "describe", "packed", "--brokers", kafka.cluster.brokers.addresses.join()]);
  assert.match(JSON.stringify(output), /Kafka +compression\.type=zstd/);
});
