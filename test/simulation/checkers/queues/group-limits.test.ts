import assert from "node:assert/strict";
import { test } from "node:test";
import { GroupLimits } from "./group-limits.ts";

test("the running jobs of all partitions count together, except those of a partition that has been silent for long", () => {
  const limits = new GroupLimits({ concurrencyMax: 3, rateMax: 0, ratePeriodMs: 1_000 });
  for (const partition of [0, 1]) limits.addPartition(partition, () => 2);

  assert.equal(limits.granted(0, 2, 0), undefined);
  assert.match(limits.granted(1, 1, 1_000)?.invariant ?? "", /concurrency/);
  assert.equal(limits.granted(1, 1, 40_000), undefined);
});

test("twice the rate is found, and a small burst is not", () => {
  const problemOf = (jobs: number, everyMs: number): unknown => {
    const limits = new GroupLimits({ concurrencyMax: 0, rateMax: 10, ratePeriodMs: 1_000 });
    limits.addPartition(0, () => 0);
    for (let nowMs = 0; nowMs < 3_000; nowMs += everyMs) limits.granted(0, jobs, nowMs);
    return limits.rateProblem();
  };

  assert.equal(problemOf(3, 300), undefined);
  assert.ok(problemOf(1, 50));
});

test("a returned job gives back its start, and no more", () => {
  const problemOf = (returned: number): unknown => {
    const limits = new GroupLimits({ concurrencyMax: 0, rateMax: 10, ratePeriodMs: 1_000 });
    limits.addPartition(0, () => 0);
    for (let nowMs = 0; nowMs < 3_000; nowMs += 100) {
      limits.granted(0, 3, nowMs);
      limits.returned(returned, nowMs + 10);
    }
    return limits.rateProblem();
  };

  assert.equal(problemOf(2), undefined);
  assert.ok(problemOf(1));
});
