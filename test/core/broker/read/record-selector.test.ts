import assert from "node:assert/strict";
import { test } from "node:test";
import { compileFilter } from "../../../../src/base/filters/compile-filter.ts";
import { offset } from "../../../../src/base/ids.ts";
import { filterLimits, KIB, MIB } from "../../../../src/base/limits.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import { frameBytes } from "../../../../src/base/records/frame-codec.ts";
import type { FetchRequest, FetchResult } from "../../../../src/core/broker/data-plane-port.ts";
import { offerKafkaBatch } from "../../../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { RecordsCursor } from "../../../../src/wire/codecs/records-codec.ts";
import { settle } from "../../../support/fake-clock.ts";
import { type BatchOptions, kafkaBatch, kafkaRecord } from "../../../support/kafka-records.ts";
import { AT, CompactedCluster, keyedBatch } from "../compaction/compacted-cluster.ts";

const { signal } = new AbortController();
const filter = compileFilter({ key: "a.#" });

const produceKafka = (
  { dataPlane }: CompactedCluster,
  keys: readonly string[],
  options?: BatchOptions,
): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const records = keys.map((key) => kafkaRecord(key, "v"));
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
  dataPlane.fetch({ ...AT, offset: offset(from), bytesMax: MIB, bytesMin: 1, waitMsMax: 0, filter, ...change }, signal);

function keysOf(frames: readonly Frame[]): string[] {
  const keys: string[] = [];
  for (const { baseOffset, body, batch } of frames) {
    const cursor = new RecordsCursor(body);
    for (let at = 0; at < batch.recordCount && cursor.next(); at++) keys.push(`${baseOffset + at}:${cursor.key}`);
    assert.equal(cursor.end, body.length);
  }
  return keys;
}

async function fetchAll(cluster: CompactedCluster, from: number, bytesMax: number): Promise<string[]> {
  const keys: string[] = [];
  for (let next = from; next < cluster.leader.highWatermark;) {
    const { frames, nextOffset } = await fetch(cluster, next, { bytesMax });
    const some = keysOf(frames);
    assert.ok(nextOffset > next);
    assert.ok(some.length === 1 || frames.reduce((sum, frame) => sum + frameBytes(frame), 0) <= bytesMax);
    keys.push(...some);
    next = nextOffset;
  }
  return keys;
}

test("matching records keep their offsets in plain, compressed, Kafka and compacted batches, from any offset and for any size of the answer", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write("a.0=v", "b=v", "a.2=v", "a.3=v");
  await cluster.propose(keyedBatch(["b=v", "a.5=v", "a.6"], { isCompressed: true }));
  await produceKafka(cluster, ["a.7", "b"]);
  await produceKafka(cluster, ["b", "a.2"], { packing: "xerial" });
  await cluster.write("b=v");
  let expected = ["0:a.0", "2:a.2", "3:a.3", "5:a.5", "6:a.6", "7:a.7", "10:a.2"];
  for (const _ of ["as written", "compacted"]) {
    for (const bytesMax of [1, 250, MIB]) {
      for (let from = 0; from < 12; from++) {
        assert.deepEqual(
          await fetchAll(cluster, from, bytesMax),
          expected.filter((key) => Number.parseInt(key, 10) >= from),
        );
      }
    }
    await cluster.compact();
    expected = expected.filter((key) => key !== "2:a.2");
  }
});

test("a batch that is larger than any answer when unpacked arrives in pieces", async () => {
  const cluster = await CompactedCluster.start();
  const records = Array.from({ length: 6_000 }, (_, at) => `${at % 2_500 === 0 ? "b" : "a"}=${"v".repeat(500)}`);
  await cluster.propose(keyedBatch(records, { isCompressed: true }));
  assert.deepEqual(
    await fetchAll(cluster, 0, MIB),
    records.flatMap((record, at) => (record.startsWith("a") ? `${at}:a` : [])),
  );
});

test("a batch that cannot be read is never sent unfiltered, and stops a reader only at its own offset", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write("a=v");
  await produceKafka(cluster, ["b", "b"], { packing: "lz4", damage: (bytes) => bytes.subarray(1) });
  await cluster.write("a=v");
  const { frames, nextOffset } = await fetch(cluster, 0);
  assert.deepEqual([keysOf(frames), nextOffset], [["0:a"], 1]);
  await assert.rejects(fetch(cluster, 1), { reason: "CORRUPT_BATCH", details: { offset: 1, nextOffset: 3 } });
  assert.deepEqual(await fetchAll(cluster, 3, MIB), ["3:a"]);
});

test("a long stretch without a match ends a read early, unless a fetch may wait", async () => {
  const cluster = await CompactedCluster.start();
  for (let batch = 0; batch < 10; batch++) await cluster.write(`b=${"v".repeat(600 * KIB)}`);
  await cluster.write("a=v");
  const reader = cluster.dataPlane.reader({ ...AT, filter }, offset(0));
  const first = await reader.next(MIB);
  assert.deepEqual([first?.frames, first?.nextOffset], [[], 8]);
  assert.deepEqual(keysOf((await reader.next(MIB))?.frames ?? []), ["10:a"]);
  reader.close();
  assert.deepEqual((await fetch(cluster, 0)).nextOffset, 1);
  assert.deepEqual(keysOf((await fetch(cluster, 0, { waitMsMax: 1_000 })).frames), ["10:a"]);
});

test("a reader that is behind gets the matches of several scans together, and before the error of a later batch", async () => {
  const cluster = await CompactedCluster.start();
  for (let batch = 0; batch < 3; batch++) await cluster.write("a=v", `b=${"v".repeat(600 * KIB)}`);
  await produceKafka(cluster, ["b"], { packing: "lz4", damage: (bytes) => bytes.subarray(1) });
  const reader = cluster.dataPlane.reader({ ...AT, filter }, offset(0));
  assert.deepEqual(keysOf((await reader.next(MIB))?.frames ?? []), ["0:a", "2:a", "4:a"]);
  await assert.rejects(reader.next(MIB), { reason: "CORRUPT_BATCH" });
  reader.close();
});

test("a reader that keeps up gets a match at once, but skipped batches only as one later report", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write("b=v");
  const reader = cluster.dataPlane.reader({ ...AT, filter }, offset(0));
  let ready = 0;
  reader.onReady(() => ready++);
  assert.equal((await reader.next(MIB))?.nextOffset, 1, "the end is reported at once, for readers that stop there");
  for (let batch = 0; batch < 3; batch++) {
    await cluster.write("b=v");
    assert.equal(await reader.next(MIB), undefined);
  }
  ready = 0;
  cluster.clock.advance(250);
  assert.equal(ready, 1);
  assert.equal((await reader.next(MIB))?.nextOffset, 4);
  await cluster.write("a=v");
  assert.deepEqual(keysOf((await reader.next(MIB))?.frames ?? []), ["4:a"]);
  reader.close();
});

test("an expensive filter yields to the event loop within one batch, and ends its read early", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write(...Array<string>(1_000).fill(`${"c".repeat(1_000)}=v`));
  const expensive = compileFilter({ key: `#.${"a.".repeat(28)}b` });
  const fetching = fetch(cluster, 0, { filter: expensive });
  await settle();
  assert.ok(
    expensive.steps > 0 && expensive.steps < 8 * filterLimits.stepsPerTurn,
    `${expensive.steps} steps in three turns`,
  );
  const { nextOffset } = await fetching;
  assert.ok(nextOffset > 0 && nextOffset < 1_000);
});

test("all filtered reads share the time of one turn", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write("a=v");
  let matches = 0;
  const matchesItem = (): boolean => {
    matches += 1;
    cluster.clock.stall(2);
    return true;
  };
  const slow = { steps: 0, matchesItem } as unknown as typeof filter;
  await settle();
  const fetches = Array.from({ length: 20 }, () => fetch(cluster, 0, { filter: slow }));
  await settle();
  assert.ok(matches > 0 && matches <= 8, `${matches} reads in three turns`);
  await Promise.all(fetches);
});
