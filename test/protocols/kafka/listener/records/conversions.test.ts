import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { term } from "../../../../../src/base/ids.ts";
import { limits, MIB } from "../../../../../src/base/limits.ts";
import { BodyFormat, type Frame } from "../../../../../src/base/records/frame.ts";
import { KafkaAttribute } from "../../../../../src/base/records/kafka-batch.ts";
import { Compression, plainHeader } from "../../../../../src/base/records/record-batch.ts";
import { systemClock } from "../../../../../src/base/system-ports.ts";
import { checkBatch } from "../../../../../src/core/broker/write/check-batch.ts";
import { findTimestamp } from "../../../../../src/protocols/kafka/listener/records/find-timestamp.ts";
import { KafkaBatches } from "../../../../../src/protocols/kafka/listener/records/kafka-batches.ts";
import { offerKafkaBatch } from "../../../../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { RecordsCursor, RecordsEncoder } from "../../../../../src/wire/codecs/records-codec.ts";
import { uncompressKafkaRecords } from "../../../../../src/wire/compression/uncompress-kafka-records.ts";
import { kafkaToRecords } from "../../../../../src/wire/kafka-batches/kafka-to-records.ts";
import * as fc from "../../../../support/fast-check.ts";
import { frame } from "../../../../support/frames.ts";
import {
  ALL_PACKINGS,
  type KafkaRecord,
  kafkaBatch,
  kafkaRecord,
  PACKINGS,
  recordsOfKafkaBatch,
  resealed,
} from "../../../../support/kafka-records.ts";
import { kafkaRecords } from "./record-arbitraries.ts";

const LIMITS = { recordBytesMax: MIB, batchBytesMax: 2 * MIB };
const PLACE = { ...frame({ index: 1, baseOffset: 2 ** 40 }), term: term(7) };

const stored = (body: Buffer): Frame => ({
  ...PLACE,
  bodyFormat: BodyFormat.kafkaBatch,
  batch: checkBatch(offerKafkaBatch(body), LIMITS),
  body,
});

function quireFrame(plain: Buffer, recordCount: number, baseTimestampMs: number, isCompressed = false): Frame {
  const body = isCompressed ? gzipSync(plain) : plain;
  const header = plainHeader(body, { recordCount, baseTimestampMs, maxTimestampMs: baseTimestampMs });
  return {
    ...PLACE,
    body,
    batch: {
      ...header,
      compression: isCompressed ? Compression.gzip : Compression.none,
      uncompressedBytes: plain.length,
    },
  };
}

const toRecords = ({ batch, body }: Frame): Promise<Buffer> =>
  kafkaToRecords("it", { baseTimestampMs: batch.baseTimestampMs, body });
const toKafka = async (of: Frame): Promise<Buffer> => await new KafkaBatches(systemClock).toKafkaBatch(of, 0);

function decoded(body: Buffer, baseTimestampMs: number): KafkaRecord[] {
  const records: KafkaRecord[] = [];
  for (const cursor = new RecordsCursor(body); cursor.next();) {
    const headers = cursor
      .headers()
      .map(({ key, value, isNull }) => ({ key: Buffer.from(key), value: isNull ? null : value }));
    records.push({
      key: cursor.key ?? null,
      value: cursor.value ?? null,
      headers,
      timestampMs: baseTimestampMs + cursor.timestampDeltaMs,
    });
  }
  return records;
}

const withTextKeys = (records: readonly KafkaRecord[]): KafkaRecord[] =>
  records.map((record) => ({
    ...record,
    headers: record.headers.map(({ key, value }) => ({ key: Buffer.from(key.toString()), value })),
  }));

test("a Kafka batch of any compression has the same records in Quire's format, and again in Kafka's", async () => {
  await fc.assert(
    fc.property(
      kafkaRecords,
      fc.constantFrom(...ALL_PACKINGS),
      fc.boolean(),
      async (records, packing, isCompressed) => {
        const kafka = stored(kafkaBatch(records, { packing }));
        const { baseTimestampMs, maxTimestampMs } = kafka.batch;
        assert.equal(maxTimestampMs, Math.max(0, ...records.map(({ timestampMs }) => timestampMs)));
        const body = await toRecords(kafka);
        assert.deepEqual(decoded(body, baseTimestampMs), withTextKeys(records));
        assert.deepEqual(
          recordsOfKafkaBatch(await toKafka(quireFrame(body, records.length, baseTimestampMs, isCompressed))),
          records,
        );
      },
    ),
    { numRuns: 200 },
  );
});

test("the records of Quire's client become the batch that a Kafka client would write, at the frame's offset and term", async () => {
  await fc.assert(
    fc.property(kafkaRecords.map(withTextKeys), async (records) => {
      const encoder = new RecordsEncoder();
      for (const { key, value, headers, timestampMs } of records) {
        const own = headers.map((header) => ({
          key: header.key.toString(),
          value: header.value ?? "",
          isNull: header.value === null,
        }));
        encoder.append(key ?? undefined, value ?? undefined, timestampMs - 100, own);
      }
      const expected = kafkaBatch(records);
      expected.writeBigInt64BE(2n ** 40n, 0);
      expected.writeInt32BE(7, 12);
      assert.deepEqual(await toKafka(quireFrame(encoder.take(), records.length, 100)), expected);
    }),
  );
});

test("all records of a batch with the time of its append have the largest timestamp", async () => {
  const kafka = stored(
    kafkaBatch([kafkaRecord("a", "1", 5), kafkaRecord("b", "2", 9)], {
      attributes: KafkaAttribute.logAppendTime,
      maxTimestampMs: 70,
    }),
  );
  assert.deepEqual(decoded(await toRecords(kafka), kafka.batch.baseTimestampMs), [
    kafkaRecord("a", "1", 70),
    kafkaRecord("b", "2", 70),
  ]);
});

test("a search by time finds the first record that is late enough, in both formats", async () => {
  const kafka = stored(
    kafkaBatch(
      [20, 10, 40, 30].map((ms) => kafkaRecord(null, "x", ms)),
      { packing: "lz4" },
    ),
  );
  for (const each of [kafka, quireFrame(await toRecords(kafka), 4, 20, true)]) {
    const find = (position: number, timestampMs: number) =>
      findTimestamp(each, { offset: PLACE.baseOffset + position, timestampMs }, systemClock);
    assert.deepEqual(await find(0, 21), { offset: PLACE.baseOffset + 2, timestampMs: 40 });
    assert.deepEqual(await find(1, 10), { offset: PLACE.baseOffset + 1, timestampMs: 10 });
    assert.equal(await find(3, 31), undefined);
  }
});

test("readers share a conversion, but partitions do not, and a batch that grows beyond the limit is compressed again", async () => {
  const encoder = new RecordsEncoder();
  for (let count = 0; count < 3; count++) encoder.append(undefined, Buffer.alloc(MIB), 0);
  const large = quireFrame(encoder.take(), 3, 0, true);
  const batches = new KafkaBatches(systemClock);
  const [first, second, other] = await Promise.all([
    batches.toKafkaBatch(large, 0),
    batches.toKafkaBatch(large, 0),
    batches.toKafkaBatch(large, 1),
  ]);
  assert.ok(first === second && first === batches.toKafkaBatch({ ...large }, 0) && first !== other);
  assert.ok(first.length < limits.batchBytes);
  assert.equal(recordsOfKafkaBatch(first).length, 3);
  await assert.rejects(toKafka({ ...large, batch: { ...large.batch, recordCount: 4 } }), {
    reason: "CORRUPT_BATCH",
    message: /3 records instead of 4/,
  });
});

test("a batch names its producer in Quire's terms, and gets the largest timestamp that its client left out", () => {
  const records = [kafkaRecord("a", "1", 5), kafkaRecord(null, "2", 9)];
  const plain = offerKafkaBatch(kafkaBatch(records, { maxTimestampMs: -1 }));
  assert.deepEqual(
    [plain.producerId, plain.producerEpoch, plain.baseSequence, plain.maxTimestampMs, plain.kafka.firstKeyless],
    [0, 0, 0, 9, 1],
  );
  const own = offerKafkaBatch(
    kafkaBatch(records, { producer: [2 ** 40, 3, 8], attributes: KafkaAttribute.transactional }),
  );
  assert.deepEqual([own.producerId, own.producerEpoch, own.baseSequence, own.isTransactional], [2 ** 40, 3, 8, true]);
});

test("a batch that breaks a rule is refused with the reason", () => {
  const records = [kafkaRecord("a", "1"), kafkaRecord("b", "2")];
  const good = kafkaBatch(records);
  const changed = (at: number, byte: number): Buffer => Buffer.from(good).fill(byte, at, at + 1);
  const cases: [Buffer, string, RegExp][] = [
    [changed(16, 1), "UNSUPPORTED", /magic 1/],
    [good.subarray(0, 40), "CORRUPT_BATCH", /40 bytes/],
    [good.subarray(0, -1), "CORRUPT_BATCH", /states \d+ bytes/],
    [Buffer.concat([good, good]), "INVALID_FIELD", /exactly one batch/],
    [changed(66, 0), "CORRUPT_BATCH", /CRC-32C/],
    [kafkaBatch(records, { attributes: KafkaAttribute.control }), "INVALID_FIELD", /control batch/],
    [kafkaBatch(records, { attributes: 5 }), "UNSUPPORTED", /compression 5/],
    [kafkaBatch([]), "INVALID_FIELD", /0 records/],
    [resealed(changed(26, 5)), "INVALID_FIELD", /last offset delta is 5/],
    [resealed(changed(64, 2)), "INVALID_FIELD", /record 0 of the batch has the offset delta 1/],
    [kafkaBatch(records, { damage: (bytes) => bytes.subarray(0, -1) }), "CORRUPT_BATCH", /record 1 of the 2/],
    [kafkaBatch(records, { damage: (bytes) => Buffer.concat([bytes, bytes]) }), "CORRUPT_BATCH", /after its 2 records/],
    [kafkaBatch([kafkaRecord("a", "1"), kafkaRecord("b", "2", -2)]), "INVALID_FIELD", /timestamp is -2/],
    [kafkaBatch([kafkaRecord("a", "x".repeat(MIB))]), "RECORD_TOO_LARGE", /produce.recordBytesMax/],
  ];
  for (const [batch, reason, message] of cases) assert.throws(() => stored(batch), { reason, message });
});

test("records that are cut off, or that expand beyond the limit, are refused in every compression", async () => {
  const tooMany = Buffer.alloc(limits.uncompressedBytes + 1);
  for (const packing of ALL_PACKINGS.filter((name) => name !== "none")) {
    const cutOff = stored(
      kafkaBatch([kafkaRecord("a", "a value")], { packing, damage: (bytes) => bytes.subarray(0, -3) }),
    );
    await assert.rejects(toRecords(cutOff), { reason: "CORRUPT_BATCH", message: /^it cannot be read/ }, packing);
    const [code, pack] = PACKINGS[packing];
    await assert.rejects(
      uncompressKafkaRecords(code, pack(tooMany)),
      { reason: "CORRUPT_BATCH", message: /at most 67108864 bytes/ },
      packing,
    );
  }
});

test("zstd can have several frames without a stated size, which count towards one limit", async () => {
  const repeated = (blocks: number): Buffer =>
    Buffer.from(`28b52ffd0058${"02001061".repeat(blocks - 1)}03001061`, "hex");
  assert.ok(
    (await uncompressKafkaRecords(4, Buffer.concat([repeated(1), repeated(2)]))).equals(Buffer.alloc(3 * 131_072, "a")),
  );
  await assert.rejects(uncompressKafkaRecords(4, Buffer.concat([repeated(8), repeated(505)])), {
    reason: "CORRUPT_BATCH",
  });
});

test("zstd may demand the window of its highest level", async () => {
  assert.equal(String(await uncompressKafkaRecords(4, Buffer.from("28b52ffd00881100006f6b", "hex"))), "ok");
});
