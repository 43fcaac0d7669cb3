import assert from "node:assert/strict";
import { test } from "node:test";
import { InFlightMap } from "../../../src/base/algorithms/in-flight-map.ts";

function mapOf(...keys: number[]) {
  const map = new InFlightMap<number, string[]>();
  for (const key of keys) map.set(key, [`value ${key}`]);
  return map;
}

test("a replaced value keeps its place, and a deleted key that returns comes last", () => {
  const map = mapOf(1, 2, 3);
  map.set(2, ["replaced"]);
  map.delete(1);
  map.delete(7);
  assert.equal(map.get(1), undefined);
  map.set(1, ["again"]);
  assert.deepEqual([...map.values()].flat(), ["replaced", "value 3", "again"]);
  assert.equal(map.size, 3);
});

test("an iteration skips what is deleted meanwhile, and reaches what is added", () => {
  const map = mapOf(1, 2, 3);
  const seen = [];
  for (const [key, value] of map) {
    seen.push(...value);
    map.delete(key);
    map.delete(2);
    if (key === 3) map.set(4, ["added"]);
  }
  assert.deepEqual(seen, ["value 1", "value 3", "added"]);
});

test("clear leaves nothing", () => {
  const map = mapOf(1, 2, 3);
  map.clear();
  assert.deepEqual([map.size, map.get(2), [...map]], [0, undefined, []]);
});
