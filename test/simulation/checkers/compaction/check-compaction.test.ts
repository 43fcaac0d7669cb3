import assert from "node:assert/strict";
import { test } from "node:test";
import { checkCompaction } from "./check-compaction.ts";
import { type KeyedHistory, type KeyedRecord, keyOf } from "./keyed-history.ts";

const ENTRIES = ["a=1", "b=1", "a=2", "b", "c=1", "c=aborted"];
const log = ENTRIES.map(
  (value): KeyedRecord => ({
    value,
    transaction: undefined,
    fate: value.endsWith("aborted") ? "aborted" : "committed",
    appendedAt: 0,
    markedAt: 0,
    trimmedAt: Number.POSITIVE_INFINITY,
  }),
);

const broken = (history: Partial<KeyedHistory>): string | undefined =>
  checkCompaction({
    logs: new Map([[0, log]]),
    acknowledged: [],
    reads: [],
    views: [],
    times: { compactionLagMs: 100, tombstoneRetentionMs: 1_000 },
    ...history,
  })?.invariant;

const read = (offsets: readonly number[], at: number): string | undefined =>
  broken({
    reads: [
      {
        reader: "r",
        partition: 0,
        from: 0,
        to: 6,
        at,
        records: offsets.map((offset) => ({ offset, entry: ENTRIES[offset] ?? "" })),
      },
    ],
  });

const view = (entries: readonly string[], includes: number): string | undefined =>
  broken({
    views: [
      { reader: "t", includes: [includes], at: 1, entries: new Map(entries.map((entry) => [keyOf(entry), entry])) },
    ],
  });

test("a reader may miss replaced records and old tombstones, and nothing else", () => {
  assert.equal(read([2, 3, 4], 100), undefined);
  assert.equal(read([2, 4], 1_000), undefined);
  assert.equal(read([2, 4], 100), "tombstones stay for tombstoneRetentionMs");
  assert.equal(read([2, 3, 4], 10), "compaction keeps records for compactionLagMs");
  assert.equal(read([2, 3], 100), "compaction keeps the latest record of each key");
  assert.equal(read([2, 3, 4, 5], 100), "clients see only committed records");
  assert.equal(read([2, 3, 3, 4], 100), "records arrive in order and once");
});

test("a record at another offset is a violation", () => {
  assert.equal(broken({ acknowledged: [{ partition: 0, offset: 0, entry: "a=2" }] }), "offsets never change");
});

test("a view may be newer than it must be, but not older, and may neither lack a key nor keep a deleted one", () => {
  assert.equal(view(["a=2", "c=1"], 6), undefined);
  assert.equal(view(["a=2", "b=1"], 2), undefined);
  for (const entries of [["a=1", "c=1"], ["a=2"], ["a=2", "b=1", "c=1"], ["a=2", "c=aborted"]]) {
    assert.equal(view(entries, 6), "what a reader reconstructs equals the last writes");
  }
});
