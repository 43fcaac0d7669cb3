import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import kafkajs from "kafkajs";
import { KafkaBatchAt as At, KafkaAttribute, readInt64BE } from "../../../../../src/base/records/kafka-batch.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { DescribeClientQuotasClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/describe-client-quotas.ts";
import { FetchClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { ListOffsetsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/list-offsets.ts";
import { MetadataClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/metadata.ts";
import { OffsetForLeaderEpochClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/offset-for-leader-epoch.ts";
import { ProduceClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import type { KafkaConnection } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { writeBatchHeader } from "../../../../../src/wire/kafka-batches/batch-header.ts";
import { KafkaCluster } from "../../../../support/kafka-cluster.ts";
import { kafkaBatch, kafkaRecord, recordsOfKafkaBatch, resealed } from "../../../../support/kafka-records.ts";
import { until, WAIT_MS_MAX } from "../../../../support/until.ts";

const { Kafka, logLevel } = kafkajs;

let cluster: KafkaCluster;
before(async () => {
  // Little memory for batches, so that some requests wait for it.
  cluster = await KafkaCluster.start({ brokers: 1, flags: ["--produce-inflight-bytes-max=4MiB"] });
});
after(() => cluster[Symbol.asyncDispose]());

/** By default, KafkaJS gives up a connection after a second. */
const kafka = () =>
  new Kafka({ brokers: cluster.addresses, logLevel: logLevel.NOTHING, connectionTimeout: WAIT_MS_MAX });

/** A batch with one record for each timestamp. The timestamps differ by less than 64. */
function batchAt(...timestamps: number[]): Buffer {
  const [baseTimestampMs = 0] = timestamps;
  const zigzag = (value: number) => (value << 1) ^ (value >> 31);
  const records = timestamps.flatMap((timestamp, at) => [
    14,
    0,
    zigzag(timestamp - baseTimestampMs),
    zigzag(at),
    1,
    2,
    120,
    0,
  ]);
  const recordCount = timestamps.length;
  const header = {
    baseOffset: 0,
    offsetSpan: recordCount,
    recordCount,
    leaderEpoch: -1,
    attributes: 0,
    baseTimestampMs,
  };
  return writeBatchHeader(Buffer.concat([Buffer.alloc(At.records), Buffer.from(records)]), {
    ...header,
    maxTimestampMs: Math.max(...timestamps),
  });
}

async function newTopic(name: string) {
  await cluster.quire.topic(name).create({ partitions: 1 });
  const connection = await cluster.connect();
  await until(async () => (await offsetAt(connection, name, -1)).errorCode === 0, "the partition is served");
  return connection;
}

async function produce(
  connection: KafkaConnection,
  name: string,
  records: Buffer | null,
  { version = 11, acks = -1 } = {},
) {
  const { responses } = await connection.send(ProduceClient, version, {
    acks,
    timeoutMs: 60_000,
    topicData: [{ name, partitionData: [{ index: 0, records }] }],
  });
  return responses[0]?.partitionResponses[0] ?? assert.fail("no result");
}

async function fetch(
  connection: KafkaConnection,
  topic: string,
  fetchOffset: number,
  { version = 12, isolationLevel = 0, maxWaitMs = 0 } = {},
) {
  const topics = [
    {
      ...(version < 13 ? { topic } : { topicId: topic }),
      partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000_000 }],
    },
  ];
  const { responses } = await connection.send(FetchClient, version, { maxWaitMs, minBytes: 1, isolationLevel, topics });
  return responses[0]?.partitions[0] ?? assert.fail("no result");
}

async function offsetAt(connection: KafkaConnection, name: string, timestamp: number, isolationLevel = 0) {
  const { topics } = await connection.send(ListOffsetsClient, 7, {
    isolationLevel,
    topics: [{ name, partitions: [{ partitionIndex: 0, timestamp }] }],
  });
  return topics[0]?.partitions[0] ?? assert.fail("no result");
}

test("every version of Fetch returns the bytes that every version of Produce has written, with their offset", async () => {
  const connection = await newTopic("versions");
  const topicId =
    (await connection.send(MetadataClient, 12, { topics: [{ name: "versions" }] })).topics[0]?.topicId ?? "";
  for (let version = 4; version <= 13; version++) {
    const batch = batchAt(version, version);
    const { baseOffset, errorCode } = await produce(connection, "versions", batch, {
      version: Math.min(version - 1, 11),
    });
    assert.deepEqual([baseOffset, errorCode], [2 * (version - 4), 0]);
    const { records, highWatermark, lastStableOffset } = await fetch(
      connection,
      version < 13 ? "versions" : topicId,
      baseOffset + 1,
      { version },
    );
    assert.ok(records);
    assert.deepEqual(
      [readInt64BE(records, At.baseOffset), highWatermark, lastStableOffset],
      [baseOffset, baseOffset + 2, baseOffset + 2],
    );
    assert.deepEqual(records.subarray(At.magic), batch.subarray(At.magic));
  }
});

test("a refused batch gets Kafka's code and a reason, and is not written", async () => {
  const connection = await newTopic("refusals");
  const damaged = batchAt(1);
  damaged[damaged.length - 2] = 0;
  const refused = await produce(connection, "refusals", damaged);
  assert.equal(refused.errorCode, ErrorCode.CORRUPT_MESSAGE);
  assert.match(refused.errorMessage ?? "", /CRC-32C/);
  assert.equal((await produce(connection, "refusals", null)).errorCode, ErrorCode.INVALID_RECORD);
  assert.equal(
    (await produce(connection, "refusals", Buffer.concat([batchAt(1), batchAt(2)]))).errorCode,
    ErrorCode.INVALID_RECORD,
  );
  await until(
    () => cluster.brokers.logOf(1).some(({ why }) => /^topic refusals: .*exactly one batch/.test(String(why))),
    "the reason is logged",
  );
  assert.equal(
    (await produce(connection, "refusals", batchAt(1), { acks: 2 })).errorCode,
    ErrorCode.INVALID_REQUIRED_ACKS,
  );
  assert.equal((await produce(connection, "missing", batchAt(1))).errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal((await produce(connection, "$transactions", batchAt(1))).errorCode, ErrorCode.INVALID_TOPIC_EXCEPTION);
  assert.equal((await offsetAt(connection, "refusals", -1)).offset, 0);
  assert.equal((await fetch(connection, "refusals", 1)).errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
  assert.equal(
    (await fetch(connection, "missing", 0, { maxWaitMs: 600_000 })).errorCode,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  );
  assert.equal(
    (await fetch(connection, "11111111-1111-1111-1111-111111111111", 0, { version: 13 })).errorCode,
    ErrorCode.UNKNOWN_TOPIC_ID,
  );
});

test("the log names the limit that a record with acks=0 exceeds", async (context) => {
  await newTopic("unanswered");
  const producer = kafka().producer();
  context.after(() => producer.disconnect());
  await producer.connect();
  await producer.send({ topic: "unanswered", acks: 0, messages: [{ value: Buffer.alloc(1_500_000) }] });
  await until(
    () => cluster.brokers.logOf(1).some(({ why }) => String(why).includes("produce.recordBytesMax")),
    "the refusal is logged",
  );
});

test("a batch with acks=0 for a missing partition or topic closes its connection, so that the producer refreshes its metadata", async () => {
  await newTopic("shrunk");
  for (const name of ["shrunk", "deleted"]) {
    const connection = await cluster.connect();
    const topicData = [{ name, partitionData: [{ index: 1, records: batchAt(1) }] }];
    await assert.rejects(connection.send(ProduceClient, 11, { acks: 0, timeoutMs: 60_000, topicData }), /closed/);
  }
});

test("the errors of a request do not repeat its long names", async () => {
  const connection = await newTopic("names");
  const long = "x".repeat(0x7fff);
  assert.equal((await produce(connection, long, batchAt(1))).errorCode, ErrorCode.INVALID_TOPIC_EXCEPTION);
  const records = batchAt(1);
  records.writeInt16BE(KafkaAttribute.transactional, At.attributes);
  records.fill(0, At.producerId, At.recordCount).writeUInt8(1, At.producerEpoch - 1);
  const topicData = [{ name: "names", partitionData: [{ index: 0, records: resealed(records) }] }];
  const { responses } = await connection.send(ProduceClient, 11, {
    transactionalId: long,
    acks: -1,
    timeoutMs: 60_000,
    topicData,
  });
  assert.match(responses[0]?.partitionResponses[0]?.errorMessage ?? "", /^transactional id "x{100}"\.\.\. has expired/);
});

test("the empty Fetch of a consumer that closes ends the wait before it, and does not wait itself", async () => {
  const [connection, other] = [await newTopic("closing"), await cluster.connect()];
  // This wait would end before either of the others.
  const witness = fetch(other, "closing", 0, { maxWaitMs: 20_000 });
  const waiting = fetch(connection, "closing", 0, { maxWaitMs: 30_000 });
  await connection.send(FetchClient, 12, { maxWaitMs: 30_000, minBytes: 1, topics: [] });
  assert.deepEqual([(await waiting).errorCode, (await waiting).highWatermark], [0, 0]);
  await produce(connection, "closing", batchAt(1));
  assert.equal((await witness).highWatermark, 1);
});

test("fetches that share a connection do not interrupt each other, and an interrupted one still returns the readable records", async () => {
  const connection = await newTopic("shared");
  const fetches = [1, 2].map(() => fetch(connection, "shared", 0, { maxWaitMs: 30_000 }));
  const behind = offsetAt(connection, "shared", -1);
  await produce(await cluster.connect(), "shared", batchAt(1));
  for (const { records } of await Promise.all(fetches)) assert.equal(records?.length, batchAt(1).length);
  assert.equal((await behind).offset, 1);
});

test("batches keep their order while they wait for memory", async () => {
  const connection = await newTopic("order");
  const large = Buffer.concat([batchAt(1).subarray(0, At.records), Buffer.alloc(900_000)]);
  // The broker does not unpack a compressed batch.
  writeBatchHeader(large, {
    baseOffset: 0,
    offsetSpan: 1,
    recordCount: 1,
    leaderEpoch: -1,
    attributes: 1,
    baseTimestampMs: 1,
    maxTimestampMs: 1,
  });
  const results = await Promise.all(
    Array.from({ length: 40 }, (_, at) => produce(connection, "order", at % 2 === 0 ? large : batchAt(1))),
  );
  assert.deepEqual(
    results.map(({ baseOffset }) => baseOffset),
    [...results.keys()],
  );
});

test("a response has at most one second of a quota of records, also when the records become smaller", async () => {
  const connection = await newTopic("quota");
  const [large, small] = [kafkaBatch([kafkaRecord(null, "x".repeat(1_000))]), batchAt(1, 2, 3, 4, 5)];
  for (const batch of [large, small, small, small, small]) await produce(connection, "quota", batch);
  await cluster.quire.security.setQuota({ clientId: "limited", recordsOutPerSecond: 10 });
  const limited = await cluster.connect(1, { clientId: "limited" });
  assert.equal((await fetch(limited, "quota", 0)).records?.length, large.length);
  assert.equal((await fetch(limited, "quota", 1)).records?.length, 2 * small.length);
});

test("an offset by time names the exact record, also after a trim within its batch", async () => {
  const connection = await newTopic("times");
  const at = async (timestamp: number) => {
    const found = await offsetAt(connection, "times", timestamp);
    return [found.offset, found.timestamp];
  };
  assert.deepEqual(await at(-3), [-1, -1]);
  for (const batch of [batchAt(100, 160, 110), batchAt(120, 150, 150), batchAt(130)])
    await produce(connection, "times", batch);
  assert.deepEqual(await at(105), [1, 160]);
  assert.deepEqual(await at(-3), [1, 160]);
  assert.deepEqual(await at(161), [-1, -1]);
  await cluster.quire.topic("times").trim(0, 2);
  assert.deepEqual(await at(125), [4, 150]);
  assert.deepEqual(await at(-3), [4, 150]);
  assert.deepEqual([await at(-2), await at(-1)].flat(), [2, -1, 7, -1]);
  const { topics } = await connection.send(OffsetForLeaderEpochClient, 4, {
    topics: [{ topic: "times", partitions: [{ partition: 0, leaderEpoch: 0 }] }],
  });
  assert.deepEqual(topics[0]?.partitions, [{ errorCode: 0, partition: 0, leaderEpoch: 0, endOffset: 7 }]);
});

test("ListOffsets knows the special timestamps of tiers, and takes no later one for a time", async () => {
  const connection = await newTopic("special");
  await produce(connection, "special", batchAt(100));
  assert.deepEqual(
    [(await offsetAt(connection, "special", -4)).offset, (await offsetAt(connection, "special", -5)).offset],
    [0, -1],
  );
  for (const timestamp of [-6, -7]) {
    const { errorCode, offset } = await offsetAt(connection, "special", timestamp);
    assert.deepEqual([errorCode, offset], [ErrorCode.UNSUPPORTED_VERSION, -1]);
  }
});

test("a consumer of committed records waits for an open transaction, and a marker takes it over the aborted records", async (context) => {
  const connection = await newTopic("aborted");
  const producer = kafka().producer({ transactionalId: "aborter" });
  context.after(() => producer.disconnect());
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: "aborted", messages: [{ value: "a" }, { value: "b" }] });
  assert.deepEqual(
    [(await offsetAt(connection, "aborted", -1)).offset, (await offsetAt(connection, "aborted", -1, 1)).offset],
    [2, 0],
  );
  assert.ok((await fetch(connection, "aborted", 0)).records?.length);
  const waiting = fetch(connection, "aborted", 0, { isolationLevel: 1, maxWaitMs: 30_000 });
  await transaction.abort();
  const { records } = await waiting;
  assert.ok(records);
  assert.deepEqual(
    [readInt64BE(records, At.baseOffset), records.readInt16BE(At.attributes) & KafkaAttribute.control],
    [1, KafkaAttribute.control],
  );
  // kafka-go would deliver a control record at or after its position.
  const older =
    (await fetch(connection, "aborted", 1, { version: 10, isolationLevel: 1 })).records ?? assert.fail("no marker");
  assert.deepEqual(
    [readInt64BE(older, At.baseOffset), older.readInt32BE(At.lastOffsetDelta), recordsOfKafkaBatch(older).length],
    [0, 1, 1],
  );
});

test("a full fetch may name any session, and an incremental one is refused", async () => {
  const connection = await newTopic("sessions");
  const topics = [{ topic: "sessions", partitions: [{ partition: 0, partitionMaxBytes: 1_000 }] }];
  for (const [sessionId, sessionEpoch, code] of [
    [-1, -1, ErrorCode.NONE],
    [7, 0, ErrorCode.NONE],
    [7, 1, ErrorCode.FETCH_SESSION_ID_NOT_FOUND],
  ] as const) {
    const { errorCode, responses } = await connection.send(FetchClient, 11, { sessionId, sessionEpoch, topics });
    assert.deepEqual([errorCode, responses.length], [code, code === ErrorCode.NONE ? 1 : 0]);
  }
});

test("a search by time looks beyond an open transaction only for a consumer of uncommitted records", async (context) => {
  const connection = await newTopic("open");
  const producer = kafka().producer({ transactionalId: "opener" });
  context.after(() => producer.disconnect());
  await producer.connect();
  await (await producer.transaction()).send({ topic: "open", messages: [{ value: "a", timestamp: "100" }] });
  await produce(connection, "open", batchAt(200));
  const at = async (timestamp: number, isolationLevel: number) =>
    (await offsetAt(connection, "open", timestamp, isolationLevel)).offset;
  assert.deepEqual([await at(50, 0), await at(150, 0), await at(-3, 0), await at(150, 1)], [0, 1, 1, -1]);
});

/** 200 records of about 10 bytes, which use a rate of 1 per second for minutes. */
const QUOTA_BATCH = kafkaBatch(Array.from({ length: 200 }, () => kafkaRecord(null, "1")));

test("a response names a pause only if its request has exceeded the quota of bytes or records in its own direction", async () => {
  await newTopic("metered");
  const topicData = [{ name: "metered", partitionData: [{ index: 0, records: QUOTA_BATCH }] }];
  const topics = [{ topic: "metered", partitions: [{ partition: 0, partitionMaxBytes: 1_000_000 }] }];
  const cases = [
    ["bytesInPerSecond", QUOTA_BATCH.length, 0],
    ["recordsInPerSecond", 200, 0],
    ["bytesOutPerSecond", 0, QUOTA_BATCH.length],
    ["recordsOutPerSecond", 0, 200],
  ] as const;
  for (const [rate, ...expectedSeconds] of cases) {
    await cluster.quire.security.setQuota({ clientId: rate, [rate]: 1 });
    using connection = await cluster.connect(1, { clientId: rate });
    const produced = await connection.send(ProduceClient, 11, { acks: -1, topicData });
    const fetched = await connection.send(FetchClient, 12, { topics });
    for (const [at, { throttleTimeMs }] of [produced, fetched].entries()) {
      const expectedMs = 1_000 * (expectedSeconds[at] ?? 0);
      assert.ok(
        throttleTimeMs >= expectedMs / 2 && throttleTimeMs <= expectedMs,
        `${rate}: ${throttleTimeMs} ms instead of ${expectedMs} ms`,
      );
    }
  }
});

test("a Kafka client sees its quota, and uses it up for Quire's client too", async () => {
  const clientId = "both";
  await newTopic("both");
  await cluster.quire.security.setQuota({ clientId, bytesInPerSecond: 1, bytesOutPerSecond: 500 });
  const connection = await cluster.connect(1, { clientId });
  const { entries } = await connection.send(DescribeClientQuotasClient, 1, {
    components: [{ entityType: "client-id", match: clientId }],
  });
  const values = [
    { key: "producer_byte_rate", value: 1 },
    { key: "consumer_byte_rate", value: 500 },
  ];
  assert.deepEqual(entries, [{ entity: [{ entityType: "client-id", entityName: clientId }], values }]);

  await produce(connection, "both", QUOTA_BATCH);
  let [delayMs, isSent] = [0, false];
  await using quire = await cluster.brokers.connect({
    clientId,
    onThrottle: (event) => {
      delayMs = event.delayMs;
    },
  });
  const sent = quire
    .topic("both")
    .send(1)
    .finally(() => {
      isSent = true;
    });
  await until(() => delayMs > 0 || isSent);
  await cluster.quire.security.deleteQuota({ clientId });
  assert.equal((await sent).offset, 200);
  assert.ok(delayMs > 500 * QUOTA_BATCH.length, `the delay is ${delayMs} ms`);
});
