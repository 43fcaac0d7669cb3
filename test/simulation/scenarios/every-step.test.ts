import assert from "node:assert/strict";
import { test } from "node:test";
import { atEveryStep } from "./every-step.ts";

test("a scenario that fails after a fault names the step and how to replay it", () =>
  assert.rejects(
    atEveryStep(
      { action: "kill", victim: "leader", stride: 1, repairAfterMs: 0 },
      async ({ client, leader, underFault }) => {
        const before = leader.process;
        await underFault(() => client.topic.send(0));
        assert.ok(leader.process === before, "the leader has lived");
      },
    ),
    /after "kill" of the leader at step 1: .*the leader has lived.*replay: TEST_STEP=1 node/s,
  ));
