import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../../src/base/ids.ts";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import type { CompactorOptions } from "../../../../src/core/broker/compaction/compactor.ts";
import { PassState } from "../../../../src/core/broker/compaction/pass-state.ts";
import { encodeSteps as encodeMarkers } from "../../../../src/core/broker/formats/steps-codec.ts";
import { findState } from "../../../../src/core/broker/partition/partition-state.ts";
import { encodeSteps, type QueueStep } from "../../../../src/core/broker/queues/state/queue-steps.ts";
import { countAbsent } from "../../../../src/core/broker/readable-range.ts";
import type { Proposal } from "../../../../src/core/replica/replica-ports.ts";
import { MemoryMetrics } from "../../../support/memory-metrics.ts";
import { SET } from "../../replica/replica-cluster.ts";
import { AT, CompactedCluster, keyedBatch, REST_MS } from "./compacted-cluster.ts";

const HOUR_MS = 3_600_000;
const times = <Item>(count: number, item: (at: number) => Item): Item[] =>
  Array.from({ length: count }, (_, at) => item(at));
const queueStep = (step: QueueStep): Proposal => ({ kind: EntryKind.queueSteps, body: encodeSteps([step]) });

function inTransaction(producerId: number, ...records: string[]): Proposal {
  const proposal = keyedBatch(records);
  return { ...proposal, batch: { ...proposal.batch, producerId }, isTransactional: true };
}

const marker = (producerId: number, commit: boolean): Proposal => ({
  kind: EntryKind.transaction,
  body: encodeMarkers([JSON.stringify({ kind: "marker", producerId, epoch: 0, commit })]),
});

/** Returns a pace that calls `act` before a read of the pass, counted from 1. */
const beforeRead = (count: number, act: () => Promise<unknown>): CompactorOptions["pace"] => {
  let reads = 0;
  return { turn: async () => void (++reads === count && (await act())), done: () => undefined };
};

test("the latest record of each key stays at its offset, and so do records without a key", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write("a=1", "b=1", "=x", "c=1");
  await cluster.write("a=2", "d=1", "c=2", "c=3");
  await cluster.compact();
  await cluster.write("b=2");
  assert.deepEqual(await cluster.read(), ["1:b=1", "2:=x", "4:a=2", "5:d=1", "7:c=3", "8:b=2"]);
  assert.deepEqual(await cluster.read({ from: 3, bytesMax: 1 }), ["4:a=2", "5:d=1", "7:c=3", "8:b=2"]);
  assert.equal(countAbsent(cluster.leader, 0, 9), 3);
  await cluster.compact();
  assert.deepEqual(await cluster.read(), ["2:=x", "4:a=2", "5:d=1", "7:c=3", "8:b=2"]);
  assert.equal((await cluster.dataPlane.listOffset(AT, { kind: "earliest" })).offset, 0);
});

test("a topic that gets one small record at a time stays small on every replica, and an idle one is left alone", async () => {
  const cluster = await CompactedCluster.start();
  for (let round = 0; round < 40; round++) {
    for (let at = 0; at < 5; at++) await cluster.write(`key${at}=${round}`);
    await cluster.compact();
  }
  await cluster.replicas.until("all logs are cut", () =>
    cluster.replicas.replicas().every(({ log }) => log.bytes < KIB),
  );
  const { lastIndex } = cluster.leader.log;
  await cluster.compact({ afterMs: 1_000 * HOUR_MS });
  assert.equal(cluster.leader.log.lastIndex, lastIndex);
});

test("a tombstone stays for its time after the pass that has removed the earlier records", async () => {
  const cluster = await CompactedCluster.start({ tombstoneRetentionMs: HOUR_MS });
  await cluster.write("a=1", "b=", "a");
  await cluster.compact({ afterMs: 5 * HOUR_MS });
  await cluster.write("c=1", "c");
  await cluster.compact({ afterMs: HOUR_MS - 1 });
  assert.deepEqual(await cluster.read(), ["1:b=", "2:a", "4:c"]);
  await cluster.compact();
  assert.deepEqual(await cluster.read(), ["1:b=", "4:c"]);
  await cluster.compact({ afterMs: HOUR_MS });
  assert.deepEqual(await cluster.read(), ["1:b="]);
  assert.equal(countAbsent(cluster.leader, 2, 5), 3, "a group that has read the last record has no lag");
});

test("records that are younger than the lag stay", async () => {
  const cluster = await CompactedCluster.start({ compactionLagMs: HOUR_MS });
  await cluster.write("a=1", "a=2");
  const { lastIndex } = cluster.leader.log;
  await cluster.compact({ afterMs: HOUR_MS / 2 });
  assert.equal(cluster.leader.log.lastIndex, lastIndex, "no pass has begun");
  await cluster.write("b=1", "b=2");
  await cluster.compact({ afterMs: HOUR_MS / 2 });
  assert.deepEqual(await cluster.read(), ["1:a=2", "2:b=1", "3:b=2"]);
  await cluster.compact({ afterMs: HOUR_MS / 2 });
  assert.deepEqual(await cluster.read(), ["1:a=2", "3:b=2"]);
});

test("more keys than fit into the memory take several passes, with the same result", async () => {
  const cluster = await CompactedCluster.start();
  const metrics = new MemoryMetrics();
  for (let batch = 0; batch < 20; batch++)
    await cluster.write(...times(50, (at) => `${(batch * 50 + at) % 400}=${batch}`));
  await cluster.compact({ memoryBytes: 2 * KIB, metrics });
  assert.deepEqual(
    await cluster.read(),
    times(400, (at) => `${600 + at}:${(600 + at) % 400}=${Math.floor((600 + at) / 50)}`),
  );
  assert.equal(metrics.count("quire_compaction_passes_total", { outcome: "completed" }), 7);
  assert.equal(metrics.count("quire_compaction_removed_records_total", {}), 600);
});

test("compaction stops at an open transaction, and an aborted record replaces nothing", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write("a=1", "b=1", "c=1");
  await cluster.propose(inTransaction(1, "a=aborted"));
  await cluster.propose(marker(1, false));
  await cluster.propose(inTransaction(2, "b=open"));
  await cluster.propose(inTransaction(3, "c=committed"));
  await cluster.propose(marker(3, true));
  await cluster.compact();
  assert.deepEqual(await cluster.read(), ["0:a=1", "1:b=1", "2:c=1"]);
  await cluster.propose(marker(2, false));
  await cluster.compact();
  assert.deepEqual(await cluster.read(), ["0:a=1", "1:b=1", "5:c=committed"]);
});

test("compressed records stay compressed on disk, and a malformed batch stays as it is", async () => {
  const cluster = await CompactedCluster.start();
  const value = "v".repeat(1_000);
  const keys = times(100, (at) => `${at}=${value}`);
  for (const _ of [1, 2]) await cluster.propose(keyedBatch(keys, { isCompressed: true }));
  const malformed = keyedBatch(["1=x"], { isCompressed: true });
  await cluster.propose({ ...malformed, batch: { ...malformed.batch, recordCount: 2 } });
  for (const record of ["a=1", "a=2"]) {
    await cluster.write(record);
    await cluster.compact();
  }
  assert.deepEqual(await cluster.read(), [...keys.map((record, at) => `${100 + at}:${record}`), "200:1=x", "203:a=2"]);
  assert.ok(cluster.leader.log.bytes < 4 * KIB, `the log has ${cluster.leader.log.bytes} bytes`);
});

test("a record that is larger than any batch stays compressed", async () => {
  const cluster = await CompactedCluster.start();
  const large = `b=${"v".repeat(9 * MIB)}`;
  await cluster.propose(keyedBatch(["a=1", large, "a=2"], { isCompressed: true }));
  await cluster.compact();
  const { frames } = await cluster.dataPlane.fetch(
    { ...AT, offset: offset(0), bytesMax: MIB, bytesMin: 0, waitMsMax: 0 },
    new AbortController().signal,
  );
  assert.deepEqual(
    frames.map(({ baseOffset, body }) => [baseOffset, body.length < MIB]),
    [
      [1, true],
      [2, true],
    ],
  );
  assert.ok((await cluster.read())[0] === `1:${large}`);
});

test("a search by time finds compacted records and later ones", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.propose(keyedBatch(["a=1", "b=1", "c=1"], { timestampMs: 100 }));
  await cluster.propose(keyedBatch(["c=2"], { timestampMs: 200 }));
  await cluster.compact();
  await cluster.propose(keyedBatch(["d=1"], { timestampMs: 300 }));
  const found = [0, 101, 102, 201, 301].map(
    async (timestampMs) => (await cluster.dataPlane.listOffset(AT, { kind: "timestamp", timestampMs })).offset,
  );
  assert.deepEqual(await Promise.all(found), [0, 0, 3, 4, 5]);
});

test("a search by time passes aborted batches, unless the reader gets them", async () => {
  const cluster = await CompactedCluster.start({ cleanup: "delete" });
  const search = async (timestampMs: number, uncommitted = false) => {
    const found = await cluster.dataPlane.listOffset({ ...AT, uncommitted }, { kind: "timestamp", timestampMs });
    return [found.offset, found.timestampMs];
  };
  await cluster.propose(inTransaction(1, "a=aborted"));
  await cluster.propose(marker(1, false));
  await cluster.propose(keyedBatch(["b=1"], { timestampMs: 100 }));
  await cluster.propose(keyedBatch(["c=1"], { timestampMs: 200 }));
  assert.deepEqual(await search(150), [2, 200]);
  assert.deepEqual(await search(250), [3, undefined]);
  assert.deepEqual(await search(150, true), [0, 1_000]);
});

test("a trim deletes compacted records, also during a pass", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write("a=1", "b=1", "c=1", "d=1");
  await cluster.compact();
  assert.equal(await cluster.dataPlane.trim(AT, offset(1)), 1);
  await assert.rejects(cluster.read({ from: 0 }), { reason: "OFFSET_OUT_OF_RANGE" });
  await cluster.write("d=2");
  await cluster.compact({ pace: beforeRead(2, () => cluster.dataPlane.trim(AT, offset(2))) });
  assert.deepEqual(await cluster.read(), ["2:c=1", "4:d=2"]);
});

test("retention deletes compacted records by their own age, but only if the topic has retention", async () => {
  const cluster = await CompactedCluster.start({ cleanup: "compact-delete", retentionMs: 10 * HOUR_MS });
  for (const record of ["a=1", "b=1"]) {
    await cluster.write(record);
    await cluster.compact({ afterMs: 6 * HOUR_MS });
  }
  cluster.configure({ cleanup: "compact" });
  await cluster.expire();
  assert.deepEqual(await cluster.read(), ["0:a=1", "1:b=1"]);
  cluster.configure({ cleanup: "compact-delete" });
  await cluster.expire();
  assert.deepEqual(await cluster.read(), ["1:b=1"]);
  cluster.configure({ cleanup: "delete" });
  await cluster.write("b=2");
  await cluster.compact();
  assert.deepEqual(await cluster.read(), ["1:b=1", "2:b=2"]);
  await cluster.wait(6 * HOUR_MS);
  await cluster.expire();
  assert.deepEqual(await cluster.read(), ["2:b=2"]);
});

test("a broker removes no records until it has caught up with the cluster metadata, because the settings may have changed", async () => {
  const cluster = await CompactedCluster.start({ cleanup: "compact-delete", retentionMs: HOUR_MS });
  await cluster.write("a=1", "a=2");
  cluster.setReady(false);
  await cluster.compact();
  assert.deepEqual(await cluster.read(), ["0:a=1", "1:a=2"]);
  cluster.setReady(true);
  await cluster.compact();
  cluster.setReady(false);
  await cluster.wait(2 * HOUR_MS);
  await cluster.expire();
  assert.deepEqual(await cluster.read(), ["1:a=2"]);
  cluster.setReady(true);
  await cluster.expire();
  assert.deepEqual(await cluster.read(), []);
});

test("retention completes the newest segment of an idle partition, once, and later deletes its records", async () => {
  const cluster = await CompactedCluster.start({ cleanup: "delete", retentionMs: 10 * HOUR_MS });
  for (const manager of cluster.replicas.managers.values()) {
    manager.update(SET, { segmentBytes: 4 * KIB, segmentAgeMs: HOUR_MS, flush: "batch", flushIntervalMs: 1_000 });
  }
  await cluster.write("a=1");
  const { lastIndex } = cluster.leader.log;
  const expireAfter = async (hours: number) => {
    await cluster.wait(hours * HOUR_MS);
    await cluster.expire();
    return { entries: cluster.leader.log.lastIndex - lastIndex, records: await cluster.read() };
  };
  assert.deepEqual(await expireAfter(0.5), { entries: 0, records: ["0:a=1"] });
  assert.deepEqual(await expireAfter(1), { entries: 1, records: ["0:a=1"] });
  assert.deepEqual(await expireAfter(9), { entries: 1, records: ["0:a=1"] });
  assert.deepEqual(await expireAfter(2), { entries: 2, records: [] });
  assert.deepEqual(await expireAfter(100), { entries: 2, records: [] });
});

test("retention by size deletes up to an open transaction, although one is always open", async () => {
  const cluster = await CompactedCluster.start({ cleanup: "delete", retentionBytes: 8 * KIB });
  for (let round = 1; round <= 5; round++) {
    await cluster.propose(inTransaction(round, "a=1"));
    if (round > 1) await cluster.propose(marker(round - 1, true));
    for (let at = 0; at < 9; at++) await cluster.write(`b=${"v".repeat(3 * KIB)}`);
    await cluster.expire();
  }
  const { logStartOffset } = cluster.leader;
  assert.ok(logStartOffset > 35 && logStartOffset <= 40, `the log starts at offset ${logStartOffset}`);
});

test("retention by size counts a record once, although the log has old copies of it", async () => {
  const cluster = await CompactedCluster.start({
    cleanup: "compact-delete",
    retentionBytes: 20 * KIB,
    compactionLagMs: HOUR_MS,
  });
  await cluster.write(`a=${"v".repeat(15 * KIB)}`);
  for (let round = 0; round < 4; round++) {
    await cluster.write(`b=${round}`);
    await cluster.compact({ afterMs: round === 0 ? HOUR_MS : HOUR_MS / 4 });
  }
  await cluster.write("c=1");
  for (let round = 0; round < 3; round++) await cluster.compact({ afterMs: HOUR_MS / 4 });
  assert.ok(cluster.leader.log.bytes > 40 * KIB, `the log has ${cluster.leader.log.bytes} bytes`);
  await cluster.expire();
  assert.equal(cluster.leader.logStartOffset, 0);
  for (const key of ["d", "e", "f"]) await cluster.write(`${key}=${"v".repeat(10 * KIB)}`);
  await cluster.expire();
  assert.ok(cluster.leader.logStartOffset > 0);
});

test("retention by size keeps working after hundreds of passes within the lag", async () => {
  const cluster = await CompactedCluster.start({ cleanup: "compact-delete", compactionLagMs: 100 * HOUR_MS });
  await cluster.write(`a=${"v".repeat(2 * KIB)}`);
  for (let round = 0; round < 400; round++) {
    await cluster.write(`b=${"v".repeat(KIB)}`);
    await cluster.compact({ afterMs: HOUR_MS });
  }
  cluster.configure({ retentionBytes: 110 * KIB });
  await cluster.expire();
  const { length } = await cluster.read();
  assert.ok(length > 65 && length < 90, `${length} records are left`);
});

test("a pass that loses its leader at any read leaves the latest values, and the next leader completes the work", async () => {
  const value = "v".repeat(20 * KIB);
  const keysOf = (records: readonly string[]): string[] => [
    ...new Map(records.map((record) => [record.split(/[:=]/)[1], record.split("=")[0] ?? ""])).values(),
  ];
  for (let read = 1, isInterrupted = true; isInterrupted; read++) {
    const cluster = await CompactedCluster.start();
    const write = (from: number, count: number, step: number) =>
      cluster.write(...times(count, (at) => `${from + at * step}=${value}`));
    await write(0, 80, 1);
    await cluster.compact();
    await write(0, 10, 8);
    await write(100, 90, 1);
    await write(100, 10, 9);
    const expected = keysOf(await cluster.read()).sort();
    const { leader } = cluster;
    await cluster.compact({ pace: beforeRead(read, () => cluster.replaceLeader()) });
    isInterrupted = cluster.leader !== leader;
    assert.deepEqual(keysOf(await cluster.read()).sort(), expected, `after read ${read}`);
    await cluster.compact({ afterMs: 0 });
    assert.deepEqual(
      (await cluster.read()).map((record) => record.split("=")[0]).sort(),
      expected,
      `after read ${read}`,
    );
    await cluster.replicas.until("all replicas have the same state", () =>
      cluster.replicas.replicas().every(({ machine }) => machine.snapshot().equals(cluster.leader.machine.snapshot())),
    );
  }
});

test("a pass frees the old chunks as it goes, although batches were appended between them", async () => {
  const cluster = await CompactedCluster.start();
  const value = "v".repeat(100 * KIB);
  for (let batch = 0; batch < 12; batch++) await cluster.write(...times(10, (at) => `${batch * 10 + at}=${value}`));
  await cluster.compact({ pace: beforeRead(15, () => cluster.write("between=1", "between=2")) });
  const { bytes } = cluster.leader.log;
  let peakBytes = 0;
  const done = (): void => {
    peakBytes = Math.max(peakBytes, cluster.leader.log.bytes);
  };
  await cluster.compact({ afterMs: HOUR_MS, pace: { turn: async (source) => ({ source, bytesMax: 0 }), done } });
  assert.deepEqual(await cluster.read({ from: 120 }), ["121:between=2"]);
  assert.equal((await cluster.read()).length, 121);
  assert.ok(peakBytes < bytes + 5 * MIB, `the log has grown from ${bytes} to ${peakBytes} bytes`);
});

test("a replica that has missed several passes gets the chunks, and can lead", async () => {
  const cluster = await CompactedCluster.start();
  const late = cluster.replicas.replicas().find((replica) => replica !== cluster.leader);
  assert.ok(late !== undefined);
  cluster.replicas.cut(late.replicaId);
  for (const records of [["a=1", "b=1"], ["a=2"], ["c=1"]]) {
    await cluster.write(...records);
    await cluster.compact();
  }
  assert.ok(cluster.leader.log.logStart.index > late.log.lastIndex);
  cluster.replicas.heal();
  await cluster.replicas.until("the replica has caught up", () => late.appliedIndex === cluster.leader.appliedIndex);
  await cluster.transferTo(late);
  assert.deepEqual(await cluster.read({ from: 0 }), ["1:b=1", "2:a=2", "3:c=1"]);
});

test("a queue group that begins during a pass ends the pass, and its jobs are then kept apart from the consumers' records", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write(`a=${"v".repeat(10 * KIB)}`, "a=2");
  await cluster.compact({
    pace: beforeRead(2, () =>
      cluster.propose(queueStep({ kind: "begin", group: 1, isOrdered: false, from: "earliest" })),
    ),
  });
  assert.equal(findState(cluster.leader, PassState)?.cleanTo, 0);
  await cluster.compact();
  assert.deepEqual(await cluster.read(), ["1:a=2"]);
  assert.ok(cluster.leader.log.bytes > 10 * KIB);
  await cluster.propose(queueStep({ kind: "drain", group: 1 }));
  await cluster.compact();
  assert.ok(cluster.leader.log.bytes < KIB, "the finished job is removed without further records");
});

test("on a full disk, interrupted passes share what they may take from the reserve", async () => {
  const cluster = await CompactedCluster.start();
  await cluster.write("a=1", "a=2");
  await cluster.compact({ hasRoom: () => false });
  assert.deepEqual(await cluster.read(), ["1:a=2"], "a small pass uses the reserve");
  const interrupt = (compactionLagMs: number): Promise<void> =>
    cluster.compact({ pace: beforeRead(1, async () => cluster.configure({ compactionLagMs })) });
  await cluster.write("a=3");
  await interrupt(1);
  assert.deepEqual(await cluster.read(), ["1:a=2", "2:a=3"]);
  await cluster.compact({ afterMs: 10 * REST_MS, hasRoomAt: () => false });
  assert.deepEqual(await cluster.read(), ["2:a=3"], "a small pass is repeated");

  await cluster.write("a=4");
  await interrupt(0);
  for (let count = 0; count < 64; count++) await cluster.write(`a=${"v".repeat(MIB / 2)}`);
  await cluster.write("a=5");
  await cluster.compact({ afterMs: 10 * REST_MS, hasRoomAt: () => false });
  assert.equal(findState(cluster.leader, PassState)?.cleanTo, 3, "the share of the reserve is spent");
  await cluster.compact();
  assert.deepEqual(await cluster.read(), ["68:a=5"]);
});

test("a batch with a record without a key is refused", async () => {
  const cluster = await CompactedCluster.start();
  const { batch, body } = keyedBatch(["a=1", "=x"]);
  const outcome = await new Promise((done) =>
    cluster.dataPlane.produce({ ...AT, batch: { ...batch, body }, acks: "quorum", timeoutMs: 1_000 }, done),
  );
  assert.match(String(outcome), /topic prices is compacted, and record 1 of the batch has no key/);
});

test("a pass over many reads, which share their memory, keeps the right bytes of each record", async () => {
  const cluster = await CompactedCluster.start();
  const record = (at: number): string => `key-${at % 40}=${String(at).padEnd(100 * KIB, `;${at}`)}`;
  for (let at = 0; at < 70; at++) await cluster.write(record(at));
  await cluster.compact();
  const expected = times(40, (at) => `${30 + at}:${record(30 + at)}`);
  const read = await cluster.read();
  assert.deepEqual(
    read.map((each, at) => each === expected[at]),
    times(40, () => true),
  );
});
