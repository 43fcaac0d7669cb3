import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeGrowth, type Sample } from "./judge-growth.ts";

const MIB = 2 ** 20;
const MINUTE_MS = 60_000;
const LEVEL = {
  heapBytes: 40 * MIB,
  codeBytes: 20 * MIB,
  bufferBytes: 20 * MIB,
  openFiles: 100,
  diskBytes: 60 * MIB,
  diskFiles: 300,
  metadataBytes: 50_000,
  metadataLogBytes: MIB,
};

/** Judges an hour of one broker, and returns the problems without their figures. */
function problemsOf(at: (minute: number) => Partial<Sample>): string[] {
  const samples = Array.from({ length: 180 }, (_, count) => count / 3).map((minute) => ({
    ...{ atMs: minute * MINUTE_MS, nodeId: 1, pid: 1, ...LEVEL },
    ...at(minute),
  }));
  return judgeGrowth(samples, 60 * MINUTE_MS).problems.map((problem) => problem.replace(/ \(.*/, ""));
}

test("a steady leak of any quantity fails", () => {
  const perMinute = {
    heapBytes: 1e5,
    codeBytes: 4e5,
    bufferBytes: 3e5,
    openFiles: 1,
    diskBytes: 5e5,
    diskFiles: 2,
    metadataBytes: 300,
  };
  for (const [quantity, leak] of Object.entries(perMinute) as [keyof typeof perMinute, number][]) {
    const problems = problemsOf((minute) => ({ [quantity]: LEVEL[quantity] + leak * minute }));
    assert.deepEqual(problems, [`broker 1, ${quantity}: grows`]);
  }
});

test("a leak that begins in the last quarter fails", () => {
  const problems = problemsOf((minute) => ({ heapBytes: LEVEL.heapBytes + Math.max(0, minute - 45) * MIB }));
  assert.deepEqual(problems, ["broker 1, heapBytes: grows"]);
});

test("a cache that fills, a disk that is freed in steps, and single peaks pass", () => {
  const problems = problemsOf((minute) => ({
    bufferBytes: Math.min(minute, 32) * MIB,
    diskBytes: LEVEL.diskBytes + (minute % 4) * 4 * MIB,
    openFiles: minute > 56 ? 500 : 100,
  }));
  assert.deepEqual(problems, []);
});

test("the heap may grow with compiled code, but not by as much", () => {
  const withCode = (heapPerMinute: number) =>
    problemsOf((minute) => ({
      codeBytes: LEVEL.codeBytes + 1e5 * minute,
      heapBytes: LEVEL.heapBytes + heapPerMinute * minute,
    }));
  assert.deepEqual([withCode(8e4), withCode(1e5)], [[], ["broker 1, heapBytes: grows"]]);
});

test("restarts do not hide a leak", () => {
  const problems = problemsOf((minute) => ({ pid: Math.floor(minute / 5), heapBytes: (40 + (minute % 5)) * MIB }));
  assert.deepEqual(problems, ["every broker has restarted after the warm-up, which would hide a leak"]);
  assert.deepEqual(
    problemsOf((minute) => ({ pid: minute < 10 ? 1 : 2 })),
    [],
  );
});

test("a quantity that was not measured fails", () => {
  const problems = problemsOf((minute) => (minute > 46 ? { metadataBytes: null } : {}));
  assert.deepEqual(problems, ["broker 1, metadataBytes: too few samples"]);
});

test("the log of the metadata may grow up to its bound", () => {
  assert.deepEqual(
    problemsOf((minute) => ({ metadataLogBytes: (minute / 2) * MIB })),
    [],
  );
  assert.match(problemsOf((minute) => ({ metadataLogBytes: minute * MIB })).join(), /the log of the metadata/);
});
