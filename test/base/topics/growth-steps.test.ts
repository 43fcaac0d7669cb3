import assert from "node:assert/strict";
import { test } from "node:test";
import { fencesWithin, growthSteps, lacksFences } from "../../../src/base/topics/growth-steps.ts";

const growths = [
  { from: 1, to: 2, fences: [7] },
  { from: 3, to: 6, fences: [9, null, 4] },
];

test("a copy repeats growths and plain additions, and stops before a growth in progress", () => {
  assert.deepEqual(growthSteps({ partitions: 5 }), [{ partitions: 5 }]);
  assert.deepEqual(growthSteps({ partitions: 6, growths }), [
    { partitions: 1 },
    { partitions: 2, keepOrder: true, fences: [7] },
    { partitions: 3 },
  ]);
});

test("a fence that is missing or beyond the end of its parent moves to that end", () => {
  const ends = [8, 5, 6].map((endOffset) => ({ endOffset }));
  assert.deepEqual(
    fencesWithin({ growths }, ends)?.growths.map(({ fences }) => fences),
    [[7], [8, 5, 4]],
  );
});

test("a copy lacks fences only if it has their children", () => {
  assert.equal(lacksFences({ partitions: 3, growths: growths.slice(0, 1) }, { growths }), false);
  assert.equal(lacksFences({ partitions: 2 }, { growths }), true);
  assert.equal(lacksFences({ partitions: 2, growths: [{ from: 1, to: 2, fences: [6] }] }, { growths }), true);
});
