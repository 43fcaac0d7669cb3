import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { type Quire, text } from "quiremq";
import {
  KafkaBatchAt as At,
  KafkaAttribute,
  kafkaAttributesOf,
  readInt64BE,
} from "../../src/base/records/kafka-batch.ts";
import { FetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { ListOffsetsClient } from "../../src/protocols/kafka/tools/wire-client/generated/list-offsets.ts";
import { ProduceClient } from "../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { kafkaBatch, kafkaRecord, resealed } from "../support/kafka-records.ts";
import { runQuire } from "../support/run-quire.ts";
import { until } from "../support/until.ts";

const TOPIC = "clicks";
const folder = mkdtempSync(join(tmpdir(), "quire-append-time-"));
const startedMs = Date.now();
const batch = kafkaBatch([kafkaRecord("a", "1", 5), kafkaRecord("b", "2", 9)], {
  packing: "gzip",
  producer: [77, 0, 0],
});
/** The acknowledged time of each offset. */
const times = new Map<number, number>();
let cluster: KafkaCluster;

async function command({ brokers }: KafkaCluster, ...words: string[]): Promise<void> {
  const { code, stderr } = await runQuire([...words, "--brokers", brokers.addresses.join()]);
  assert.equal(code, 0, stderr);
}

async function produce(): Promise<number> {
  await cluster.quire.topic(TOPIC).offsets("latest");
  const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records: batch }] }];
  const { responses } = await (await cluster.connect()).send(ProduceClient, 9, {
    acks: -1,
    timeoutMs: 60_000,
    topicData,
  });
  return responses[0]?.partitionResponses[0]?.logAppendTimeMs ?? -1;
}

async function timesIn(quire: Quire): Promise<Map<number, number>> {
  const read = new Map<number, number>();
  for await (const record of quire.topic(TOPIC, { serializer: text }).read({ from: "earliest", to: "latest" }))
    read.set(record.offset, record.timestampMs);
  return read;
}

async function assertReadersAgree(on: KafkaCluster): Promise<void> {
  assert.deepEqual(await timesIn(on.quire), times);
  const connection = await on.connect();
  for (const [fetchOffset, timestamp] of times) {
    const { responses } = await connection.send(FetchClient, 12, {
      topics: [{ topic: TOPIC, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }] }],
    });
    const read = responses[0]?.partitions[0]?.records ?? assert.fail("no records");
    assert.deepEqual(
      [kafkaAttributesOf(read) & KafkaAttribute.logAppendTime, readInt64BE(read, At.maxTimestamp)],
      [KafkaAttribute.logAppendTime, timestamp],
    );
    assert.deepEqual(read, resealed(Buffer.from(read)));
    const { topics } = await connection.send(ListOffsetsClient, 7, {
      topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp }] }],
    });
    assert.equal(topics[0]?.partitions[0]?.offset, [...times].find(([, ms]) => ms >= timestamp)?.[0]);
  }
}

before(async () => {
  cluster = await KafkaCluster.start({ brokers: 1, flags: ["--retention-check-ms=1s"] });
  await command(cluster, "topic", "create", TOPIC, "--timestamp-type", "append");
  const kafkaMs = await produce();
  times.set(0, kafkaMs).set(1, kafkaMs);
  const quire = await cluster.brokers.connect({ compression: "gzip" });
  const topic = quire.topic(TOPIC, { serializer: text });
  const sent = await Promise.all(
    ["a", "c", "d"].map((key, timestampMs) => topic.send(key.repeat(5_000), { key, timestampMs })),
  );
  for (const { offset, timestampMs } of sent) times.set(offset, timestampMs);
});

after(async () => {
  await cluster[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

test("producers, readers and searches of both formats agree on the broker's time", async () => {
  assert.ok(Math.min(...times.values()) >= startedMs);
  await assertReadersAgree(cluster);
});

test("a retry after a restart gets the time of its original", async () => {
  await cluster.restart(1);
  assert.equal(await produce(), times.get(0));
});

test("a restored topic has the setting and the original times", async () => {
  await using target = await KafkaCluster.start({ brokers: 1 });
  await command(cluster, "backup", "create", folder);
  await command(target, "restore", folder);
  await assertReadersAgree(target);
});

test("compaction keeps the times", async () => {
  await cluster.quire.topic(TOPIC).update({ settings: { cleanup: "compact", segmentAgeMs: 1_000 } });
  await until(async () => !(await timesIn(cluster.quire)).has(0), "the first record is removed");
  times.delete(0);
  await assertReadersAgree(cluster);
});
