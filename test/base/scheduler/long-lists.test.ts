import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonInTurns, sortInTurns } from "../../../src/base/scheduler/long-lists.js";
import { immediateLane } from "../../support/immediate-lane.js";

const rows = Array.from({ length: 1_000 }, (_, at) => ({ key: (at * 37) % 101, at }));

test("a long list is sorted stably, with few comparisons between two pauses", async () => {
  let [comparisons, most] = [0, 0];
  const each = async (steps: Iterable<unknown>): Promise<void> => {
    for (const _ of steps) [comparisons, most] = [0, Math.max(most, comparisons)];
  };
  const sorted = await sortInTurns({ each }, rows, (a, b) => {
    comparisons += 1;
    return a.key - b.key;
  });
  assert.deepEqual(
    sorted,
    rows.toSorted((a, b) => a.key - b.key),
  );
  assert.ok(most > 0 && Math.max(most, comparisons) < 500, `${most} comparisons`);
});

test("JSON that is written in turns equals that of JSON.stringify", async () => {
  for (const value of [null, "a", [], [...rows, undefined], { 'a"': rows, none: undefined, few: [1], page: { rows } }])
    assert.equal(await jsonInTurns(immediateLane, value), JSON.stringify(value));
});
