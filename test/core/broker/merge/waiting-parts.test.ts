import assert from "node:assert/strict";
import { before, test } from "node:test";
import { crc32 } from "node:zlib";
import { term } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import { BodyFormat, type Frame, isCompressed } from "../../../../src/base/records/frame.ts";
import { KafkaAttribute, kafkaCompressionOf } from "../../../../src/base/records/kafka-batch.ts";
import { Compression, plainHeader } from "../../../../src/base/records/record-batch.ts";
import type { OfferedBatch } from "../../../../src/core/broker/data-plane-port.ts";
import { KafkaBatches } from "../../../../src/protocols/kafka/listener/records/kafka-batches.ts";
import { offerKafkaBatch } from "../../../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { smallCodec } from "../../../../src/wire/compression/small-codecs.ts";
import { uncompressKafkaRecords } from "../../../../src/wire/compression/uncompress-kafka-records.ts";
import { kafkaToRecords, plainKafkaToRecords } from "../../../../src/wire/kafka-batches/kafka-to-records.ts";
import { BASE_TIMESTAMP_MS } from "../../../support/batches.ts";
import * as fc from "../../../support/fast-check.ts";
import {
  ALL_PACKINGS,
  type BatchOptions,
  type KafkaRecord,
  kafkaBatch,
  kafkaRecord,
  PACKINGS,
  recordsOfKafkaBatch,
} from "../../../support/kafka-records.ts";
import { until } from "../../../support/until.ts";
import { busyLeader } from "./busy-leader.ts";

before(() => until(() => smallCodec("snappy") !== undefined));

const SEEDED = { seed: 1, numRuns: 60 };
const recordOf = (value: string): KafkaRecord => kafkaRecord("key", value, BASE_TIMESTAMP_MS);
const TEXT = [recordOf("compressible ".repeat(20))];

const ofKafka = (records: readonly KafkaRecord[], options?: BatchOptions): OfferedBatch =>
  offerKafkaBatch(kafkaBatch(records, options));

function ofQuire(records: readonly KafkaRecord[], name: keyof typeof Compression): OfferedBatch {
  const original = ofKafka(records);
  const plain = plainKafkaToRecords("the batch", original);
  const body = PACKINGS[name][1](plain);
  return { ...plainHeader(body, original), compression: Compression[name], uncompressedBytes: plain.length, body };
}

const KINDS = [
  ...ALL_PACKINGS.map((packing) => (records: KafkaRecord[]) => ofKafka(records, { packing })),
  ...(["none", "gzip", "lz4", "zstd"] as const).map((name) => (records: KafkaRecord[]) => ofQuire(records, name)),
];

function framesOf(batches: readonly OfferedBatch[], { batchBytesMax = limits.batchBytes as number } = {}): Frame[] {
  const { replica, send } = busyLeader({ batchBytesMax });
  for (const batch of batches) send(batch);
  replica.syncAll();
  return replica.frames.slice(1);
}

/** Returns the records that a Kafka consumer gets. Checks that a reader of Quire's format gets the same. */
async function read(frame: Frame): Promise<KafkaRecord[]> {
  const { batch, body } = frame;
  assert.equal(batch.crc32, crc32(body));
  const converted = async (from: Frame) =>
    recordsOfKafkaBatch(await new KafkaBatches({ soon: setImmediate }).toKafkaBatch(from, 0));
  if (frame.bodyFormat !== BodyFormat.kafkaBatch) return converted(frame);
  assert.equal(offerKafkaBatch(body).maxTimestampMs, batch.maxTimestampMs);
  const records = await converted({ ...frame, body: await kafkaToRecords("the batch", { ...batch, body }) });
  const plain = await uncompressKafkaRecords(kafkaCompressionOf(body), body.subarray(61));
  const timed = records.map((record) => ({ ...record, timestampMs: Number(body.readBigInt64BE(27)) }));
  assert.deepEqual(recordsOfKafkaBatch(kafkaBatch(timed, { damage: () => plain })), records);
  return records;
}

// Sizes around 63 and 127 bytes, at which the length of a record takes another byte.
const content = fc.option(fc.nat(130).map((length): Buffer => Buffer.alloc(length, length)));
const header = fc.record(
  { key: fc.string({ unit: "grapheme", maxLength: 3 }).map((key): Buffer => Buffer.from(key)), value: content },
  { noNullPrototype: true },
);
const timestampMs = fc.nat(limits.mergedSpreadMs).map((ms) => BASE_TIMESTAMP_MS + ms);
const anyRecord = fc.record(
  { key: content, value: content, headers: fc.array(header, { maxLength: 2 }), timestampMs },
  { noNullPrototype: true },
);
const anyRecords = fc.array(anyRecord, { minLength: 1, maxLength: 3 });

test("batches of any formats and codecs become one entry, in which readers of both protocols find their records", () =>
  fc.assert(
    fc.property(
      fc.array(anyRecords, { minLength: 2, maxLength: 4 }),
      fc.shuffledSubarray(KINDS, { minLength: 1, maxLength: 3 }),
      async (parts, kinds) => {
        const frames = framesOf(parts.map((records, at) => kinds[at % kinds.length]?.(records) ?? assert.fail()));
        assert.deepEqual(await Promise.all(frames.map(read)), [parts.flat()]);
      },
    ),
    SEEDED,
  ));

test("many parts of one kind keep their codec and do not grow, and a lone batch keeps its bytes", async () => {
  for (const kind of KINDS) {
    const part = kind(TEXT);
    const [frame = assert.fail()] = framesOf(new Array(70).fill(part));
    assert.deepEqual(await read(frame), new Array(70).fill(TEXT[0]));
    assert.equal(frame.batch.compression, part.compression);
    if (part.kafka !== undefined) assert.equal(kafkaCompressionOf(frame.body), kafkaCompressionOf(part.body));
    assert.ok(frame.body.length <= 70 * part.body.length);
    assert.equal(framesOf([part])[0]?.body, part.body);
  }
});

test("no record gets a codec that its producer did not choose", () => {
  for (const other of [ofQuire(TEXT, "none"), ofQuire(TEXT, "gzip"), ofKafka(TEXT, { packing: "lz4" })]) {
    assert.deepEqual(framesOf([ofQuire(TEXT, "lz4"), other]).map(isCompressed), [false]);
  }
});

test("a batch that is large, damaged or unusual keeps its own entry and bytes, before and after another", () => {
  const others = [
    ...KINDS.map((kind) => kind([recordOf("x".repeat(limits.mergedPartBytes))])),
    ...ALL_PACKINGS.slice(1).map((packing) => ofKafka(TEXT, { packing, damage: (bytes) => bytes.subarray(0, -3) })),
    { ...ofQuire(TEXT, "gzip"), recordCount: 2 },
    { ...ofQuire(TEXT, "gzip"), uncompressedBytes: 5 },
    ofKafka([...TEXT, ...TEXT], { packing: "gzip", damage: () => kafkaBatch(TEXT, { packing: "gzip" }).subarray(61) }),
    ofKafka(TEXT, { attributes: KafkaAttribute.logAppendTime }),
    ofKafka([{ ...recordOf(""), headers: [{ key: Buffer.of(0xff), value: null }] }]),
    // The key has the length -2.
    ofKafka(TEXT, { damage: () => Buffer.from("0c000000030100", "hex") }),
  ];
  for (const [at, other] of others.entries()) {
    const batches = [other, ofKafka(TEXT), other];
    assert.deepEqual(
      framesOf(batches).map(({ body }) => body),
      batches.map(({ body }) => body),
      `batch ${at}`,
    );
  }
});

test("a changed byte in compressed Kafka records never affects their neighbours", () =>
  fc.assert(
    fc.property(fc.nat(18), fc.oneof(fc.nat(8), fc.nat(255)), fc.constantFrom(...KINDS), async (at, byte, kind) => {
      const records = [{ ...recordOf("v"), headers: [{ key: Buffer.from("h"), value: Buffer.from("value") }] }];
      const plain = kafkaBatch(records)
        .subarray(61)
        .fill(byte, at, at + 1);
      const frames = framesOf([
        kind(TEXT),
        ofKafka(records, { packing: "gzip", damage: () => PACKINGS.gzip[1](plain) }),
        kind(TEXT),
      ]);
      const [first, last] = [await read(frames[0] ?? assert.fail()), await read(frames.at(-1) ?? assert.fail())];
      assert.deepEqual([first[0], last.at(-1)], [...TEXT, ...TEXT]);
    }),
    SEEDED,
  ));

test("records that grow in their conversion stay within the limit for batches", () => {
  const headers = new Array(200).fill({ key: Buffer.alloc(0), value: null });
  const frames = framesOf([ofQuire(TEXT, "none"), ofKafka([{ ...recordOf(""), headers }])], { batchBytesMax: 1_000 });
  assert.deepEqual(
    frames.map(({ body }) => body.length <= 1_000),
    [true, true],
  );
});

test("a later leader recognises Kafka's retries, also if a sequence wraps or an epoch begins within the entry", () => {
  const { replica, send, answers, entries } = busyLeader();
  const producers = [
    [8, 0, 0],
    [7, 0, 2 ** 31 - 1],
    [8, 1, 0],
    [7, 0, 1],
  ] as const;
  const batches = producers.map((producer) => ofKafka([...TEXT, ...TEXT], { producer }));
  for (const batch of batches) send(batch);
  replica.commitAll();
  replica.commitAll();
  replica.machine.restore(replica.machine.snapshot());
  replica.term = term(4);
  for (const batch of batches.slice(1)) send(batch);
  assert.deepEqual([answers, entries()], [[1, 3, 5, 7, 3, 5, 7], [[2, 2, 2, 2]]]);
});

test("batches with append times share the latest one, which their producers are told", async () => {
  const records = [kafkaRecord("a", "b", 5), kafkaRecord("c", "d", 900)];
  for (const other of [ofKafka(records, { packing: "gzip" }), ofQuire(records, "none")]) {
    const { replica, topic, clock, send, results } = busyLeader();
    Object.assign(topic, { settings: { ...topic.settings, timestampType: "append" } });
    send(ofKafka(records));
    await clock.advance(7);
    send(other);
    replica.commitAll();
    replica.commitAll();
    const frame = replica.frames[1] ?? assert.fail();
    const body =
      other.kafka === undefined ? frame.body : await kafkaToRecords("the batch", { ...frame.batch, body: frame.body });
    const stored = await read({
      ...frame,
      bodyFormat: BodyFormat.quireRecords,
      batch: plainHeader(body, frame.batch),
      body,
    });
    const times = [...stored.map((record) => record.timestampMs), ...results.map(({ appendTimeMs }) => appendTimeMs)];
    assert.deepEqual(times, new Array(6).fill(clock.wallMs()));
  }
});
