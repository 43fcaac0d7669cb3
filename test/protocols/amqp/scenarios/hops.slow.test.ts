import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { LocalQueue } from "../../../../src/core/broker/queues/local-queue.ts";
import { numbers, Scenario } from "../../../simulation/scenarios/scenario.ts";
import { queueSpec } from "../support/specs.ts";
import { call, ScenarioQueue } from "./stored-queue-support.ts";

test("a client-local queue prefers the broker of its declaration as leader, and other queues take turns", () =>
  Scenario.run(async (scenario) => {
    const connection = { id: "client", closed: new AbortController().signal };
    for (const { nodeId, routing = assert.fail() } of scenario.brokers) {
      const preferredOf = async (name: string, table: object): Promise<number | undefined> => {
        const spec = queueSpec(`${name}-${nodeId}`, table);
        const { topic = "" } = (await routing.amqp.topology.declareQueue(spec, { call, connection })).queue;
        return routing.view.partition({ topic, partition: 0 })?.replicas[0]?.nodeId;
      };
      assert.equal(await preferredOf("local", { "x-queue-leader-locator": "client-local" }), nodeId);
      assert.equal(await preferredOf("master", { "x-queue-master-locator": "client-local" }), nodeId);
      const others = [];
      for (const name of ["a", "b", "c"])
        others.push(await preferredOf(name, { "x-queue-leader-locator": "balanced" }));
      assert.deepEqual(others.sort(), [1, 2, 3]);
    }
  }));

test("a queue can be declared again with another locator or without one, and keeps its replicas", () =>
  Scenario.run(async (scenario) => {
    const connection = { id: "client", closed: new AbortController().signal };
    const tables = [{ "x-queue-leader-locator": "client-local" }, { "x-queue-leader-locator": "balanced" }, {}];
    for (const [at, original] of tables.entries()) {
      const placements = new Set<string>();
      for (const { routing = assert.fail() } of scenario.brokers)
        for (const table of [original, ...tables]) {
          const { queue } = await routing.amqp.topology.declareQueue(queueSpec(`q${at}`, table), { call, connection });
          const { replicas } = routing.view.partition({ topic: queue.topic ?? "", partition: 0 }) ?? assert.fail();
          placements.add(JSON.stringify(replicas));
        }
      assert.equal(placements.size, 1);
    }
  }));

test("acknowledgements in quick succession share their messages to the leader, and a close requeues none of them", (t) =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const [broker] = queue.followers;
    await queue.publish(numbers(100));
    const consumer = await queue.consume(broker, { prefetch: 500 });
    await scenario.until(() => consumer.seen.length === 100);
    const acknowledge = async (count: number): Promise<void> => {
      for (const delivery of consumer.unsettled.slice(0, count)) {
        await scenario.sleep(1);
        void consumer.settle("ack", [delivery]);
      }
    };

    const offers = t.mock.method(LocalQueue.prototype, "offer").mock;
    await acknowledge(50);
    assert.ok(offers.callCount() <= 5, `${offers.callCount()} messages have reached the leader`);
    assert.deepEqual(await queue.on(broker).count(call), { ready: 0, unacknowledged: 50, consumers: 1 });
    await acknowledge(5);
    await consumer.subscription.close();
    assert.deepEqual(await queue.on(broker).count(call), { ready: 45, unacknowledged: 0, consumers: 0 });
    assert.deepEqual(consumer.ends, []);
  }));

test("the credit of a small prefetch does not wait for the acknowledgements", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    await queue.publish(numbers(100));
    const consumer = await queue.consume(queue.followers[0], { prefetch: 1, handle: async () => "ack" });
    const beganMs = scenario.nowMs;
    await scenario.until(() => consumer.seen.length === 100);
    const meanMs = (scenario.nowMs - beganMs) / 100;
    assert.ok(meanMs < 10, `a message takes ${meanMs} ms of simulated time`);
  }));

test("acknowledgements do not linger if the group's limit makes the next message wait for them", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const [broker] = queue.followers;
    const { queues, queuesAdmin } = scenario.controller?.routing ?? assert.fail();
    const { topic, name } = queues.view.groups().find(({ amqp }) => amqp?.name === "q") ?? assert.fail();
    const settings = { concurrencyMax: 1 };
    await queuesAdmin.changeQueues({ kind: "configure-queue", topic, name, create: undefined, settings });
    await queue.publish(numbers(50));
    const consumer = await queue.consume(broker, { handle: async () => "ack" });
    await scenario.until(() => consumer.seen.length > 0);
    const beganMs = scenario.nowMs;
    await scenario.until(() => consumer.seen.length === 50);
    const meanMs = (scenario.nowMs - beganMs) / 50;
    assert.ok(meanMs < 17, `a message takes ${meanMs} ms of simulated time`);
  }));

test("lingering acknowledgements count if the consumer then loses its permission", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    await queue.publish(numbers(2));
    const watchers: ((refusal: QuireError) => void)[] = [];
    const whenWithdrawn: typeof call.whenWithdrawn = (_needed, withdrawn) => {
      watchers.push(withdrawn);
      return () => {};
    };
    const consumer = await queue.consume(queue.followers[0], {}, { ...call, whenWithdrawn });
    await scenario.until(() => consumer.seen.length === 2);
    for (const delivery of [...consumer.unsettled]) {
      void consumer.settle("ack", [delivery]);
      await scenario.sleep(1);
    }
    for (const withdrawn of watchers) withdrawn(new QuireError("PERMISSION_DENIED", "the rule is gone"));
    await scenario.sleep(1_000);
    assert.deepEqual(consumer.ends, ["cancelled PERMISSION_DENIED"]);
    assert.deepEqual(await queue.on().count(call), { ready: 0, unacknowledged: 0, consumers: 0 });
  }));
