/** Records that one kind of client writes and another reads. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import kafkajs, { type KafkaMessage, type Producer } from "kafkajs";
import { bytes, type ReceivedRecord, type Topic, type TopicSettings } from "quiremq";
import { ProduceClient } from "../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { kafkaBatch, kafkaRecord, PACKINGS } from "../support/kafka-records.ts";
import { decode, encode, type Message, PlainClient } from "./plain-client.ts";
import { until } from "./test-cluster.ts";

const { CompressionCodecs, CompressionTypes, Kafka, Partitioners, logLevel } = kafkajs;
for (const [code, pack] of [PACKINGS.xerial, PACKINGS.lz4, PACKINGS.zstd]) {
  CompressionCodecs[code] = () => ({ compress: async ({ buffer }: { buffer: Buffer }) => pack(buffer) });
}

let cluster: KafkaCluster;
let kafka: InstanceType<typeof Kafka>;
let producer: Producer;
before(async () => {
  cluster = await KafkaCluster.start({ brokers: 1, flags: ["--retention-check-ms", "100"] });
  kafka = new Kafka({ brokers: cluster.addresses, logLevel: logLevel.NOTHING });
  producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
});
after(async () => {
  await producer.disconnect();
  await cluster[Symbol.asyncDispose]();
});

async function create(name: string, settings: TopicSettings = {}): Promise<Topic<Uint8Array>> {
  const topic = cluster.quire.topic(name, { serializer: bytes });
  await topic.create({ partitions: 1, settings });
  await cluster.leaderOf(name);
  return topic;
}

/** A record in the terms that all clients share. */
type Plain = readonly [
  offset: number,
  key: string | null,
  value: string | null,
  timestampMs: number,
  headers: readonly (readonly [string, string | null])[],
];
const textOf = (content: Buffer | string | null | undefined): string | null => content?.toString() ?? null;

const ofQuire = ({ offset, keyBytes, valueBytes, timestampMs, headers }: ReceivedRecord<unknown>): Plain => [
  offset,
  textOf(keyBytes),
  textOf(valueBytes),
  timestampMs,
  headers.map(({ key, value, isNull }) => [key, isNull ? null : textOf(value)]),
];

const ofKafka = ({ offset, key, value, timestamp, headers = {} }: KafkaMessage): Plain => [
  Number(offset),
  textOf(key),
  textOf(value),
  Number(timestamp),
  Object.entries(headers).flatMap(([name, values]) => [values].flat().map((each) => [name, textOf(each)] as const)),
];

const ofGrpc = ({ base_offset, base_timestamp_ms, records }: Message): Plain[] =>
  decode("quire.v1.Records", records).records.map(
    ({ key, value, timestamp_delta_ms, headers }: Message, at: number): Plain => [
      base_offset + at,
      textOf(key),
      textOf(value),
      base_timestamp_ms + timestamp_delta_ms,
      headers.map((header: Message) => [header.key, header.is_null ? null : textOf(header.value)]),
    ],
  );

async function read(topic: Topic<Uint8Array>): Promise<Plain[]> {
  const records: Plain[] = [];
  for await (const record of topic.read({ from: "earliest", to: "latest" })) records.push(ofQuire(record));
  return records;
}

async function consumeWithKafka(topic: string, count: number): Promise<Plain[]> {
  const records: Plain[] = [];
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
  try {
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void records.push(ofKafka(message)) });
    await until("the Kafka consumer has all records", () => records.length >= count);
  } finally {
    await consumer.disconnect();
  }
  return records;
}

const MANY_HEADERS = Array.from({ length: 150 }, (_, at) => [`h${at}`, `${at}`] as const);
/** kafkajs cannot write a header whose value is null. */
const samplesFrom = (offset: number): Plain[] => [
  [
    offset,
    "key",
    "value",
    5_000,
    [
      ["twice", "1"],
      ["twice", ""],
      ["größe", "3"],
    ],
  ],
  [offset + 1, null, "", 4_000, []],
  [offset + 2, "", null, -1, MANY_HEADERS],
];

/** Null and empty in each place that can have them. */
const nullsFrom = (offset: number): Plain[] => [
  [
    offset,
    "",
    null,
    9,
    [
      ["null", null],
      ["empty", ""],
    ],
  ],
  [offset + 1, null, "", 9, [["", null]]],
];
const bytesOf = (text: string | null): Buffer | null => (text === null ? null : Buffer.from(text));

/** Sends a batch without kafkajs. */
async function sendNulls(name: string, packing: "none" | "lz4"): Promise<void> {
  const records = nullsFrom(0).map(([, key, value, timestampMs, headers]) => ({
    ...kafkaRecord(key, value, timestampMs),
    headers: headers.map(([header, content]) => ({ key: Buffer.from(header), value: bytesOf(content) })),
  }));
  using connection = await cluster.connect();
  await connection.send(ProduceClient, 11, {
    acks: -1,
    topicData: [{ name, partitionData: [{ index: 0, records: kafkaBatch(records, { packing }) }] }],
  });
}

function sendWithKafka(topic: string, records: readonly Plain[], compression: number): Promise<unknown> {
  const messages = records.map(([, key, value, timestampMs, headers]) => ({
    key,
    value,
    timestamp: `${timestampMs}`,
    headers: Object.fromEntries(
      headers.map(([name]) => [name, headers.filter(([other]) => other === name).map(([, each]) => each ?? "")]),
    ),
  }));
  return producer.send({ topic, messages, compression });
}

test("the TypeScript client, a gRPC client and a queue group read the records of a Kafka client, in every compression", async () => {
  const topic = await create("from-kafka");
  for (let compression = 0; compression < 5; compression++)
    await sendWithKafka(topic.name, samplesFrom(0), compression);
  // The TypeScript client converts the first batch, and the broker the second.
  for (const packing of ["none", "lz4"] as const) await sendNulls(topic.name, packing);
  const expected = [...[0, 3, 6, 9, 12].flatMap(samplesFrom), ...[15, 17].flatMap(nullsFrom)];
  assert.deepEqual(await read(topic), expected);

  const plain = new PlainClient(cluster.brokers.broker(1).address);
  try {
    const fetch = async (more: object): Promise<Message[]> =>
      (await plain.ask("quire.v1.FetchService.Fetch", { topic: topic.name, ...more })).batches;
    assert.deepEqual((await fetch({})).flatMap(ofGrpc), expected);
    const formats = (await fetch({ kafka_compressions: 1 + 8 })).map(({ is_kafka_batch }) => is_kafka_batch);
    assert.deepEqual(formats, [true, false, false, true, false, true, true]);
  } finally {
    plain.close();
  }

  const jobs: Plain[] = [];
  await using _worker = await topic.work("workers", (_, job) => void jobs.push(ofQuire(job)), { from: "earliest" });
  await until("the worker has all jobs", () => jobs.length === expected.length);
  assert.deepEqual(
    jobs.sort(([a], [b]) => a - b),
    expected,
  );
});

test("a Kafka consumer reads the records of both kinds of client, also compressed and compacted ones", async () => {
  const topic = await create("to-kafka", { cleanup: "compact" });
  const replaced: Plain = [0, "own", "replaced", 1, []];
  const [first, , last] = samplesFrom(1) as [Plain, Plain, Plain];
  await sendWithKafka(topic.name, [replaced, first, replaced, last], CompressionTypes.LZ4);
  await using compressing = await cluster.brokers.connect({ compression: "lz4" });
  const headers = [{ key: "none", value: "", isNull: true }];
  const value = "x".repeat(2_000);
  await compressing
    .topic(topic.name, { serializer: bytes })
    .send(Buffer.from(value), { key: "own", timestampMs: 7, headers });
  await until("the topic is compacted", async () => (await read(topic)).length === 3);
  const expected: Plain[] = [first, last, [4, "own", value, 7, [["none", null]]]];
  assert.deepEqual(await read(topic), expected);
  await topic.update({ settings: { cleanup: "delete" } });
  await compressing.topic(topic.name, { serializer: bytes }).send(Buffer.from(value), { timestampMs: 8 });
  assert.deepEqual(await consumeWithKafka(topic.name, 4), [...expected, [5, null, value, 8, []]]);
});

test("a Kafka consumer tells null from empty in the records of the TypeScript client, a gRPC client and a Kafka client", async (t) => {
  const topic = await create("nulls");
  for (const [, key, value, timestampMs, headers] of nullsFrom(0)) {
    const list = headers.map(([name, content]) => ({ key: name, value: content ?? "", isNull: content === null }));
    const options = { timestampMs, headers: list };
    await (value === null ? topic.sendTombstone(key ?? "", options) : topic.send(Buffer.from(value), options));
  }

  const plain = new PlainClient(cluster.brokers.broker(1).address);
  t.after(() => plain.close());
  const records = nullsFrom(2).map(([, key, value, , headers]) => ({
    key: bytesOf(key),
    value: bytesOf(value),
    headers: headers.map(([name, content]) => ({ key: name, value: bytesOf(content), is_null: content === null })),
  }));
  const batch = {
    base_timestamp_ms: 9,
    record_count: records.length,
    records: encode("quire.v1.Records", { records }),
  };
  const { results } = await plain.firstAnswer("quire.v1.ProduceService.Produce", {
    batches: [{ topic: topic.name, batch }],
  });
  assert.ifError(results[0].error);

  await sendNulls(topic.name, "none");
  assert.deepEqual(await consumeWithKafka(topic.name, 6), [0, 2, 4].flatMap(nullsFrom));
});
