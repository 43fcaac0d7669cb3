import assert from "node:assert/strict";
import { test } from "node:test";
import { BUSY_BATCHES_MIN, Congestion, PAUSE_MS_MAX } from "../../../../src/core/broker/merge/congestion.ts";

/** Returns the pause after runs of commits that follow each other. */
function pauseAfter(...runs: { tookMs: number; batches?: number; commits?: number }[]): number {
  const congestion = new Congestion();
  let nowMs = 1_000;
  for (const { tookMs, batches = 20, commits = 100 } of runs) {
    for (let count = 0; count < commits; count++, nowMs += tookMs) congestion.committed(nowMs, nowMs + tookMs, batches);
  }
  return Math.round(congestion.pauseMs);
}

test("a busy partition whose commits wait in queues pauses a little longer than a commit, within a limit", () => {
  assert.equal(pauseAfter({ tookMs: 1 }, { tookMs: 8 }), 10);
  assert.equal(pauseAfter({ tookMs: 1 }, { tookMs: 60 }), PAUSE_MS_MAX);
});

test("a partition with few batches, quick commits or a distant quorum never pauses", () => {
  assert.equal(pauseAfter(), 0);
  assert.equal(pauseAfter({ tookMs: 1, batches: 1 }, { tookMs: 10, batches: BUSY_BATCHES_MIN - 1 }), 0);
  assert.equal(pauseAfter({ tookMs: 0.1 }, { tookMs: 3 }), 0);
  assert.equal(pauseAfter({ tookMs: 20 }, { tookMs: 40 }), 0);
});

test("the pauses end soon after the queues, after one stall, and when a slower link has become usual", () => {
  assert.equal(pauseAfter({ tookMs: 1 }, { tookMs: 10 }, { tookMs: 1, commits: 10 }), 0);
  assert.equal(pauseAfter({ tookMs: 1 }, { tookMs: 5_000, commits: 1 }, { tookMs: 1, commits: 12 }), 0);
  assert.equal(pauseAfter({ tookMs: 1 }, { tookMs: 20, commits: 3_000 }), 0);
});
