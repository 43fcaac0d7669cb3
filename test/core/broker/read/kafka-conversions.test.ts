import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { offset } from "../../../../src/base/ids.ts";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { BodyFormat, type Frame } from "../../../../src/base/records/frame.ts";
import { Compression } from "../../../../src/base/records/record-batch.ts";
import type { FetchRequest, FetchResult } from "../../../../src/core/broker/data-plane-port.ts";
import { offerKafkaBatch } from "../../../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { countDiskReads } from "../../../support/count-disk-reads.ts";
import { type BatchOptions, type KafkaRecord, kafkaBatch, kafkaRecord } from "../../../support/kafka-records.ts";
import { AT, CompactedCluster } from "../compaction/compacted-cluster.ts";

const { signal } = new AbortController();
const DAMAGED: BatchOptions = { packing: "lz4", damage: (bytes) => bytes.subarray(1) };

const produce = (
  { dataPlane }: CompactedCluster,
  records: readonly KafkaRecord[],
  options?: BatchOptions,
): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const batch = offerKafkaBatch(kafkaBatch(records, options));
    dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch }, (outcome) =>
      outcome instanceof Error ? reject(outcome) : resolve(outcome),
    );
  });
const fetch = (
  { dataPlane }: CompactedCluster,
  from: number,
  change: Partial<FetchRequest> = {},
): Promise<FetchResult> =>
  dataPlane.fetch(
    { ...AT, offset: offset(from), bytesMax: MIB, bytesMin: 0, waitMsMax: 0, kafkaCompressions: 0, ...change },
    signal,
  );
const rangesOf = (frames: readonly Frame[]): string[] =>
  frames.map(
    ({ baseOffset, batch, bodyFormat }) =>
      `${baseOffset}+${batch.recordCount}${bodyFormat === BodyFormat.kafkaBatch ? " kafka" : ""}`,
  );
const large = (count: number, bytes: number): KafkaRecord[] =>
  Array.from({ length: count }, (_, at) => kafkaRecord(`${at}`, "x".repeat(bytes)));
const targetOf = ({ topicId }: CompactedCluster) => ({ ...AT, topicId });

test("a reader gets the Kafka batches that it understands as they are stored, and the others converted", async () => {
  const cluster = await CompactedCluster.start();
  await produce(cluster, [kafkaRecord("a", "1")]);
  await produce(cluster, [kafkaRecord("b", "2")], { packing: "xerial" });
  await cluster.write("c=3");
  assert.deepEqual(rangesOf((await fetch(cluster, 0, { kafkaCompressions: undefined })).frames), [
    "0+1 kafka",
    "1+1 kafka",
    "2+1",
  ]);
  assert.deepEqual(rangesOf((await fetch(cluster, 0, { kafkaCompressions: 3 })).frames), ["0+1 kafka", "1+1", "2+1"]);
  assert.deepEqual(await cluster.read(), ["0:a=1", "1:b=2", "2:c=3"]);
});

test("a batch that grows arrives in parts within the size that the reader asks for, without gaps or repetitions", async () => {
  const cluster = await CompactedCluster.start();
  await produce(cluster, large(9, 250 * KIB), { packing: "zstd" });
  await cluster.write("last=1");
  const reader = cluster.dataPlane.reader({ ...AT, kafkaCompressions: 0 }, offset(3));
  const reads: string[][] = [];
  for (let read = await reader.next(MIB); read !== undefined; read = await reader.next(MIB))
    reads.push(rangesOf(read.frames));
  reader.close();
  assert.deepEqual(reads, [
    ["2+2", "4+2"],
    ["6+2", "8+1", "9+1"],
  ]);
  const { frames, nextOffset } = await fetch(cluster, 0, { bytesMax: 1 });
  assert.deepEqual([rangesOf(frames), nextOffset], [["0+2"], 2]);
});

test("a record that is larger than any batch arrives with gzip, or is refused if that is too large too, which stops no backup", async () => {
  const cluster = await CompactedCluster.start();
  await produce(cluster, large(1, 5 * MIB), { packing: "zstd" });
  const [frame] = (await fetch(cluster, 0)).frames;
  assert.deepEqual([frame?.batch.compression, (frame?.body.length ?? MIB) < MIB], [Compression.gzip, true]);
  // The window of gzip is too small for these repetitions.
  await produce(cluster, [{ ...kafkaRecord("a", null), value: Buffer.alloc(3 * MIB, randomBytes(100 * KIB)) }], {
    packing: "zstd",
  });
  await assert.rejects(fetch(cluster, 1), { reason: "RECORD_TOO_LARGE", message: /continue at offset 2/ });
  const { nextOffset } = await cluster.dataPlane.backup.export(
    targetOf(cluster),
    { offset: 1, endOffset: 2, carried: false },
    signal,
  );
  assert.equal(nextOffset, 2);
});

test("a batch that cannot be unpacked stops a reader only at its own offset, and no copy or compaction", async () => {
  const cluster = await CompactedCluster.start();
  await produce(cluster, [kafkaRecord("a", "1"), kafkaRecord("a", "2")], { packing: "gzip" });
  await produce(cluster, [kafkaRecord("b", "3")], DAMAGED);
  await produce(cluster, [kafkaRecord("c", "4")]);
  for (const first of ["0+2", "1+1"]) {
    const { frames, nextOffset } = await fetch(cluster, 0);
    assert.deepEqual([rangesOf(frames), nextOffset], [[first], 2]);
    await assert.rejects(fetch(cluster, 2), {
      reason: "CORRUPT_BATCH",
      message: /offset 2 cannot be read.*lz4.*continue at offset 3/,
    });
    assert.deepEqual(rangesOf((await fetch(cluster, 0, { kafkaCompressions: 2 ** 4 })).frames), [
      first,
      "2+1 kafka",
      "3+1",
    ]);
    const { batches } = await cluster.dataPlane.readCopy(
      { ...targetOf(cluster), offset: 2, maxBytes: MIB, maxWaitMs: 0, withQueuePositions: false },
      signal,
    );
    assert.deepEqual(
      batches.map(({ baseOffset }) => baseOffset),
      [2, 3],
    );
    await cluster.compact();
  }
});

test("compaction compares the keys of both formats, and refuses a Kafka batch with a record that has none", async () => {
  const cluster = await CompactedCluster.start();
  await assert.rejects(produce(cluster, [kafkaRecord("a", "1"), kafkaRecord(null, "2")]), {
    reason: "INVALID_FIELD",
    message: /record 1 .* has no key/,
  });
  await produce(cluster, [kafkaRecord("a", "1", -1), kafkaRecord("b", "2"), kafkaRecord("", "")], {
    packing: "snappy",
  });
  await cluster.write("a=3", "c=4");
  await produce(cluster, [kafkaRecord("c", null)]);
  await cluster.compact();
  assert.deepEqual(await cluster.read(), ["1:b=2", "2:=", "3:a=3", "5:c"]);
});

test("a backup that continues within a Kafka batch repeats no record after compaction has divided the batch differently", async () => {
  const cluster = await CompactedCluster.start();
  await produce(cluster, large(12, 100 * KIB), { packing: "lz4" });
  const exported = async (from: number): Promise<[number, number][]> => {
    const { batches } = await cluster.dataPlane.backup.export(
      targetOf(cluster),
      { offset: from, endOffset: 12, carried: false },
      signal,
    );
    return batches.map(({ batch }) => [batch.baseOffset, batch.compression]);
  };
  assert.deepEqual(
    await exported(0),
    [0, 5, 10].map((from) => [from, Compression.gzip]),
  );
  await cluster.compact();
  assert.deepEqual(
    (await exported(5)).map(([from]) => from),
    [5, 6, 8, 10],
  );
});

test("a reader of batches that grow reads them from disk about once, and returns to full reads after them", async (context) => {
  const cluster = await CompactedCluster.start();
  const count = 400;
  const value = randomBytes(2 * KIB)
    .toString("hex")
    .repeat(6);
  for (let at = 0; at < count; at++) await produce(cluster, [kafkaRecord("a", value)], { packing: "zstd" });
  for (let at = 0; at < 60; at++) await cluster.write(`a=${value}`);
  const reads = countDiskReads(context, cluster.leader.log);
  const reader = cluster.dataPlane.reader({ ...AT, kafkaCompressions: 0 }, offset(0));
  context.after(() => reader.close());
  const next = async (): Promise<readonly Frame[]> =>
    (await reader.next(384 * KIB))?.frames ?? assert.fail("no batches");
  for (let expected = 0; expected < count;)
    for (const { baseOffset } of await next()) assert.equal(baseOffset, expected++);
  assert.ok(reads.entries < 1.5 * count, `${reads.entries} entries were read`);
  await next();
  assert.equal((await next()).length, 15);
});
