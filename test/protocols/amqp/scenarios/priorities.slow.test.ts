import assert from "node:assert/strict";
import { test } from "node:test";
import { numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { ScenarioQueue, valuesOf } from "./stored-queue-support.ts";

/** The value of each message is its priority. */
async function publishEach(queue: ScenarioQueue, priorities: readonly number[]): Promise<void> {
  const [through] = queue.followers;
  await Promise.all(priorities.map((priority) => queue.publish([priority], { priority, through })));
}

test("all 256 priorities keep their order through a requeue and a failover, and workers see ten levels", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { "x-max-priority": 255 });
    await publishEach(queue, numbers(256));
    const [far] = queue.followers;
    const consumer = await queue.consume(far, { prefetch: 40 });
    await scenario.until(() => consumer.seen.length === 40);
    await consumer.subscription.close();
    queue.leader?.process?.die();
    await scenario.sleep(10 * SECOND_MS);

    const { quire } = await scenario.connect();
    const group = quire.topic("q").queue("amqp");
    assert.deepEqual((await group.describe()).waitingByPriority, [1, 28, 28, 29, 28, 28, 29, 28, 28, 29]);
    const seen = await queue.getAll(far);
    assert.deepEqual(valuesOf(seen), numbers(256).reverse());
    assert.ok(seen.slice(0, 40).every(({ redelivered }) => redelivered));
  }));

test("a worker gets the level of a message, in the queue's own group and in another one", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { "x-max-priority": 255 });
    const { quire } = await scenario.connect();
    await publishEach(queue, [1, 230]);
    for (const name of ["other", "amqp"]) {
      const levels: number[] = [];
      const worker = await quire.topic("q").work(name, (_value, { priority }) => void levels.push(priority));
      await scenario.until(() => levels.length === 2);
      await worker.close();
      assert.deepEqual(levels, [9, 1]);
    }
  }));

test("an urgent message does not put the backlog of its level in doubt", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { "x-max-priority": 10 });
    await queue.publish(numbers(50), { priority: 9 });
    await queue.publish([100], { priority: 10 });
    const [far] = queue.followers;
    const consumer = await queue.consume(queue.leader ?? assert.fail(), { prefetch: 2 });
    await scenario.until(() => consumer.seen.length === 2);
    await scenario.sleep(100);
    queue.leader?.process?.die();
    await scenario.sleep(15 * SECOND_MS);
    const seen = await queue.getAll(far);
    assert.deepEqual(valuesOf(seen), [100, ...numbers(50)]);
    assert.deepEqual([seen[1]?.redelivered, seen[20]?.redelivered], [true, false]);
  }));

test("a quorum queue orders the priorities from 5 to 31, and treats lower ones like none", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { "x-queue-type": "quorum" });
    await queue.publish([0]);
    for (const priority of [1, 4, 5, 9, 8, 10, 31, 200]) await queue.publish([priority], { priority });
    assert.deepEqual(valuesOf(await queue.getAll()), [31, 200, 10, 9, 8, 5, 0, 1, 4]);
  }));

/** With this maximum, the priorities from 227 to 255 share level 9. */
const ALL_PRIORITIES = { "x-max-priority": 255 };
const INTO_DEAD = { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead" };

test("dead letters of one level are ordered by their exact priorities in their target", () =>
  Scenario.run(async (scenario) => {
    const dead = await ScenarioQueue.declare(scenario, "dead", ALL_PRIORITIES);
    const queue = await ScenarioQueue.declare(scenario, "q", {
      ...ALL_PRIORITIES,
      ...INTO_DEAD,
      "x-message-ttl": 5 * SECOND_MS,
    });
    for (const priority of [240, 230, 250, 245, 235]) await queue.publish([priority], { priority });
    const consumer = await queue.consume(queue.followers[0], { prefetch: 2 });
    await scenario.until(() => consumer.seen.length === 2);
    assert.deepEqual(consumer.values, [250, 245]);
    // The lower three expire first, so the order of arrival in the target is not that of the priorities.
    await scenario.sleep(6 * SECOND_MS);
    await consumer.settle("reject");
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(valuesOf(await dead.getAll()), [250, 245, 240, 235, 230]);
    assert.deepEqual(await queue.getAll(), []);
  }));

test("drop-head drops the oldest messages of one level, and the others keep their exact order after a failover", () =>
  Scenario.run(async (scenario) => {
    const dead = await ScenarioQueue.declare(scenario, "dead");
    const queue = await ScenarioQueue.declare(scenario, "q", { ...ALL_PRIORITIES, ...INTO_DEAD, "x-max-length": 3 });
    const [far] = queue.followers;
    for (const priority of [240, 255, 230, 250]) await queue.publish([priority], { priority });
    await scenario.sleep(SECOND_MS);
    queue.leader?.process?.die();
    await scenario.sleep(10 * SECOND_MS);
    await queue.publish([235], { priority: 235, through: far });
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(valuesOf(await queue.getAll(far)), [250, 235, 230]);
    assert.deepEqual(valuesOf(await dead.getAll(far)), [240, 255]);
  }));
