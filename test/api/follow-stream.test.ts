import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { crc32 } from "../../src/base/algorithms/crc32.ts";
import type { QuireError } from "../../src/base/errors.ts";
import { KIB, MIB } from "../../src/base/limits.ts";
import { BodyFormat, type Frame } from "../../src/base/records/frame.ts";
import { Compression } from "../../src/base/records/record-batch.ts";
import { EntryKind } from "../../src/core/replica/replica-ports.ts";
import { offerKafkaBatch } from "../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { RecordsEncoder } from "../../src/wire/codecs/records-codec.ts";
import { fetchService } from "../../src/wire/services.ts";
import { BASE_TIMESTAMP_MS, batchOf, headerOf } from "../support/batches.ts";
import type { FakeReplica } from "../support/fake-replica.ts";
import { kafkaBatch, kafkaRecord } from "../support/kafka-records.ts";
import { listed, type Message, type Stream, stalls, until } from "../support/stubs.ts";
import { grpcFrame, openUnreadStream } from "../support/unread-stream.ts";
import { type EdgeOptions, startEdge } from "./edge-fixture.ts";

const EARLIEST = { named: 1 };

async function started(context: TestContext, partitions = 1, options: EdgeOptions = {}) {
  const edge = await startEdge(context, options);
  edge.view.addTopic("orders", partitions);
  const replicas = Array.from({ length: partitions }, (_, partition) => edge.lead("orders", partition));
  const follow = (request: Message = {}): Stream => {
    const stream = edge.stubs.open("FetchService.Follow", { topic: "orders", ...request });
    context.after(() => stream.call.cancel());
    return stream;
  };
  return { ...edge, replicas, replica: replicas[0] as FakeReplica, follow };
}

function addGzip(replica: FakeReplica, records: Buffer, recordCount: number): void {
  const body = gzipSync(records, { level: 1 });
  const batch = headerOf(
    batchOf(["x"], {
      recordCount,
      compression: Compression.gzip,
      uncompressedBytes: records.length,
      crc32: crc32(body),
    }),
  );
  replica.propose({ kind: EntryKind.records, batch, body }, () => {});
  replica.commitAll();
}

const recordsOf = (stream: Stream): Message[] => stream.received.flatMap(({ records }) => records);
const valuesOf = (stream: Stream): string[] => recordsOf(stream).map(({ value }) => String(value));
const offsetsOf = (stream: Stream): Message => Object.assign({}, ...stream.received.map(({ offsets }) => offsets));
const received = (stream: Stream, records: number): Promise<void> =>
  until(() => recordsOf(stream).length >= records || stream.ended !== undefined);

test("a stream begins at the end, tells all offsets first, and then sends new records with the offset after them", async (context) => {
  const { replicas, follow } = await started(context, 2);
  replicas[1]?.add(["old"]);
  const stream = follow();
  const first = await stream.next();
  assert.deepEqual([first.records, first.offsets, first.topicId], [[], { 0: 0, 1: 1 }, "id-of-orders"]);
  replicas[1]?.add(["a", "b"]);
  await received(stream, 2);
  assert.deepEqual(
    recordsOf(stream).map(({ partition, offset, value }) => `${partition}/${offset} ${value}`),
    ["1/1 a", "1/2 b"],
  );
  assert.deepEqual(offsetsOf(stream), { 0: 0, 1: 3 });
});

test("the records of a compressed batch arrive decoded, and absent fields differ from empty ones", async (context) => {
  const { replica, follow } = await started(context);
  const encoder = new RecordsEncoder();
  const headers = [
    { key: "é", value: "v" },
    { key: "null", value: "", isNull: true },
  ];
  encoder.append("key", undefined, -5, headers);
  encoder.append("", "", 7);
  addGzip(replica, encoder.take(), 2);
  const stream = follow({ start: EARLIEST });
  await received(stream, 2);
  const shown = recordsOf(stream).map(({ key, value, headers: all, timestampMs }) => [
    key?.toString(),
    value?.toString(),
    all.map((header: Message) => `${header.key}=${header.isNull ? null : header.value}`),
    timestampMs - BASE_TIMESTAMP_MS,
  ]);
  assert.deepEqual(shown, [
    ["key", undefined, ["é=v", "null=null"], -5],
    ["", "", [], 7],
  ]);
});

test("the records of a Kafka client arrive decoded", async (context) => {
  const { replica, follow } = await started(context);
  const batch = offerKafkaBatch(
    kafkaBatch([kafkaRecord("k", "a", 1_000), kafkaRecord(null, "b", 900)], { packing: "snappy" }),
  );
  replica.propose({ kind: EntryKind.records, batch: headerOf(batch), body: batch.body }, () => {});
  replica.frames[0] = { ...(replica.frames[0] as Frame), version: 2, bodyFormat: BodyFormat.kafkaBatch };
  const stream = follow({ start: EARLIEST });
  await received(stream, 2);
  assert.deepEqual(
    recordsOf(stream).map(({ key, value, timestampMs }) => `${key} ${value} ${timestampMs}`),
    ["k a 1000", "undefined b 900"],
  );
});

test("a request that resumes begins at its offsets, at its start for -1, and at the beginning of new partitions", async (context) => {
  const { replicas, follow } = await started(context, 3);
  for (const [partition, replica] of replicas.entries()) replica.add([`${partition}a`, `${partition}b`]);
  const resumed = follow({ topicId: "id-of-orders", offsets: { 0: 1, 1: -1 } });
  assert.deepEqual((await resumed.next()).offsets, { 0: 1, 1: 2, 2: 0 });
  await received(resumed, 3);
  assert.deepEqual(valuesOf(resumed).sort(), ["0b", "2a", "2b"]);
  assert.deepEqual((await follow({ offsets: { 0: 1 } }).next()).offsets, { 0: 1, 1: 2, 2: 2 });
  assert.deepEqual((await follow({ partitions: [1], start: { timestampMs: 0 } }).next()).offsets, { 1: 0 });
  await follow({ topicId: "deleted", offsets: { 0: 1 } }).endsWith("TOPIC_NOT_FOUND");
});

test("a filter sends only the matching records, and the offsets pass the others", async (context) => {
  const { replica, follow } = await started(context);
  const encoder = new RecordsEncoder();
  for (const key of ["us.1", "eu.1", "us.2", "eu.2", "eu.3"]) encoder.append(key, key, 0);
  addGzip(replica, encoder.take(), 5);
  const stream = follow({ start: EARLIEST, filter: { key: "eu.*" } });
  await received(stream, 3);
  replica.add(["without a key"]);
  await until(() => offsetsOf(stream)[0] === 6);
  assert.deepEqual(
    recordsOf(stream).map(({ offset, value }) => `${offset} ${value}`),
    ["1 eu.1", "3 eu.2", "4 eu.3"],
  );
});

test("invalid requests are refused", async (context) => {
  const { follow } = await started(context);
  await follow({ topic: "" }).endsWith("INVALID_NAME");
  for (const request of [
    { partitions: [-1] },
    { offsets: { 0: -2 } },
    { partitions: [0], offsets: { 1: 0 } },
    { start: { named: 9 } },
    { filter: { where: "a =" } },
  ]) {
    await follow(request).endsWith("INVALID_FIELD");
  }
  await follow({ offsets: { 1: 0 } }).endsWith("PARTITION_NOT_FOUND");
  await follow({ offsets: { 0: 1 } }).endsWith("OFFSET_OUT_OF_RANGE");
});

test("a batch that grows beyond a message is divided, and each message has the offset after its records", async (context) => {
  const { replica, follow } = await started(context);
  addGzip(replica, batchOf(new Array(12).fill("x".repeat(500 * KIB))).body, 12);
  const stream = follow({ start: EARLIEST });
  await received(stream, 12);
  assert.deepEqual(
    recordsOf(stream).map(({ offset }) => offset),
    [...new Array(12).keys()],
  );
  for (const { records, offsets } of stream.received)
    if (records.length > 0) assert.equal(offsets[0], records.at(-1).offset + 1);
});

test("the records before an unreadable batch or an oversized record arrive, and the error says where to continue", async (context) => {
  const { replica, follow } = await started(context);
  replica.add(["a"]);
  addGzip(replica, batchOf(["b"]).body, 2);
  addGzip(replica, batchOf(["c", "x".repeat(4 * MIB), "d"]).body, 3);
  for (const [from, value, reason, next] of [
    [0, "a", "CORRUPT_BATCH", 3],
    [3, "c", "RECORD_TOO_LARGE", 5],
  ] as const) {
    const stream = follow({ offsets: { 0: from } });
    const { details } = listed((await stream.endsWith(reason)) as QuireError);
    assert.deepEqual([details["partition"], details["nextOffset"]].map(Number), [0, next]);
    await received(stream, 1);
    assert.deepEqual([valuesOf(stream), offsetsOf(stream)], [[value], { 0: from + 1 }]);
  }
  const rest = follow({ offsets: { 0: 5 } });
  await received(rest, 1);
  assert.deepEqual(valuesOf(rest), ["d"]);
});

test("an idle stream gets heartbeats, and ends when its topic is deleted", async (context) => {
  const { follow, view, routing } = await started(context, 1, { limits: { streamHeartbeatMs: 20 } });
  const stream = follow();
  await until(() => stream.received.length >= 3);
  assert.equal(stream.received.at(-1).topicId, "id-of-orders");
  view.removeTopic("orders");
  await stream.endsWith("TOPIC_NOT_FOUND");
  assert.equal(routing.feeds.size, 0);
});

test("a client that does not read needs little memory and holds up no other", async (context) => {
  const { replica, follow, server, routing } = await started(context);
  for (let batch = 0; batch < 40; batch++) replica.add(["x".repeat(200 * KIB)]);
  const deaf = openUnreadStream(context, server.address, fetchService.Follow.path);
  deaf.end(
    grpcFrame(fetchService.Follow.requestSerialize({ topic: "orders", start: { position: "named", named: 1 } })),
  );
  await once(deaf, "response");
  await received(follow({ start: EARLIEST }), 40);
  await stalls(() => server.subscribeBytes);
  assert.ok(server.subscribeBytes > 0 && server.subscribeBytes < 3 * MIB, `${server.subscribeBytes} bytes wait`);
  deaf.destroy();
  await until(() => server.streams === 1 && routing.feeds.size === 1);
});
