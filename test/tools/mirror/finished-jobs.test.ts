import assert from "node:assert/strict";
import { test } from "node:test";
import type { Range } from "../../../src/base/records/copied-batch.ts";
import { without } from "../../../src/tools/mirror/finished-jobs.ts";
import * as fc from "../../support/fast-check.ts";

const offsetsOf = (ranges: readonly Range[]): number[] =>
  ranges.flatMap(({ from, to }) => Array.from({ length: to - from }, (_, at) => from + at));

/** Neighbours may touch, as at the end of a page. */
const ranges = fc.array(fc.tuple(fc.nat(3), fc.integer({ min: 1, max: 6 }))).map((steps) => {
  const made: Range[] = [];
  for (const [gap, size] of steps)
    made.push({ from: (made.at(-1)?.to ?? 0) + gap, to: (made.at(-1)?.to ?? 0) + gap + size });
  return made;
});

test("the difference of ranges has exactly the offsets that only the first ones have", async () => {
  await fc.assert(
    fc.property(ranges, ranges, (all, removed) => {
      const expected = offsetsOf(all).filter((offset) => !offsetsOf(removed).includes(offset));
      assert.deepEqual(offsetsOf(without(all, removed)), expected);
    }),
  );
});
