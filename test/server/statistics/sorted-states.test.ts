import assert from "node:assert/strict";
import { test } from "node:test";
import type { Snapshot } from "../../../src/server/statistics/snapshot.ts";
import { SortedStates } from "../../../src/server/statistics/sorted-states.ts";
import { immediateLane } from "../../support/immediate-lane.ts";

test("the queue groups of one topic are found without a look at the thousands of others", () => {
  let looks = 0;
  const queues = Array.from({ length: 20_000 }, (_, at) => ({
    waiting: at,
    get info() {
      looks++;
      return { topic: `t${10_000 + Math.floor(at / 2)}` };
    },
  }));
  const sorted = new SortedStates({ queues } as unknown as Snapshot, immediateLane, {
    ofTopic: () => undefined,
    ofQueue: () => undefined,
  });
  const waitingIn = (topic: string): number[] => sorted.queuesOf(topic, "waiting").map(({ waiting }) => waiting);
  assert.deepEqual(["t10000", "t10700", "t19999", "t1070"].map(waitingIn), [
    [1, 0],
    [1_401, 1_400],
    [19_999, 19_998],
    [],
  ]);
  assert.ok(looks < 200, `${looks} looks`);
});
