import assert from "node:assert/strict";
import { test } from "node:test";
import { finish } from "../../../src/base/scheduler/sliced.ts";
import { firstSliced, sortSliced } from "../../../src/base/scheduler/sort-sliced.ts";

test("a sliced sort equals the stable sort of the engine, and yields after few comparisons", () => {
  for (const length of [0, 1, 256, 257, 3_000]) {
    for (const rankOf of [() => 0, (at: number) => -at, (at: number) => (at * 7_919) % 97]) {
      const items = Array.from({ length }, (_, at) => ({ at, rank: rankOf(at) }));
      let comparisons = 0;
      const sliced = sortSliced(items, (a, b) => {
        assert.ok(++comparisons < 2_500, "a step is short");
        return a.rank - b.rank;
      });
      let step = sliced.next();
      for (; step.done !== true; step = sliced.next()) comparisons = 0;
      assert.deepEqual(
        step.value.map(({ at }) => at),
        items.toSorted((a, b) => a.rank - b.rank).map(({ at }) => at),
      );
    }
  }
});

test("the first items of a long list are those of a stable sort, and cost few comparisons", () => {
  const items = Array.from({ length: 20_000 }, (_, at) => ({ at, key: (at * 7_919) % 5_003 }));
  let comparisons = 0;
  const compare = (a: { key: number }, b: { key: number }): number => {
    comparisons++;
    return a.key - b.key;
  };
  const sorted = items.toSorted(compare);
  for (const count of [1, 700, 30_000, 101]) {
    comparisons = 0;
    assert.deepEqual(finish(firstSliced(items, count, compare)), sorted.slice(0, count));
  }
  assert.ok(comparisons < 2 * items.length, `${comparisons} comparisons`);
});
