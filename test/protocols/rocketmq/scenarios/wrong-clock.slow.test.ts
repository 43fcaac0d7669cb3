import assert from "node:assert/strict";
import { test } from "node:test";
import { ResponseCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { DAY_MS, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { runGroupScenario } from "./group-scenario.ts";

test("a delay that arrives before the broker knows the time does not count from its wrong clock", () =>
  runGroupScenario(async ({ scenario, topic, consumer }) => {
    const [first, second, third] = scenario.brokers;
    for (const { process } of scenario.brokers) process?.die();
    first?.machine.adjustWallClock(9 * DAY_MS);
    first?.start();
    second?.start();
    await scenario.until(() => first?.routing?.view.ready);
    const sending = consumer("a", { nodeId: 1 }).client.send("jobs", "1", { properties: { DELAY: "1" } });
    await scenario.sleep(SECOND_MS);
    third?.start();
    assert.equal((await sending).code, ResponseCode.SUCCESS);
    await scenario.until(async () => [...(await topic.offsets("latest")).values()].includes(1));
  }));
