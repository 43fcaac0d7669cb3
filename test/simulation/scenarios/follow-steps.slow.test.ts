import assert from "node:assert/strict";
import { test } from "node:test";
import { atEveryStep, STEP_FAULTS } from "./every-step.ts";
import { FollowProgram } from "./follow-program.ts";
import { numbers, SECOND_MS } from "./scenario.ts";

const RECORDS = 4;

for (const fault of STEP_FAULTS) {
  test(`Follow loses, doubles and reorders nothing after "${fault.action}" of the ${fault.victim} at any step`, () =>
    atEveryStep({ ...fault, stride: 7 }, async ({ scenario, client: { topic }, accepting, underFault }) => {
      await topic.send(-1);
      const program = await underFault(async () => {
        const started = new FollowProgram(scenario, accepting);
        await scenario.until(() => (started.offsets[0] ?? -1) >= 0);
        for (const value of numbers(RECORDS)) await topic.send(value);
        await scenario.until(() => started.records.length >= RECORDS);
        return started;
      });
      await topic.send(RECORDS);
      await scenario.until(() => program.records.length > RECORDS);
      await scenario.sleep(SECOND_MS);
      assert.deepEqual(program.values, numbers(RECORDS + 1));
      if (fault.victim === "leader") assert.equal(program.streams, 1, "the failover is invisible");
    }));
}
