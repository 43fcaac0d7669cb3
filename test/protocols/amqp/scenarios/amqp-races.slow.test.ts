/** Messages and consumers that race with changes of the topology. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { QueueLeaders } from "../../../../src/protocols/amqp/service/stored/queue-leaders.ts";
import { amqpOf } from "../../../../src/protocols/amqp/state/local-amqp.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { cutOff } from "../../../simulation/scenarios/cut-off.ts";
import { numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import type { RawClient } from "../support/raw-client.ts";
import { at, exchangeSpec, messageTo, toQueue } from "../support/specs.ts";
import { connectAmqp } from "./connect-amqp.ts";
import { call, ScenarioQueue } from "./stored-queue-support.ts";
import { ScenarioConnection } from "./temporary-queue-support.ts";

const by = { call, connection: undefined };
const MESSAGES = [{ message: messageTo(""), delayMs: 0 }];

const routingOf = (broker: SimBroker | undefined) => broker?.routing ?? assert.fail("the broker runs");
const topologyOf = (broker: SimBroker | undefined) => routingOf(broker).amqp.topology;
const succeeds = (request: Promise<unknown>): Promise<boolean> =>
  request.then(
    () => true,
    () => false,
  );
const othersOf = ({ brokers, controller }: Scenario) =>
  brokers.filter((broker) => broker !== controller) as [SimBroker, SimBroker];

async function publish(client: RawClient, exchange: string, routingKey = "old"): Promise<string> {
  const answer = new Promise<string>((resolve) => {
    client.onMethod = ({ kind }) => {
      resolve(kind);
      return true;
    };
  });
  client.publish(1, "0", { exchange, routingKey });
  return await answer;
}

for (const condition of ["ifEmpty", "ifUnused"] as const) {
  test(`of a deletion with ${condition} and a simultaneous use, exactly one succeeds`, () =>
    Scenario.run(async (scenario) => {
      const outcomes = new Set<boolean>();
      for (const step of numbers(12)) {
        const queue = await ScenarioQueue.declare(scenario, `q${step}`);
        const [one, two] = queue.followers;
        const target = queue.on(two);
        await queue.publish([0], { through: two });
        await target.purge(call);
        await Promise.all([one, two].map((broker) => topologyOf(broker).catchUp(call)));
        const use = async () =>
          condition === "ifUnused" ? queue.consume(two) : assert.equal((await target.publish(MESSAGES, call)).size, 0);
        const remove = () =>
          topologyOf(one).deleteQueue(target.spec, { ifEmpty: false, ifUnused: false, [condition]: true }, by);
        const [isUsed, isDeleted] = await Promise.all([
          succeeds(scenario.sleep(step ** 2 / 4).then(use)),
          succeeds(scenario.sleep(3).then(remove)),
        ]);
        assert.notEqual(isUsed, isDeleted, `step ${step}`);
        if (!isDeleted) await queue.publish([1]);
        outcomes.add(isDeleted);
      }
      assert.equal(outcomes.size, 2);
    }));
}

test("the next leader of a closed queue admits no message, and completes the deletion", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const [broker] = queue.followers;
    const [routing, target] = [routingOf(broker), queue.on(broker)];
    const info = amqpOf(routing.view).queue(at("q")) ?? assert.fail();
    await new QueueLeaders(routing, () => info, info).ask(
      0,
      { kind: "close", ifEmpty: true, ifUnused: false },
      call.signal,
    );
    queue.leader?.process?.die();

    assert.equal((await target.publish(MESSAGES, call)).size, 1);
    assert.equal(topologyOf(broker).queue(at("q")), undefined);
  }));

test("a broker without a controller confirms no message that misses a newer binding", (t) =>
  Scenario.run(
    async (scenario) => {
      const [controller = assert.fail(), [near, far]] = [scenario.controller, othersOf(scenario)];
      await routingOf(controller).admin.createTopic({
        name: "near",
        replicas: 1,
        placements: [[routingOf(near).view.self]],
      });
      await ScenarioQueue.declare(scenario, "old", { "x-quire-topic": "near" });
      const added = await ScenarioQueue.declare(scenario, "new");
      await topologyOf(near).bind(toQueue("amq.fanout", "old"), by);
      const client = await connectAmqp(scenario, far);
      await client.call(1, "confirm.select");
      assert.equal(await publish(client, "amq.fanout"), "basic.ack");

      // The controller does not notice the broken link, and therefore stays at its end.
      t.mock.method(routingOf(controller).view, "linkHealthOf", () => "intact");
      const heal = cutOff(scenario, far, [controller]);
      await topologyOf(near).bind(toQueue("amq.fanout", "new"), by);
      assert.equal(await publish(client, "amq.fanout"), "basic.nack");
      const startMs = scenario.nowMs;
      assert.equal(await publish(client, "amq.fanout"), "basic.nack");
      assert.ok(scenario.nowMs - startMs < SECOND_MS);
      assert.equal(await publish(client, ""), "basic.ack");

      await scenario.sleep(2 * SECOND_MS);
      const waiting = publish(client, "amq.fanout");
      heal();
      assert.equal(await waiting, "basic.ack");
      assert.equal((await added.on(near).count(call)).ready, 1);
    },
    {},
    { listeners: ["amqp"] },
  ));

async function confirming(scenario: Scenario, broker: SimBroker): Promise<RawClient> {
  const client = await connectAmqp(scenario, broker);
  await client.call(1, "confirm.select");
  assert.equal(await publish(client, "amq.fanout"), "basic.ack");
  return client;
}

test("when the controller dies, confirms of a named exchange go on after the election", () =>
  Scenario.run(
    async (scenario) => {
      const [broker] = othersOf(scenario);
      await ScenarioQueue.declare(scenario, "old");
      await topologyOf(broker).bind(toQueue("amq.fanout", "old"), by);
      const client = await confirming(scenario, broker);
      scenario.controller?.process?.die();
      for (const _ of numbers(40)) {
        const startMs = scenario.nowMs;
        assert.equal(await publish(client, "amq.fanout"), "basic.ack");
        assert.ok(scenario.nowMs - startMs < 4 * SECOND_MS);
        await scenario.sleep(200);
      }
    },
    {},
    { listeners: ["amqp"] },
  ));

test("with amqp.confirmNeeds=nothing, a broker without a controller confirms with the bindings that it knows", () =>
  Scenario.run(
    async (scenario) => {
      const [controller = assert.fail(), [near, far]] = [scenario.controller, othersOf(scenario)];
      await routingOf(controller).admin.createTopic({
        name: "near",
        replicas: 1,
        placements: [[routingOf(near).view.self]],
      });
      await ScenarioQueue.declare(scenario, "old", { "x-quire-topic": "near" });
      await topologyOf(near).bind(toQueue("amq.fanout", "old"), by);
      const client = await confirming(scenario, far);
      cutOff(scenario, far, [controller]);
      await scenario.sleep(2 * SECOND_MS);
      assert.equal(await publish(client, "amq.fanout"), "basic.ack");
    },
    {},
    { listeners: ["amqp"], flags: { "amqp-confirm-needs": "nothing" } },
  ));

for (const [needs, answer] of [
  ["controller", "basic.ack"],
  ["all-brokers", "basic.nack"],
] as const) {
  test(`with amqp.confirmNeeds=${needs}, a message for a temporary queue on a broker out of reach gets ${answer}`, () =>
    Scenario.run(
      async (scenario) => {
        const [near, far] = othersOf(scenario);
        const client = await confirming(scenario, near);
        const heal = cutOff(scenario, far, [near]);
        await scenario.sleep(10 * SECOND_MS);
        const owner = new ScenarioConnection(far);
        const queue = await owner.declare("tap");
        await owner.bind("tap", "amq.fanout");
        assert.deepEqual([await publish(client, "amq.fanout"), await publish(client, "", "tap")], [answer, answer]);

        heal();
        await scenario.until(() => routingOf(near).view.isAlive(routingOf(far).view.self));
        await scenario.sleep(2 * SECOND_MS);
        assert.deepEqual([await publish(client, "amq.fanout"), (await queue.count(call)).ready], ["basic.ack", 1]);
      },
      {},
      { listeners: ["amqp"], flags: { "amqp-confirm-needs": needs } },
    ));
}

test("a change outlasts the lease of a broker that is out of reach, and does not wait for one without a lease", () =>
  Scenario.run(async (scenario) => {
    const [near, far] = othersOf(scenario);
    cutOff(scenario, far, [near]);
    await scenario.sleep(10 * SECOND_MS);
    await topologyOf(near).catchUp(call);
    await scenario.sleep(2 * SECOND_MS);
    await topologyOf(far).catchUp(call);
    cutOff(scenario, far);

    await topologyOf(near).declareExchange(exchangeSpec("x"), by);
    assert.equal(topologyOf(far).isCurrent, false);
    const startMs = scenario.nowMs;
    await topologyOf(near).declareExchange(exchangeSpec("y"), by);
    assert.ok(scenario.nowMs - startMs < SECOND_MS / 4);
  }));
