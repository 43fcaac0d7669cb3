import assert from "node:assert/strict";
import { test } from "node:test";
import { describeWait } from "../../../src/base/topics/partition-wait.ts";

test("a wait names as much as is known", () => {
  const waits = [{ partition: 1, offset: 5_000, remaining: 1_200 }, { partition: 1, offset: 0 }, { partition: 1 }];
  assert.deepEqual(waits.map(describeWait), [
    "waits for partition 1 to reach offset 5,000 (1,200 to go)",
    "waits for partition 1 to reach offset 0",
    "waits for partition 1 to hand over its keys",
  ]);
});
