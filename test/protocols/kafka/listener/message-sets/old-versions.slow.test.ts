import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { offset } from "../../../../../src/base/ids.ts";
import type { Frame } from "../../../../../src/base/records/frame.ts";
import { systemClock } from "../../../../../src/base/system-ports.ts";
import { OldConsumer } from "../../../../../src/protocols/kafka/listener/message-sets/old-consumer.ts";
import { ToMessageSets } from "../../../../../src/protocols/kafka/listener/message-sets/to-message-sets.ts";
import { errorNameOf } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { CreateTopicsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/create-topics.ts";
import { DescribeConfigsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/describe-configs.ts";
import { FetchClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { ListOffsetsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/list-offsets.ts";
import { ProduceClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import type { KafkaConnection } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { KafkaCluster } from "../../../../support/kafka-cluster.ts";
import {
  kafkaBatch,
  kafkaRecord,
  PACKINGS,
  type Packing,
  recordsOfKafkaBatch,
} from "../../../../support/kafka-records.ts";
import { until, WAIT_MS_MAX } from "../../../../support/until.ts";
import { messageSet, resealedMessage } from "./message-set.ts";

const RECORDS = [kafkaRecord("a", "one", 2_000), kafkaRecord(null, "", 1_000), kafkaRecord("", null, 3_000)];

let cluster: KafkaCluster;
let connection: KafkaConnection;
before(async () => {
  cluster = await KafkaCluster.start({ brokers: 1 });
  connection = await cluster.connect();
});
after(() => cluster[Symbol.asyncDispose]());

async function newTopic(name: string) {
  const topics = [
    { name, numPartitions: 1, replicationFactor: 1, configs: [{ name: "segment.ms", value: "7200000" }] },
  ];
  await connection.send(CreateTopicsClient, 0, { topics, timeoutMs: WAIT_MS_MAX });
  const offsetsAt = async (timestamp: number) =>
    (await connection.send(ListOffsetsClient, 0, { topics: [{ name, partitions: [{ timestamp }] }] })).topics[0]
      ?.partitions[0]?.oldStyleOffsets;
  await until(async () => (await offsetsAt(-1))?.length === 1, "the partition is served");
  return {
    offsetsAt,
    async produce(version: number, records: Buffer) {
      const request = { acks: -1, timeoutMs: WAIT_MS_MAX, topicData: [{ name, partitionData: [{ records }] }] };
      return (
        (await connection.send(ProduceClient, version, request)).responses[0]?.partitionResponses[0] ?? assert.fail()
      );
    },
    async fetch(version: number, fetchOffset: number, partitionMaxBytes = 1_000_000) {
      const request = { topics: [{ topic: name, partitions: [{ fetchOffset, partitionMaxBytes }] }] };
      return (
        (await connection.send(FetchClient, version, request)).responses[0]?.partitions[0]?.records ?? assert.fail()
      );
    },
  };
}

function packed(set: Buffer, packing: Packing, magic = 1): Buffer {
  const [attributes, pack] = PACKINGS[packing];
  const value = pack(set);
  // Producers of magic 0 send a wrong checksum of the frame's header.
  if (packing === "lz4" && magic === 0) value[6] = value.readUInt8(6) ^ 1;
  return packing === "none" ? set : messageSet([{ ...kafkaRecord(null, null), value }], { magic, attributes });
}

test("current consumers read the messages of Produce 0 to 2, in every compression", async () => {
  const { produce, fetch } = await newTopic("written");
  for (const [version, magic] of [0, 0, 1].entries()) {
    const expected = RECORDS.map((record) => (magic === 0 ? { ...record, timestampMs: -1 } : record));
    for (const packing of ["none", "gzip", "snappy", "xerial", "lz4"] as const) {
      const set = packed(messageSet(RECORDS, { magic }), packing, magic);
      const { errorCode, baseOffset } = await produce(version, Buffer.concat([set, set]));
      assert.equal(errorCode, 0, packing);
      assert.deepEqual(recordsOfKafkaBatch(await fetch(12, baseOffset)), [...expected, ...expected]);
    }
  }
});

test("a request does not overtake one that is being converted", async () => {
  const { produce } = await newTopic("ordered");
  const set = messageSet(RECORDS);
  const results = await Promise.all(
    [packed(set, "gzip"), set, kafkaBatch(RECORDS)].map((records) => produce(2, records)),
  );
  assert.deepEqual(
    results.map(({ baseOffset }) => baseOffset),
    [0, 3, 6],
  );
});

test("a message set with one bad message is refused as a whole", async () => {
  const { produce, offsetsAt } = await newTopic("refused");
  const set = messageSet(RECORDS);
  const refusals = [
    [Buffer.from(set).fill(9, 30, 31), "CORRUPT_MESSAGE"],
    [resealedMessage(Buffer.from(set).fill(9, 27, 28)), "INVALID_RECORD"],
    [set.subarray(0, -1), "INVALID_RECORD"],
    [packed(Buffer.alloc(0), "gzip"), "INVALID_RECORD"],
    [packed(packed(set, "gzip"), "gzip"), "INVALID_RECORD"],
    [packed(set, "zstd"), "UNSUPPORTED_COMPRESSION_TYPE"],
    [packed(messageSet([kafkaRecord("a", "b", -2)]), "gzip"), "INVALID_TIMESTAMP"],
  ] as const;
  for (const [bad, error] of refusals)
    assert.equal(errorNameOf((await produce(2, Buffer.concat([set, bad]))).errorCode), error);
  assert.equal(errorNameOf((await produce(3, set)).errorCode), "UNSUPPORTED_FOR_MESSAGE_FORMAT");
  assert.deepEqual(await offsetsAt(-1), [0]);
});

test("Fetch 0 to 3 get the messages from their offset up to their limit, and at least one", async () => {
  const { produce, fetch } = await newTopic("read");
  const first = [...RECORDS, kafkaRecord("large", "x".repeat(2_000))];
  await produce(11, kafkaBatch(first, { packing: "zstd" }));
  await produce(11, kafkaBatch(RECORDS));
  for (const [version, magic] of [0, 0, 1, 1].entries()) {
    const range = (from: number, to: number) =>
      messageSet([...first, ...RECORDS].slice(from, to), { magic, offset: from });
    assert.deepEqual(await fetch(version, 1), range(1, 7));
    assert.deepEqual(
      await fetch(version, 0, 1_000),
      range(0, 3),
      "the small messages of the next batch do not overtake the large one",
    );
    assert.deepEqual(await fetch(version, 3, 1_000), range(3, 4));
    assert.deepEqual(await fetch(version, 0, range(0, 4).length + 1), range(0, 4));
  }
});

test("a few messages do not keep the memory of their whole batch", async () => {
  const batch = kafkaBatch([...RECORDS, kafkaRecord("large", "x".repeat(1_000_000))], { packing: "gzip" });
  const wanted = { partition: "id/0", fetchVersion: 3, offset: 0, bytesMax: 1_000 };
  const { bytes } = await new ToMessageSets(systemClock).messagesOf(
    { index: 1, term: 1, baseOffset: 0 } as Frame,
    batch,
    wanted,
  );
  assert.deepEqual(bytes, messageSet(RECORDS));
  // Node 26 adds a few bytes to a pool, to align it.
  assert.ok(bytes.buffer.byteLength <= Buffer.poolSize + 64);
});

test("version 0 of ListOffsets finds the start, a time and the end, and that of DescribeConfigs marks defaults", async () => {
  const { produce, offsetsAt } = await newTopic("described");
  await produce(2, messageSet(RECORDS));
  assert.deepEqual(await Promise.all([-2, 2_500, 9_000, -1].map(offsetsAt)), [[0], [2], [3], [3]]);
  const { results } = await connection.send(DescribeConfigsClient, 0, {
    resources: [{ resourceType: 2, resourceName: "described" }],
  });
  const isDefault = (wanted: string) => results[0]?.configs.find(({ name }) => name === wanted)?.isDefault;
  assert.deepEqual([isDefault("segment.ms"), isDefault("cleanup.policy")], [false, true]);
});

test("an old consumer that repeats its offset continues after the gaps, and its partitions take turns", () => {
  const consumer = new OldConsumer();
  const place = (partition: number, at: number) => ({ topicId: "id", partition, offset: offset(at) });
  consumer.noteGap(place(0, 5), offset(8));
  assert.deepEqual(consumer.arrange([place(0, 5), place(1, 5)]), [place(0, 8), place(1, 5)]);
  consumer.noteGap(place(0, 8), offset(9));
  assert.deepEqual(consumer.arrange([place(0, 5), place(1, 5)]), [place(1, 5), place(0, 9)]);
  assert.deepEqual(consumer.arrange([place(0, 4)]), [place(0, 4)]);
});
