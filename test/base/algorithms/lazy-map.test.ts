import assert from "node:assert/strict";
import { test } from "node:test";
import { LazyMap } from "../../../src/base/algorithms/lazy-map.ts";

test("the entries of one lazy map do not appear in another", () => {
  const [used, empty] = [new LazyMap([["a", 1]]), new LazyMap<string, number>()];
  used.set("b", 2).delete("a");
  assert.deepEqual([[...used], [...empty], empty.get("b")], [[["b", 2]], [], undefined]);
  assert.notDeepEqual(used, empty);
});
