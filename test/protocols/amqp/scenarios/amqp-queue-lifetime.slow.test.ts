/** The end of a stored queue, and changes of its rules, lose no message that is still owed. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { finish } from "../../../../src/base/scheduler/sliced.ts";
import { amqpLimits } from "../../../../src/protocols/amqp/model/amqp-limits.ts";
import type { StoredQueue } from "../../../../src/protocols/amqp/service/stored/stored-queue.ts";
import { amqpOf } from "../../../../src/protocols/amqp/state/local-amqp.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { hang, numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { at, messageTo, policySpec, queueSpec } from "../support/specs.ts";
import { connectAmqp } from "./connect-amqp.ts";
import { call, ScenarioQueue, valuesOf } from "./stored-queue-support.ts";

const by = { call, connection: undefined };
const TO_TARGET = { "x-dead-letter-exchange": "", "x-dead-letter-routing-key": "target" };
const AUTO_DELETE = { queue: "q", durable: true, autoDelete: true };

const refuse = () => Promise.reject(new QuireError("NOT_READY", "no controller"));
const topologyOf = (broker: SimBroker | undefined) => broker?.routing?.amqp.topology ?? assert.fail("the broker runs");
const knowing = ({ brokers }: Scenario): number =>
  brokers.filter(({ routing }) => routing && amqpOf(routing.view).queue(at("q"))).length;
const withListeners = (script: (scenario: Scenario, brokers: [SimBroker, SimBroker, SimBroker]) => Promise<void>) =>
  Scenario.run(
    (scenario) => script(scenario, scenario.brokers as [SimBroker, SimBroker, SimBroker]),
    {},
    { listeners: ["amqp"] },
  );

async function fullTarget(scenario: Scenario) {
  const topology = topologyOf(scenario.controller);
  await topology.setPolicy(policySpec("full", "target", { "max-length": 0, overflow: "reject-publish" }), by);
  return {
    topology,
    target: await ScenarioQueue.declare(scenario, "target"),
    makeRoom: () => topology.deletePolicy(at("full"), by),
  };
}

test("a queue expires only after its dead letters have arrived, also those in other partitions of an adopted topic", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      const { target, makeRoom } = await fullTarget(scenario);
      const delaying = { ...TO_TARGET, "x-message-ttl": 1_000, "x-expires": 2_000 };
      const own = await ScenarioQueue.declare(scenario, "own", delaying);
      await own.publish([1]);
      const adopting = await ScenarioQueue.declare(scenario, "adopting", { ...delaying, "x-quire-topic": topic.name });
      await topic.send(2, { partition: 1 });
      await scenario.sleep(20 * SECOND_MS);
      await makeRoom();
      await scenario.until(() => !own.exists && !adopting.exists);
      assert.deepEqual(valuesOf(await target.getAll()).sort(), [1, 2]);
    },
    { partitions: 2 },
  ));

test("a purge and a deletion wait for dead letters, and only a deletion without conditions gives up on them", () =>
  Scenario.run(async (scenario) => {
    const { topology, target, makeRoom } = await fullTarget(scenario);
    const stuck = await ScenarioQueue.declare(scenario, "stuck", { ...TO_TARGET, "x-message-ttl": 0 });
    await stuck.publish([0]);
    await assert.rejects(topology.deleteQueue(at("stuck"), { ifUnused: false, ifEmpty: true }, by), /not empty/);
    await stuck.delete();

    const queue = await ScenarioQueue.declare(scenario, "q", { ...TO_TARGET, "x-message-ttl": 0 });
    const count = amqpLimits.dyingMessages + 10;
    await queue.publish(numbers(count));
    await Promise.all([
      queue
        .on()
        .purge(call)
        .then(() => queue.delete()),
      scenario.sleep(SECOND_MS).then(makeRoom),
    ]);
    assert.equal((await target.on().count(call)).ready, count);
  }));

test("a declaration at the moment of the expiry leaves a queue that keeps the next message", () =>
  Scenario.run(async (scenario) => {
    for (const lateMs of numbers(12)) {
      const [name, options] = [`q${lateMs}`, { "x-expires": 2_000 }];
      const queue = await ScenarioQueue.declare(scenario, name, options);
      const topology = topologyOf(queue.leader);
      await Promise.all([topology.inspectQueue(at(name), by), scenario.sleep(1_998 + lateMs)]);
      await topology.declareQueue(queueSpec(name, options), by);
      await queue.publish([1]);
      assert.deepEqual(valuesOf(await queue.getAll()), [1]);
    }
  }));

test("the next leader completes an expiry that its predecessor has decided", (context) =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { "x-expires": 30 * SECOND_MS });
    const deletion = context.mock.method(topologyOf(queue.leader), "deleteQueue", hang);
    await scenario.until(() => deletion.mock.callCount() > 0);
    queue.leader?.process?.die();
    await scenario.until(() => !queue.exists, 15 * SECOND_MS);
  }));

test("a queue whose expiry is decided is deleted, although the first attempt fails and its policy is removed", (context) =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const topology = topologyOf(queue.leader);
    context.mock.method(
      topology,
      "deleteQueue",
      () => topology.deletePolicy(at("p"), by).then(() => scenario.sleep(500).then(refuse)),
      { times: 1 },
    );
    await topology.setPolicy(policySpec("p", "q", { expires: SECOND_MS }), by);
    await scenario.until(() => !queue.exists, 15 * SECOND_MS);
  }));

test("if-empty keeps a queue whose message has become a dead letter just before the decision", (context) =>
  Scenario.run(async (scenario) => {
    const { topology } = await fullTarget(scenario);
    const queue = await ScenarioQueue.declare(scenario, "q", { ...TO_TARGET, "x-message-ttl": 0 });
    context.mock.method(queue.on(scenario.controller) as StoredQueue, "awaitDeadLetters", () =>
      queue.publish([1]).then(() => true),
    );
    await assert.rejects(topology.deleteQueue(at("q"), { ifUnused: false, ifEmpty: true }, by), /not empty/);
  }));

test("x-expires and if-empty wait for delayed messages, but not for those that arrive afterwards", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { "x-expires": 2 * SECOND_MS });
    await queue.publish([1], { delayMs: 10 * SECOND_MS });
    await assert.rejects(
      topologyOf(queue.leader).deleteQueue(at("q"), { ifUnused: false, ifEmpty: true }, by),
      /not empty: delayed/,
    );
    await scenario.sleep(8 * SECOND_MS);
    const consumer = await queue.consume(queue.followers[0]);
    await scenario.until(() => consumer.values.length === 1);

    await queue.publish([2], { delayMs: 10 * SECOND_MS });
    await consumer.subscription.close();
    await scenario.sleep(8 * SECOND_MS);
    await queue.publish([3], { delayMs: 60 * SECOND_MS });
    await scenario.until(() => !queue.exists, 5 * SECOND_MS);
  }));

test("a durable auto-delete queue keeps a delayed message for a consumer that returns in time", () =>
  withListeners(async (scenario, [broker]) => {
    const client = await connectAmqp(scenario, broker);
    await client.call(1, "queue.declare", AUTO_DELETE);
    await client.call(1, "basic.consume", { queue: "q", consumerTag: "c" });
    const queue = topologyOf(broker).queue(at("q")) ?? assert.fail();
    await queue.publish([{ message: messageTo(""), delayMs: 5 * SECOND_MS }], call);
    await client.call(1, "basic.cancel", { consumerTag: "c" });
    await scenario.sleep(3 * SECOND_MS);
    await client.call(1, "queue.declare", AUTO_DELETE);
    await client.call(1, "basic.consume", { queue: "q", consumerTag: "c" });
    await client.next(1, "basic.deliver");
    await client.call(1, "basic.cancel", { consumerTag: "c" });
    assert.equal(knowing(scenario), 0);
  }));

test("a TTL from a policy spares the backlog, also at the next leader", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    await queue.publish([1]);
    await scenario.sleep(SECOND_MS);
    await topologyOf(scenario.controller).setPolicy(policySpec("p", "q", { "message-ttl": 500 }), by);
    await queue.publish([2]);
    queue.leader?.process?.die();
    await scenario.sleep(5 * SECOND_MS);
    assert.deepEqual(valuesOf(await queue.getAll()), [1]);
  }));

test("a durable auto-delete queue is gone on all brokers when its last consumer is cancelled, and so is its auto-delete exchange", () =>
  withListeners(async (scenario, [first, second, third]) => {
    const [one, two] = [await connectAmqp(scenario, first), await connectAmqp(scenario, second)];
    await one.call(1, "exchange.declare", { exchange: "x", type: "fanout", autoDelete: true });
    await one.call(1, "queue.declare", AUTO_DELETE);
    await one.call(1, "queue.bind", { queue: "q", exchange: "x" });
    for (const client of [one, two]) await client.call(1, "basic.consume", { queue: "q", consumerTag: "c" });
    await one.call(1, "channel.close");
    assert.equal(knowing(scenario), 3);
    await two.call(1, "basic.cancel", { consumerTag: "c" });
    assert.deepEqual([knowing(scenario), topologyOf(third).exchange(at("x"))], [0, undefined]);

    await two.call(1, "queue.declare", AUTO_DELETE);
    await two.call(1, "basic.consume", { queue: "q" });
    two.close();
    await scenario.until(() => knowing(scenario) === 0, 2 * SECOND_MS);
  }));

test("durable auto-delete and server-named queues survive a restart with their bindings, and the first ends if its consumer stays away", () =>
  withListeners(async (scenario, brokers) => {
    const before = await connectAmqp(scenario, brokers[0]);
    const names: string[] = [];
    for (const declared of [AUTO_DELETE, { durable: true }]) {
      names.push((await before.call(1, "queue.declare", declared)).queue);
      await before.call(1, "queue.bind", { exchange: "amq.fanout" });
    }
    await before.call(1, "basic.consume", { queue: "q" });
    before.publish(1, "", { exchange: "amq.fanout" });
    await before.next(1, "basic.deliver");
    for (const broker of brokers) {
      broker.stop();
      await scenario.until(() => !broker.isRunning);
    }
    for (const broker of brokers) broker.start();
    await scenario.sleep(20 * SECOND_MS);

    const after = await connectAmqp(scenario, brokers[1]);
    after.publish(1, "", { exchange: "amq.fanout" });
    for (const queue of names)
      assert.equal((await after.call(1, "queue.declare", { queue, passive: true })).messageCount, 2);
    await scenario.sleep(amqpLimits.reconnectMs + 5 * SECOND_MS);
    assert.deepEqual(
      finish(topologyOf(brokers[2]).queues("/")).map(({ spec }) => spec.name),
      names.slice(1),
    );
  }));
