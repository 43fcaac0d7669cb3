import assert from "node:assert/strict";
import { test } from "node:test";
import { YoungGrowth } from "../../../src/base/heap/young-growth.ts";

/** Returns the factor after each collection. */
function factorsAfter(pausesMs: readonly number[]): number[] {
  const growth = new YoungGrowth();
  let nowMs = 0;
  return pausesMs.map((pauseMs) => {
    nowMs += pauseMs;
    growth.collected(nowMs);
    return growth.factor;
  });
}

test("the space for new objects keeps its size under a small steady load, and through a short burst", () => {
  const pausesMs = [...Array(50).fill(400), ...Array(5).fill(1), 2_000, ...Array(50).fill(400)];
  assert.deepEqual(new Set(factorsAfter(pausesMs.with(49, 2_000))), new Set([1]));
});

test("it may grow while it is collected several times a second", () => {
  assert.deepEqual(factorsAfter([...Array(9).fill(200), 1_000]), [1, 1, 1, 1, 1, 1, 1, 2, 2, 1]);
});
