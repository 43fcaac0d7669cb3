import assert from "node:assert/strict";
import { test } from "node:test";
import { cutOff } from "../../../simulation/scenarios/cut-off.ts";
import { assertBetween, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { Closed, RawClient } from "../support/raw-client.ts";

test("a broker that has long been cut off ends a CONNECT within a second", () =>
  Scenario.run(
    async (scenario, { process }) => {
      const broker = scenario.brokers[0] ?? assert.fail();
      const { connectSocket } = scenario.network.portsOf(process);
      const connect = (clientId: string) =>
        new RawClient(connectSocket(`${broker.machine.name}:1883`)).connect({ clientId });
      await connect("early");
      cutOff(scenario, broker);
      await scenario.sleep(12 * SECOND_MS);
      const beganMs = scenario.nowMs;
      await assert.rejects(connect("late"), Closed);
      assertBetween(scenario.nowMs - beganMs, 0, SECOND_MS);
    },
    {},
    { listeners: ["mqtt"] },
  ));
