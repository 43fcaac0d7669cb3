import assert from "node:assert/strict";
import { test } from "node:test";
import { coreTimingOf } from "../../src/node/core-timing.ts";
import { resolve } from "../../src/node/settings.ts";

/** Returns the idle times before a replica set sleeps: after one request, and after many. */
function idleMsWith(flags: Readonly<Record<string, string>>): number[] {
  const { tickMs, ticks } = coreTimingOf(resolve({ flags }).config.timing);
  return [ticks.quiesceTicksMin * tickMs, ticks.quiesceTicks * tickMs];
}

test("by default, a replica set sleeps early after a single request", () =>
  assert.deepEqual(idleMsWith({}), [50, 1_000]));

test("a given timing.quiesceMs holds for every replica set", () => {
  assert.deepEqual(idleMsWith({ "timing-quiesce-ms": "1s" }), [1_000, 1_000]);
  assert.deepEqual(idleMsWith({ "timing-quiesce-ms": "1h" }), [3_600_000, 3_600_000]);
});
