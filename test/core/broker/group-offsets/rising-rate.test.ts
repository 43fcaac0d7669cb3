import assert from "node:assert/strict";
import { test } from "node:test";
import { RisingRate } from "../../../../src/core/broker/group-offsets/rising-rate.ts";

test("a rate covers the last half minute and nothing before it", () => {
  const rate = new RisingRate(0, 0);
  for (let second = 1; second <= 60; second++) rate.update(second * 100, second * 1_000);
  assert.equal(rate.perSecond(6_000, 60_000), 100);
  for (let second = 61; second <= 120; second++) rate.update(6_000 + (second - 60) * 10, second * 1_000);
  assert.equal(rate.perSecond(6_600, 120_000), 10);
});

test("the rate of a number that stops rising falls to zero, and the first second is not extrapolated", () => {
  const rate = new RisingRate(0, 0);
  assert.equal(rate.perSecond(50, 10), 50);
  rate.perSecond(50, 20_000);
  rate.perSecond(50, 40_000);
  assert.equal(rate.perSecond(50, 60_000), 0);
});

test("the rate starts again when the number falls", () => {
  const rate = new RisingRate(1_000, 0);
  rate.update(0, 5_000);
  assert.equal(rate.perSecond(20, 7_000), 10);
});
