import assert from "node:assert/strict";
import { test } from "node:test";
import { type LogIndex, logIndex, offset, term } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import {
  type CutPolicy,
  type PlannedLog,
  SnapshotPlan,
  usableSnapshots,
} from "../../../src/core/replica/snapshot-plan.ts";
import type { SegmentInfo } from "../../../src/core/storage/log.ts";
import type { Snapshot } from "../../../src/core/storage/replica-store.ts";

/** A log of term 1: where it starts and ends, how far it is synced, and where its whole segments end. */
function logOf({
  start = 0,
  ends = [],
  last,
  synced = last,
}: {
  start?: number;
  ends?: readonly number[];
  last: number;
  synced?: number;
}): PlannedLog {
  const segment = (end: number): SegmentInfo => ({
    last: { index: logIndex(end), term: term(1) },
    endOffset: offset(end),
    bytes: 1,
    endedMs: 0,
  });
  return {
    logStart: { index: logIndex(start), term: term(1) },
    lastIndex: logIndex(last),
    syncedIndex: logIndex(synced),
    segments: () => ends.map(segment),
    termAt: (index) => (index >= start && index <= last ? term(1) : undefined),
  };
}

const indexes = (...at: number[]): LogIndex[] => at.map(logIndex);
const cut = (log: PlannedLog, kept: number[], policy: CutPolicy, upTo: number): number | undefined =>
  new SnapshotPlan(log, indexes(...kept)).cutAt(policy, logIndex(upTo));

test("a snapshot is due once at the end of each whole segment", () => {
  const plan = new SnapshotPlan(logOf({ ends: [10, 20], last: 25 }), indexes(0));
  assert.equal(plan.isDue(logIndex(9), 1), false);
  assert.equal(plan.isDue(logIndex(10), 1), true);
  plan.taken(logIndex(10));
  assert.equal(plan.isDue(logIndex(10), 0), false);
  assert.equal(plan.isDue(logIndex(20), 1), true);
});

test("a snapshot is due at the end of a segment even if another segment was dropped at the same time", () => {
  let log = logOf({ ends: [10, 20], last: 25 });
  const plan = new SnapshotPlan({ ...log, segments: () => log.segments() }, indexes(0));
  plan.taken(logIndex(20));
  assert.equal(plan.isDue(logIndex(25), 1), false);
  log = logOf({ start: 10, ends: [20, 30], last: 35 });
  assert.equal(plan.isDue(logIndex(30), 1), true);
});

test("a checkpoint is due after many bytes, within the synced part of the log", () => {
  const log = logOf({ last: 9, synced: 5 });
  const plan = new SnapshotPlan(log, indexes(0));
  assert.equal(plan.isDue(logIndex(3), 15 * MIB), false);
  assert.equal(plan.isDue(logIndex(6), MIB), false);
  assert.equal(plan.isDue(logIndex(5), 0), true);
});

/** Returns the ends of 20 segments of 8 MiB that get a snapshot, which is never encoded. */
function snapshotsOf(snapshotBytes: number, { hasRecords }: { hasRecords: boolean }): number[] {
  const ends = Array.from({ length: 20 }, (_, i) => i + 1);
  const log = logOf({ ends, last: 21 });
  const segments = log.segments().map((segment) => (hasRecords ? segment : { ...segment, endOffset: offset(0) }));
  const plan = new SnapshotPlan({ ...log, segments: () => segments }, indexes(0), snapshotBytes);
  return indexes(...ends).filter((end) => {
    const isDue = plan.isDue(end, 8 * MIB);
    if (isDue) plan.taken(end);
    return isDue;
  });
}

test("a coordinator takes fewer snapshots as its state grows, also right after a restart", () => {
  assert.equal(snapshotsOf(MIB, { hasRecords: false }).length, 20);
  assert.deepEqual(snapshotsOf(20 * MIB, { hasRecords: false }), [5, 10, 15, 20]);
});

for (const [policy, snapshotMib] of [
  ["records", 20],
  ["state", 160],
] as const) {
  test(`with \`${policy}\`, a large state gets a snapshot for a cut although it restarts in every segment`, () => {
    const isDueAt = (segments: number): boolean => {
      const log = logOf({ ends: Array.from({ length: segments }, (_, i) => 10 * (i + 1)), last: 10 * segments + 1 });
      const whole = log.segments().map((segment) => ({ ...segment, endOffset: offset(0), bytes: 8 * MIB }));
      const plan = new SnapshotPlan({ ...log, segments: () => whole }, indexes(10 * segments - 5), snapshotMib * MIB);
      return plan.isDue(logIndex(10 * segments), 4 * MIB, policy);
    };
    assert.deepEqual([5, 6].map(isDueAt), [false, true]);
  });
}

test("a log with records can be cut at every segment, however large its state is", () => {
  assert.equal(snapshotsOf(20 * MIB, { hasRecords: true }).length, 20);
});

test("with `records`, the log is cut only at the end of a segment that has a snapshot on disk", () => {
  const log = logOf({ ends: [10, 20, 30], last: 40 });
  assert.equal(cut(log, [0, 10, 20], "records", 30), 20);
  assert.equal(cut(log, [0, 10, 25], "records", 30), 10);
  assert.equal(cut(log, [0, 25], "records", 30), undefined);
});

test("the log is not cut where a power loss could take the next entry", () => {
  assert.equal(cut(logOf({ ends: [10, 20], last: 25, synced: 20 }), [0, 10, 20], "records", 20), 10);
  assert.equal(cut(logOf({ ends: [10, 20], last: 25, synced: 18 }), [0, 10, 20], "state", 20), 10);
});

test("a snapshot that is not on disk yet allows no cut", () => {
  const plan = new SnapshotPlan(logOf({ ends: [10, 20], last: 25 }), indexes(0));
  plan.taken(logIndex(10));
  assert.equal(plan.cutAt("records", logIndex(20)), undefined);
  assert.equal(plan.cutAt("state", logIndex(20)), undefined);
  plan.saved(logIndex(10), indexes(0));
  assert.equal(plan.cutAt("records", logIndex(20)), 10);
});

test("snapshots at the log start and at segment ends are kept, and the others are not", () => {
  const plan = new SnapshotPlan(logOf({ start: 10, ends: [20, 30], last: 40 }), indexes(0, 10, 17, 20, 25));
  assert.deepEqual(plan.keptBeside(logIndex(30)), [10, 20]);
});

test("if the newest snapshot is beyond the synced log, the newest one within it is kept", () => {
  const plan = new SnapshotPlan(logOf({ start: 10, ends: [20, 30], last: 35, synced: 28 }), indexes(17, 25));
  assert.deepEqual(plan.keptBeside(logIndex(30)), [25]);
});

test("with very many segments, some snapshots are deleted, but neither the one at the log start nor the newest ones", () => {
  const ends = Array.from({ length: 70 }, (_, i) => 10 * (i + 1));
  const plan = new SnapshotPlan(logOf({ start: 10, ends: ends.slice(1), last: 900 }), indexes(...ends));
  const kept = plan.keptBeside(logIndex(800)) ?? [];
  assert.equal(kept[0], 10);
  assert.equal(kept.length, 1 + 64);
  assert.deepEqual(kept.slice(-16), ends.slice(-16));
});

for (const retained of [60, 200, 1_000]) {
  test(`a log whose retention covers ${retained} segments keeps at most 5 % more`, () => {
    const log = { ...logOf({ last: 0 }) };
    const plan = new SnapshotPlan(log, indexes(0));
    let start = 0;
    for (let end = 1; end <= 3 * retained; end++) {
      const segments = logOf({
        ends: Array.from({ length: end - start }, (_, i) => start + i + 1),
        last: end + 1,
      }).segments();
      Object.assign(log, logOf({ start, last: end + 1 }), { segments: () => segments });
      plan.saved(logIndex(end), plan.keptBeside(logIndex(end)) ?? []);
      start = plan.cutAt("records", logIndex(Math.max(0, end - retained))) ?? start;
      assert.ok(end - start <= 1.05 * retained, `${end - start} of ${end} segments are left`);
    }
  });
}

test("a snapshot that is older than an installed one is not saved", () => {
  const plan = new SnapshotPlan(logOf({ last: 25 }), indexes(0));
  plan.taken(logIndex(20));
  plan.replaced(logIndex(50));
  assert.equal(plan.keptBeside(logIndex(20)), undefined);
});

test("a restart uses only snapshots that match the log", () => {
  const at = (index: number, inTerm: number): Snapshot => ({
    index: logIndex(index),
    term: term(inTerm),
    configuration: { voters: [], learners: [], w: 1, r: 1 },
    nextOffset: offset(0),
    state: Buffer.alloc(0),
  });
  const usable = usableSnapshots([at(40, 1), at(30, 2), at(20, 1), at(5, 1)], logOf({ start: 10, last: 35 }));
  assert.deepEqual(
    usable.map(({ index }) => index),
    [20],
  );
});
