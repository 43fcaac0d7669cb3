/**
 * What only Kafka itself sends: markers, lists of aborted transactions, holes from compaction, and a last batch that is
 * cut off.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../../../../src/base/limits.ts";
import { KafkaBatchAt as At, KafkaAttribute } from "../../../../../src/base/records/kafka-batch.ts";
import { Compression } from "../../../../../src/base/records/record-batch.ts";
import { committedBatches } from "../../../../../src/protocols/kafka/tools/wire-client/committed-batches.ts";
import type { KafkaCluster } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { PartitionReader } from "../../../../../src/protocols/kafka/tools/wire-client/partition-reader.ts";
import { toCopiedBatches } from "../../../../../src/protocols/kafka/tools/wire-client/to-copied-batches.ts";
import { uncompressBatch } from "../../../../../src/wire/compression/uncompress-batch.ts";
import { plainKafkaToRecords } from "../../../../../src/wire/kafka-batches/kafka-to-records.ts";
import {
  ALL_PACKINGS,
  type BatchOptions,
  type KafkaRecord,
  kafkaBatch,
  kafkaRecord,
  resealed,
} from "../../../../support/kafka-records.ts";

function batchAt(offset: number, records: readonly KafkaRecord[], options?: BatchOptions): Buffer {
  const batch = kafkaBatch(records, options);
  batch.writeBigInt64BE(BigInt(offset));
  return batch;
}

const transactional = (offset: number, producerId: number): Buffer =>
  batchAt(offset, [kafkaRecord(null, "v")], { attributes: KafkaAttribute.transactional, producer: [producerId, 0, 0] });

const marker = (offset: number, producerId: number, type: "abort" | "commit"): Buffer =>
  batchAt(offset, [{ ...kafkaRecord(null, "\0\0\0\0\0\0"), key: Buffer.of(0, 0, 0, type === "commit" ? 1 : 0) }], {
    attributes: KafkaAttribute.transactional | KafkaAttribute.control,
    producer: [producerId, 0, -1],
  });

/** Checks that the converted batches have these offsets and records. */
async function assertCopies(
  batch: Buffer,
  from: number,
  expected: readonly (readonly [offset: number, records: readonly KafkaRecord[]])[],
): Promise<void> {
  const copies = await toCopiedBatches(batch, from);
  assert.deepEqual(
    copies.map(({ baseOffset, recordCount }) => [baseOffset, recordCount]),
    expected.map(([offset, records]) => [offset, records.length]),
  );
  for (const [at, copy] of copies.entries()) {
    const plain =
      copy.compression === Compression.none ? copy.records : await uncompressBatch("copy", copy, copy.records);
    assert.ok(
      plain.equals(
        plainKafkaToRecords("expected", {
          body: kafkaBatch(expected[at]?.[1] ?? []),
          baseTimestampMs: copy.baseTimestampMs,
        }),
      ),
    );
    assert.ok(
      copy.records.length <= limits.batchBytes &&
        copy.baseTimestampMs >= 0 &&
        copy.baseTimestampMs <= copy.maxTimestampMs,
    );
  }
}

test("markers and aborted transactions are passed over, and the same producer's other transactions are read", () => {
  const log = [
    ...[transactional(10, 0), transactional(11, 7), batchAt(12, [kafkaRecord(null, "plain")]), marker(13, 0, "abort")],
    ...[
      transactional(14, 0),
      marker(15, 7, "commit"),
      marker(16, 0, "commit"),
      transactional(17, 7),
      marker(18, 7, "abort"),
      transactional(19, 7),
    ],
  ];
  const aborted = [
    { producerId: 7, firstOffset: 17 },
    { producerId: 0, firstOffset: 3 },
  ];
  const batches = [...committedBatches(Buffer.concat(log), aborted)];
  assert.deepEqual(
    batches.flatMap(({ bytes, nextOffset }) => (bytes === undefined ? [] : [nextOffset - 1])),
    [11, 12, 14, 19],
  );
  assert.equal(batches.length, log.length);
});

test("a batch that is cut off is left for the next read, and a damaged or an old one is refused", () => {
  const [first, second] = [transactional(0, 1), transactional(1, 1)];
  for (let kept = 0; kept < second.length; kept++)
    assert.equal([...committedBatches(Buffer.concat([first, second.subarray(0, kept)]), [])].length, 1);
  assert.throws(() => [...committedBatches(Buffer.from(first).fill(9, At.records), [])], { reason: "CORRUPT_BATCH" });
  assert.throws(() => [...committedBatches(Buffer.from(first).fill(1, At.magic, At.magic + 1), [])], {
    reason: "UNSUPPORTED",
  });
});

test("the records before a batch that cannot be copied are read, and the next read fails", async () => {
  const withWrongChecksum = transactional(1, 1).fill(9, At.records);
  for (const damaged of [withWrongChecksum, resealed(Buffer.from(withWrongChecksum))]) {
    const partition = {
      errorCode: 0,
      logStartOffset: 0,
      lastStableOffset: 2,
      records: Buffer.concat([transactional(0, 1), damaged]),
    };
    const send = async () => ({ errorCode: 0, responses: [{ partitions: [partition] }] });
    const reader = new PartitionReader({
      brokers: { send },
      leaderOf: () => "",
      retrying: (attempt: () => unknown) => attempt(),
    } as unknown as KafkaCluster);
    const at = { topic: "t", partition: 0, topicId: undefined };
    const { batches, nextOffset } = await reader.read(at, 0);
    assert.deepEqual([batches.length, nextOffset], [1, 1]);
    await assert.rejects(reader.read(at, 1), { reason: "CORRUPT_BATCH" });
  }
});

test("a batch of any compression is copied from the middle on, with nulls, headers and missing timestamps", async () => {
  const headers = [{ key: Buffer.from("h"), value: null }];
  const records = Array.from({ length: 200 }, (_, i) => ({
    ...kafkaRecord(i % 2 === 0 ? null : "k", i % 3 === 0 ? null : `${i}`, (i % 10) - 1),
    headers,
  }));
  for (const packing of ALL_PACKINGS)
    await assertCopies(batchAt(1_000, records, { packing }), 1_070, [[1_070, records.slice(70)]]);
});

test("the records that compaction has left in a batch keep their offsets", async () => {
  const records = [..."abcdef"].map((key) => kafkaRecord(key, "v"));
  const size = kafkaBatch(records.slice(0, 1)).length - At.records;
  const damage = (bytes: Buffer): Buffer =>
    Buffer.concat([1, 2, 4].map((at) => bytes.subarray(at * size, (at + 1) * size)));
  const batch = batchAt(50, records, { damage });
  batch.writeInt32BE(3, At.recordCount);
  assert.equal([...committedBatches(resealed(batch), [])][0]?.nextOffset, 56);
  await assertCopies(batch, 0, [
    [51, records.slice(1, 3)],
    [54, records.slice(4, 5)],
  ]);
});

test("a batch above the limit of Quire becomes several", async () => {
  const records = [..."abcdefg"].map((key) => kafkaRecord(key, key.repeat(400_000)));
  await assertCopies(
    batchAt(0, records),
    0,
    records.map((record, offset) => [offset, [record]]),
  );
});
