/** Declarations through different brokers, while brokers lag, stall and fail. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Permission } from "../../../../src/base/access/access.ts";
import { finish } from "../../../../src/base/scheduler/sliced.ts";
import { amqpLimits } from "../../../../src/protocols/amqp/model/amqp-limits.ts";
import type { Topology, TopologyCall } from "../../../../src/protocols/amqp/service/topology-port.ts";
import { amqpOf } from "../../../../src/protocols/amqp/state/local-amqp.ts";
import { ownSessionCall } from "../../../../src/server/routing/streams/own-session-call.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { fakeSessionCall } from "../../../support/fake-session-call.ts";
import { at, exchangeSpec, messageTo, policySpec, queueSpec, toExchange, toQueue } from "../support/specs.ts";

const by: TopologyCall = { call: ownSessionCall(), connection: undefined };
const ALWAYS = { ifUnused: false, ifEmpty: false };

const topologyOf = ({ routing }: SimBroker): Topology => routing?.amqp.topology ?? assert.fail("the broker runs");

function rolesOf({ controller, brokers }: Scenario) {
  assert.ok(controller !== undefined);
  const [first, second] = brokers.filter((broker) => broker !== controller) as [SimBroker, SimBroker];
  return { controller, first, second, one: topologyOf(first), two: topologyOf(second) };
}

const routed = (topology: Topology, exchange: string): string[] =>
  finish(topology.route(topology.exchange(at(exchange)) ?? assert.fail(), messageTo(exchange))).queues.map(
    ({ spec }) => spec.name,
  );

test("a broker that lags knows each confirmed change, also if a second client has made the same one", () =>
  Scenario.run(async (scenario) => {
    const { controller, first, second, one, two } = rolesOf(scenario);
    const link = scenario.network.link(controller.machine.name, second.machine.name);
    for (; link.extraDelayMs < 100; link.extraDelayMs += 25) await scenario.sleep(SECOND_MS / 2);
    await one.declareQueue(queueSpec("q"), by);
    assert.ok(two.queue(at("q")) !== undefined);

    const earlier = topologyOf(controller).bind(toQueue("amq.fanout", "q"), by);
    while (routed(one, "amq.fanout").length === 0) await scenario.sleep(1);
    await one.bind(toQueue("amq.fanout", "q"), by);
    assert.deepEqual(routed(two, "amq.fanout"), ["q"]);
    await earlier;

    await one.setPolicy(policySpec("p", "q", { "max-length": 1 }), by);
    assert.equal(two.queue(at("q"))?.rules.lengthMax, 1);
    for (const name of ["a", "b"]) await one.declareQueue(queueSpec(name), by);
    const preferred = ["q", "a", "b"].map(
      (topic) => first.routing?.view.partition({ topic, partition: 0 })?.replicas[0]?.nodeId,
    );
    assert.deepEqual(preferred.sort(), [1, 2, 3]);
  }));

test("repeated declarations rarely ask the controller, and a broker that has stalled does not answer them from its old view", (context) =>
  Scenario.run(async (scenario) => {
    const { controller, second, one, two } = rolesOf(scenario);
    await two.declareExchange(exchangeSpec("x"), by);
    const admin = controller.routing?.amqpAdmin ?? assert.fail();
    const [changes, versions] = [
      context.mock.method(admin, "changeAmqp"),
      context.mock.method(admin, "newestAmqpVersion"),
    ];
    for (const _ of numbers(100)) await Promise.all([two.declareExchange(exchangeSpec("x"), by), scenario.sleep(10)]);
    assert.equal(changes.mock.callCount(), 0);
    assert.ok(versions.mock.callCount() <= 3);
    assert.equal(two.catchUp(by.call), undefined);

    second.process?.pause();
    await one.deleteExchange(at("x"), ALWAYS, by);
    assert.ok(two.exchange(at("x")) !== undefined);
    const declared = two.declareExchange(exchangeSpec("x"), by);
    second.process?.resume();
    await declared;
    assert.ok(one.exchange(at("x")) !== undefined);
  }));

test("of two different declarations at the same time one is refused, and declarations outlast the controller", () =>
  Scenario.run(async (scenario) => {
    const { controller, one, two } = rolesOf(scenario);
    const outcomes = await Promise.allSettled(
      [one, two].map((topology, ttl) => topology.declareQueue(queueSpec("q", { "x-message-ttl": ttl }), by)),
    );
    assert.deepEqual(outcomes.map((outcome) => (outcome.status === "rejected" ? outcome.reason.reason : "OK")).sort(), [
      "OK",
      "PRECONDITION_FAILED",
    ]);

    const declared = numbers(8).map((count) =>
      scenario.sleep(count / 2).then(() => one.declareQueue(queueSpec(`q${count}`), by)),
    );
    await scenario.sleep(2);
    controller.process?.die();
    await Promise.all(declared);
    assert.equal(finish(two.queues("/")).length, 9);
  }));

test("without a controller, messages are routed, but none is called unroutable", () =>
  Scenario.run(async (scenario) => {
    const { controller, first, two } = rolesOf(scenario);
    await two.catchUp(by.call);
    for (const broker of [controller, first]) broker.process?.die();
    await scenario.sleep(SECOND_MS / 2);
    await two.catchUpIfPossible(by.call);
    await assert.rejects(async () => two.catchUp(by.call), { reason: "NOT_READY" });
  }));

test("auto-delete exchanges end with their last binding, also along a chain and after the deletion of a topic", () =>
  Scenario.run(async (scenario, { quire }) => {
    const { one, two } = rolesOf(scenario);
    const names = ["outer", "inner", "by-topic", "never-bound"];
    for (const name of names) await one.declareExchange(exchangeSpec(name, "fanout", {}, { autoDelete: true }), by);
    for (const name of ["a", "b", "c"]) await one.declareQueue(queueSpec(name), by);
    for (const binding of [
      toExchange("outer", "inner"),
      toQueue("inner", "a"),
      toQueue("inner", "b"),
      toQueue("by-topic", "c"),
    ])
      await one.bind(binding, by);
    const left = (): string[] => names.filter((name) => two.exchange(at(name)) !== undefined);

    await one.unbind(toQueue("inner", "a"), by);
    assert.deepEqual(left(), names);
    await one.deleteQueue(at("b"), ALWAYS, by);
    assert.deepEqual(left(), ["by-topic", "never-bound"]);
    await quire.topic("c").delete();
    await scenario.until(() => left().length === 1);
  }));

test("temporary and stored queues share their names and their exchanges", () =>
  Scenario.run(async (scenario) => {
    const { one, two } = rolesOf(scenario);
    const temporary = (name: string) => queueSpec(name, {}, { durable: false, autoDelete: true });
    for (const delayMs of [0, 1, 2, 4]) {
      const name = `raced-${delayMs}`;
      const outcomes = await Promise.allSettled([
        one.declareQueue(queueSpec(name), by),
        scenario.sleep(delayMs).then(() => two.declareQueue(temporary(name), by)),
      ]);
      assert.deepEqual(
        outcomes.map((outcome) => (outcome.status === "rejected" ? outcome.reason.reason : "OK")).sort(),
        ["OK", "PRECONDITION_FAILED"],
      );
    }
    await one.declareExchange(exchangeSpec("x", "fanout", {}, { autoDelete: true }), by);
    for (const spec of [queueSpec("stored"), temporary("temporary")]) {
      await two.declareQueue(spec, by);
      await two.bind(toQueue("x", spec.name), by);
    }
    assert.deepEqual(routed(one, "x"), ["stored", "temporary"]);
    await one.deleteQueue(at("stored"), ALWAYS, by);
    await assert.rejects(one.deleteExchange(at("x"), { ifUnused: true }, by), /in use/);
    await one.deleteQueue(at("temporary"), ALWAYS, by);
    assert.equal(one.exchange(at("x")), undefined);
  }));

test("each request needs its permissions, and reserved names are refused", () =>
  Scenario.run(async (scenario) => {
    const { one } = rolesOf(scenario);
    /** A user who may do everything else. */
    const lacking = ({ operation, resource, name }: Permission): TopologyCall => {
      const user = fakeSessionCall();
      user.deny({ operation, resource, name });
      return { call: user.call, connection: undefined };
    };
    const adopting = queueSpec("adopting", { "x-quire-topic": "jobs" });
    const requests: [
      Permission["operation"],
      Permission["resource"],
      string,
      (by: TopologyCall) => Promise<unknown>,
    ][] = [
      ["create", "vhost", "shop", (user) => one.createVhost("shop", user)],
      ["alter", "vhost", "/", (user) => one.setPolicy(policySpec("p", "", {}), user)],
      ["create", "exchange", "/:x", (user) => one.declareExchange(exchangeSpec("x"), user)],
      [
        "write",
        "exchange",
        "/:x",
        (user) => one.declareExchange(exchangeSpec("y", "direct", { "alternate-exchange": "x" }), user),
      ],
      [
        "write",
        "exchange",
        "/:amq.default",
        (user) => one.declareQueue(queueSpec("q", { "x-dead-letter-exchange": "" }), user),
      ],
      ["write", "topic", "jobs", (user) => one.declareQueue(adopting, user)],
      ["write", "topic", "jobs", (user) => one.bind(toQueue("x", "adopting"), user)],
      ["read", "topic", "jobs", (user) => one.useQueue(at("adopting"), "read", user)],
      ["read", "exchange", "/:x", (user) => one.bind(toQueue("x", "q"), user)],
      ["write", "queue", "/:q", (user) => one.unbind(toQueue("x", "q"), user)],
      ["read", "queue", "/:q", (user) => one.useQueue(at("q"), "read", user)],
      ["delete", "queue", "/:q", (user) => one.deleteQueue(at("q"), ALWAYS, user)],
      ["delete", "exchange", "/:x", (user) => one.deleteExchange(at("x"), ALWAYS, user)],
      ["delete", "vhost", "shop", (user) => one.deleteVhost("shop", user)],
    ];
    for (const [operation, resource, name, request] of requests) {
      await assert.rejects(request(lacking({ operation, resource, name })), {
        details: { user: "ada", operation, resource, name },
      });
      await request(by);
    }
    const { queue } = await one.declareQueue(
      queueSpec("payments"),
      lacking({ operation: "read", resource: "topic", name: "payments" }),
    );
    assert.equal(queue.topic, "amqp._2F.payments");
    await assert.rejects(one.declareQueue(queueSpec("amq.q"), by), /reserved prefix/);
    await assert.rejects(one.deleteExchange(at("amq.topic"), ALWAYS, by), /deletion of system exchange/);
    await assert.rejects(one.bind(toQueue("", "payments"), by), /default exchange/);
  }));

test("a declaration does not wait for the controller's next heartbeat", () =>
  Scenario.run(async (scenario) => {
    const { one } = rolesOf(scenario);
    await one.declareExchange(exchangeSpec("first"), by);
    const startMs = scenario.nowMs;
    for (const number of numbers(20)) await one.declareExchange(exchangeSpec(`exchange-${number}`), by);
    assert.ok(scenario.nowMs - startMs < 20 * 20, `20 declarations took ${scenario.nowMs - startMs} ms`);
  }));

test("no command of the deletion of a large virtual host deletes more than a portion of its queues", (context) => {
  const { deletedQueuesPerCommand } = amqpLimits;
  Object.assign(amqpLimits, { deletedQueuesPerCommand: 2 });
  context.after(() => Object.assign(amqpLimits, { deletedQueuesPerCommand }));
  return Scenario.run(async (scenario) => {
    const { one, second } = rolesOf(scenario);
    for (const name of "abcde") await one.declareQueue(queueSpec(name), by);
    const amqp = amqpOf(second.routing?.view ?? assert.fail());
    const left: number[] = [];
    amqp.watch(() => left.push(amqp.queues("/").length));
    await one.deleteVhost("/", by);
    assert.deepEqual([left, amqp.hasVhost("/")], [[3, 1, 0], false]);
  });
});
