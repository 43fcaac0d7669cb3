import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeLinks } from "../../../src/base/cluster/link-health.ts";

/** Lets each running broker judge with the reports that reach it. A link is written like "1-2". */
function judgeAll(running: readonly number[], ...broken: string[]): string[] {
  const reached = (from: number): number[] =>
    running.filter((to) => to !== from && !broken.includes([from, to].sort().join("-")));
  return running.map((self) => judgeLinks(self, new Map([self, ...reached(self)].map((id) => [id, reached(id)]))));
}

test("a broker that nobody reaches breaks no link", () => {
  assert.deepEqual(judgeAll([1, 2, 3], "1-3", "2-3"), ["intact", "intact", "intact"]);
});

test("both ends of a broken link are partial", () => {
  assert.deepEqual(judgeAll([1, 2, 3], "2-3"), ["intact", "partial", "partial"]);
  assert.deepEqual(judgeAll([1, 2, 3, 4, 5], "1-2", "3-4"), ["partial", "partial", "partial", "partial", "intact"]);
});

test("a broker with several broken links is isolated, and the other ends stay intact", () => {
  assert.deepEqual(judgeAll([1, 2, 3, 4, 5], "1-2", "1-3", "1-4"), [
    "isolated",
    "intact",
    "intact",
    "intact",
    "intact",
  ]);
});

test("no broker is isolated if all ends have equally many broken links", () => {
  const ring = ["1-3", "1-4", "2-4", "2-5", "3-5"];
  assert.deepEqual(new Set(judgeAll([1, 2, 3, 4, 5], ...ring)), new Set(["partial"]));
});
