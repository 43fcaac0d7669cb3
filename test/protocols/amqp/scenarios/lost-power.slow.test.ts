import assert from "node:assert/strict";
import { test } from "node:test";
import { Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { ScenarioQueue } from "./stored-queue-support.ts";

test("a single active consumer loses its place if its broker is back from a power cut before the leader misses it", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { "x-single-active-consumer": true });
    const [first = assert.fail(), second] = queue.followers;
    await queue.consume(first, { prefetch: 0 });
    await scenario.sleep(SECOND_MS);
    first.machine.losePower();
    first.start();
    await scenario.until(() => first.routing?.view.ready);
    const successor = await queue.consume(second);
    await scenario.sleep(25 * SECOND_MS);
    await queue.publish([1]);
    await scenario.sleep(SECOND_MS / 2);
    assert.deepEqual(successor.values, [1]);
  }));
