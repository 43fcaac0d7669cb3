import assert from "node:assert/strict";
import { test } from "node:test";
import { atEveryStep, STEP_FAULTS } from "./every-step.ts";
import { FlowStage } from "./flow-stage.ts";
import { GROUP, SECOND_MS } from "./scenario.ts";

for (const fault of STEP_FAULTS) {
  test(`a flow is written once and its parent runs once with all results, after "${fault.action}" of the ${fault.victim} at any step`, () =>
    atEveryStep({ ...fault, stride: 37 }, async ({ scenario, client, underFault }) => {
      const stage = await FlowStage.open(scenario, client);
      await Promise.all([stage.workParents({ strict: true }), stage.workChildren()]);
      // The first transaction creates the coordinators.
      await stage.send(0, []);
      await stage.expect([0, []]);
      await underFault(async () => {
        await stage.send(1, [2, 3, 4]);
        await scenario.until(() => stage.runs.length > 0);
      });
      await stage.expect([1, [20, 30, 40]]);
      const [parents, children] = await Promise.all([client.queue.describe(), stage.parts.queue(GROUP).describe()]);
      assert.deepEqual([parents.totals.done, parents.delayed, parents.dead, children.totals.done], [2, 0, 0, 3]);
    }));
}

test("a half-finished flow goes on after all brokers were killed", () =>
  FlowStage.run(async (stage) => {
    await Promise.all([stage.workParents(), stage.workChildren()]);
    await stage.send(1, [2, { value: 3, delayMs: 20 * SECOND_MS }]);
    await stage.expect();
    for (const broker of stage.scenario.brokers) broker.process?.die();
    await stage.scenario.sleep(SECOND_MS);
    for (const broker of stage.scenario.brokers) broker.start();
    await stage.expect([1, [20, 30]]);
  }));
