import assert from "node:assert/strict";
import { test } from "node:test";
import { WorkerShare } from "../../../../src/core/broker/queues/worker-share.ts";

test("jobs are spread evenly, except while a group is busy", () => {
  const share = new WorkerShare();
  const at = (nowMs: number, servings: number): number => {
    share.advance(nowMs);
    for (let left = servings; left > 0; left--) share.served();
    return share.of(20, 1_000);
  };
  assert.deepEqual(
    [at(1_000, 50), at(1_100, 1), at(1_300, 0), at(1_600, 0), at(1_700, 60), at(9_000, 0)],
    [1, 10, 10, 1, 10, 1],
  );
  assert.equal(share.of(1_000, 4), 250);
});
