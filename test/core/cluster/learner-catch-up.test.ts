import assert from "node:assert/strict";
import { test } from "node:test";
import { LearnerCatchUp } from "../../../src/core/cluster/learner-catch-up.ts";
import { id, rid } from "./examples.ts";

test("under load, a learner has caught up when it keeps pace with the leader", () => {
  const leader = {
    replicaSetId: id(1),
    log: { lastIndex: 1_000 },
    commitIndex: 990,
    match: 10 as number | undefined,
    matchOf: () => leader.match,
  };
  const catchUp = new LearnerCatchUp(2_000);
  const isCaughtUp = (nowMs: number): boolean =>
    catchUp.isCaughtUp(leader as unknown as Parameters<LearnerCatchUp["isCaughtUp"]>[0], rid(9), nowMs);
  assert.equal(isCaughtUp(0), false);
  leader.match = 900;
  leader.log.lastIndex = 3_000;
  leader.commitIndex = 2_990;
  assert.equal(isCaughtUp(10_000), false, "the round is not over");
  leader.match = 1_500;
  assert.equal(isCaughtUp(20_000), false, "a slow round is followed by another one");
  leader.match = 3_100;
  leader.log.lastIndex = 4_000;
  leader.commitIndex = 3_990;
  assert.equal(isCaughtUp(21_000), true, "a quick round is enough");
  leader.match = undefined;
  assert.equal(isCaughtUp(22_000), false);
  leader.match = 3_990;
  assert.equal(isCaughtUp(23_000), true, "the learner has all committed entries");
});
