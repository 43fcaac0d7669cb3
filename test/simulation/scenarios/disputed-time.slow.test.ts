/** Broker 1 has a clock of the future, broker 2 a right one, and broker 3 is down. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DAY_MS, MINUTE_MS, Scenario, SECOND_MS } from "./scenario.ts";

test("a restarted broker whose clock is right accepts valid tokens, although its only peer is days ahead", () =>
  Scenario.run(
    async (scenario) => {
      const [wrong, right, down] = scenario.brokers;
      assert.ok(wrong && right && down);
      const { security } = (await scenario.connect({ allowPlaintext: true })).quire;
      await security.createUser("app", { password: "a long enough password" });
      await security.changeRules({
        add: [{ principal: "user:app", operation: "write", resource: "topic", name: "*" }],
      });
      const { secret: token } = await security.createToken({ user: "app", lifetimeMs: DAY_MS });
      wrong.machine.adjustWallClock(9 * DAY_MS);
      await scenario.sleep(MINUTE_MS + 5 * SECOND_MS);
      for (const { process } of [right, down]) process?.die();
      right.start();
      await scenario.until(() => scenario.leader && scenario.controller);
      await scenario.sleep(3 * SECOND_MS);

      const { topic } = await scenario.connect({ brokers: [right.address], token, allowPlaintext: true });
      await topic.send(1);
      assert.ok(Math.abs((right.routing?.time.now().latestMs ?? 0) - scenario.nowMs) < MINUTE_MS);
    },
    {},
    { flags: { "auth-mode": "optional", "auth-allow-plaintext": "true" } },
  ));
