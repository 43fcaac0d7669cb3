import assert from "node:assert/strict";
import { test } from "node:test";
import { PartitionProgress } from "../../../src/client/table/partition-progress.ts";

const at = (ms: number) => ({ monotonicMs: ms, wallMs: ms });
const RETENTION_MS = 1_000;

test("after a gap, an offset is reached only with the records that may have replaced the missing ones", () => {
  const progress = new PartitionProgress(at(0));
  progress.advance({ from: 0, to: 5, highWatermark: 10, leaderTerm: 1 }, at(1));
  assert.equal(progress.hasReached(5), true);
  progress.advance({ from: 6, to: 10, highWatermark: 13, leaderTerm: 1 }, at(2));
  assert.equal(progress.hasReached(10), false);
  progress.advance({ from: 10, to: 13, highWatermark: 20, leaderTerm: 1 }, at(3));
  assert.equal(progress.hasReached(10), true);
});

test("a gap from another leader may hide a tombstone during a pass, but not after the table was current", () => {
  for (const wasCurrent of [false, true]) {
    const progress = new PartitionProgress(at(0));
    progress.advance({ from: 0, to: 5, highWatermark: 5, leaderTerm: 1 }, at(1));
    if (wasCurrent) progress.confirm(at(1), RETENTION_MS);
    progress.advance({ from: 6, to: 10, highWatermark: 10, leaderTerm: 2 }, at(2));
    assert.equal(progress.mayHaveMissedTombstone(RETENTION_MS), !wasCurrent);
  }
});

test("the time for which gaps are harmless counts from the last confirmation", () => {
  const progress = new PartitionProgress(at(0));
  progress.confirm(at(400), RETENTION_MS);
  progress.advance({ from: 1, to: 2, highWatermark: 2, leaderTerm: 1 }, at(900));
  assert.equal(progress.mayHaveMissedTombstone(RETENTION_MS), false);
  progress.advance({ from: 3, to: 4, highWatermark: 4, leaderTerm: 1 }, at(901));
  assert.equal(progress.mayHaveMissedTombstone(RETENTION_MS), true);
});
