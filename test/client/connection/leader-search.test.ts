import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaderSearch } from "../../../src/client/connection/leader-search.js";

/** Reports a missing leader of five brokers on each tick, and returns the times of the switches. */
function switchesDuring(search: LeaderSearch, fromMs: number, untilMs: number, tickMs = 100): number[] {
  const times: number[] = [];
  for (let nowMs = fromMs; nowMs < untilMs; nowMs += tickMs) {
    search.report(nowMs);
    if (search.takeSwitch(nowMs, 5)) times.push(nowMs);
  }
  return times;
}

test("a long outage has one quick round of all brokers, and then a slow one", () => {
  assert.deepEqual(switchesDuring(new LeaderSearch(1_000), 0, 30_000), [0, 1_000, 2_000, 3_000, 4_000, 14_000, 24_000]);
});

test("an outage soon after another one has a quick round of its own", () => {
  const search = new LeaderSearch(1_000);
  switchesDuring(search, 0, 6_000);
  assert.deepEqual(switchesDuring(search, 8_000, 13_000), [8_000, 9_000, 10_000, 11_000, 12_000]);
});

test("the search slows down also if the ticks are as long as stallMs", () => {
  assert.deepEqual(switchesDuring(new LeaderSearch(1_000), 0, 15_000, 1_000), [0, 1_000, 2_000, 3_000, 4_000, 14_000]);
});
