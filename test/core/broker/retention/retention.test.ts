import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import { expiredThrough } from "../../../../src/core/broker/retention/retention.ts";
import type { SegmentInfo } from "../../../../src/core/storage/log.ts";

/** Segments of 100 bytes and 10 entries that ended at these times. */
const segments = (...ends: number[]): SegmentInfo[] =>
  ends.map((endedMs, i) => ({
    last: { index: logIndex(10 * (i + 1)), term: term(1) },
    endOffset: offset(10 * (i + 1)),
    bytes: 100,
    endedMs,
  }));
const end = (found: SegmentInfo | undefined): number | undefined => found?.last.index;

test("segments expire by age, up to the first one that is young enough", () => {
  const age = { retentionMs: 1_000, retentionBytes: 0 };
  const at = (earliestMs: number): number | undefined =>
    end(expiredThrough(segments(5_000, 5_500, 9_000, 6_000), age, { earliestMs, logBytes: 450 }));
  assert.deepEqual([at(6_000), at(6_001), at(6_501), at(9_999), at(10_001)], [undefined, 10, 20, 20, 40]);
});

test("the oldest segments expire while enough bytes remain", () => {
  const at = (retentionBytes: number): number | undefined =>
    end(expiredThrough(segments(1, 2, 3, 4), { retentionMs: 0, retentionBytes }, { earliestMs: 1e12, logBytes: 450 }));
  assert.deepEqual(
    [at(1), at(50), at(51), at(150), at(350), at(351), at(10_000)],
    [40, 40, 30, 30, 10, undefined, undefined],
  );
});

test("zero keeps all segments, and an empty log has none that expire", () => {
  assert.equal(
    expiredThrough(segments(1, 2), { retentionMs: 0, retentionBytes: 0 }, { earliestMs: 1e15, logBytes: 1e15 }),
    undefined,
  );
  assert.equal(expiredThrough([], { retentionMs: 1, retentionBytes: 1 }, { earliestMs: 1e15, logBytes: 0 }), undefined);
});

test("no segment expires by age while the cluster time is unknown", () => {
  assert.equal(
    expiredThrough(segments(1, 2), { retentionMs: 1, retentionBytes: 0 }, { earliestMs: 0, logBytes: 450 }),
    undefined,
  );
});
