import assert from "node:assert/strict";
import { test } from "node:test";
import { Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { ScenarioQueue, valuesOf } from "./stored-queue-support.ts";

const flags = { "parking-open-replicas-max": "0", "parking-idle-ms": "1000" };

const parking = (script: (scenario: Scenario) => Promise<void>) => Scenario.run(script, {}, { flags });

/** The scenario has a topic of its own beside the queue. */
const untilParked = (scenario: Scenario): Promise<void> =>
  scenario.until(() => scenario.brokers.every(({ replicas }) => replicas?.parked.size === 2));

test("a parked queue confirms a message, answers a get and serves a consumer through every broker", () =>
  parking(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { "x-max-length": 100 });
    for (const [value, through] of scenario.brokers.entries()) {
      await untilParked(scenario);
      await queue.publish([value], { through });
      await untilParked(scenario);
      assert.deepEqual(valuesOf(await queue.getAll(through)), [value]);
    }
    await queue.publish([3]);
    await untilParked(scenario);
    const consumer = await queue.consume(scenario.brokers[2] ?? assert.fail(), { prefetch: 1 });
    await scenario.until(() => consumer.seen.length === 1, SECOND_MS);
  }));

test("a message with an expiration leaves a parked queue on time", () =>
  parking(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", {});
    const { quire } = await scenario.connect();
    const countWaiting = async (): Promise<number> => (await quire.topic("q").queue("amqp").describe()).waiting;
    const endMs = scenario.nowMs + 60 * SECOND_MS;
    await queue.publish([1], { expiration: "60000" });
    await untilParked(scenario);
    await scenario.sleep(endMs - 3 * SECOND_MS - scenario.nowMs);
    assert.equal(await countWaiting(), 1);
    await scenario.sleep(5 * SECOND_MS);
    assert.equal(await countWaiting(), 0);
  }));
