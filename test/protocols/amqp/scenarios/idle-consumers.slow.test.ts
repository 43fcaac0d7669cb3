import assert from "node:assert/strict";
import { test } from "node:test";
import { LocalQueue } from "../../../../src/core/broker/queues/local-queue.ts";
import { amqpLimits } from "../../../../src/protocols/amqp/model/amqp-limits.ts";
import { numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { ScenarioQueue } from "./stored-queue-support.ts";

test("one of many consumers renews rarely while it is idle, gets a message at once, and then renews often", (t) =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const [broker] = queue.followers;
    for (const _ of numbers(amqpLimits.shortLeaseConsumers))
      broker.routing?.amqp.temporary.consumers.add("/", () => assert.fail());
    const consumer = await queue.consume(broker);
    await scenario.sleep(SECOND_MS);
    const renewals = t.mock.method(LocalQueue.prototype, "renew").mock;
    await scenario.sleep(amqpLimits.leaseMs + 5 * SECOND_MS);
    assert.equal(renewals.callCount(), 0);
    await queue.publish([1]);
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(consumer.values, [1]);
    await scenario.sleep(amqpLimits.leaseMs / 3);
    assert.ok(renewals.callCount() > 0);
  }));
