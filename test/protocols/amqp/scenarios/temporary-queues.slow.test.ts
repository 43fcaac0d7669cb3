/** The relay of temporary queues and the grants of their names, under faults. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { MIB } from "../../../../src/base/limits.ts";
import { finish } from "../../../../src/base/scheduler/sliced.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { cutOff } from "../../../simulation/scenarios/cut-off.ts";
import { assertBetween, numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { call } from "./stored-queue-support.ts";
import { connectToAll, ScenarioConnection, VHOST } from "./temporary-queue-support.ts";

const SHARED = { autoDelete: true };

test("what one broker has confirmed works at once on a broker that lags", () =>
  Scenario.run(async (scenario) => {
    const [first, owner, lagging] = connectToAll(scenario);
    await lagging.publish("amq.fanout", "", 0);
    scenario.network.link(owner.broker.machine.name, lagging.broker.machine.name).extraDelayMs = 40;
    const { name } = (await owner.declare("", SHARED)).spec;
    assert.deepEqual(await lagging.publish("", name, 1), ["accepted"]);
    assert.equal((await lagging.use((await owner.declare("", {})).spec.name)).spec.autoDelete, false);
    await first.bind(name, "amq.fanout");
    assert.deepEqual(await lagging.publish("amq.fanout", "", 2), ["accepted"]);
    const consumer = await first.consume(name);
    await scenario.until(() => consumer.values.length === 2);
    await consumer.subscription.cancel();
    assert.deepEqual(
      [consumer.values, await lagging.publish("amq.fanout", "", 3), await lagging.publish("", name, 3)],
      [[1, 2], [], []],
    );
  }));

test("a consumer without room holds up no other queue, and large messages keep their order", () =>
  Scenario.run(async (scenario) => {
    const [publisher, owner, guest] = connectToAll(scenario);
    for (const name of ["stuck", "busy"]) await owner.declare(name, SHARED, { "x-single-active-consumer": true });
    const [stuck, busy] = [
      await guest.consume("stuck"),
      await guest.consume("busy", { prefetch: 2, handle: async () => "ack" }),
    ];
    stuck.isCongested = true;
    const body = (value: number): Buffer =>
      Buffer.alloc(value % 5 === 0 ? MIB / 2 : 10, " ").fill(String(value), 0, String(value).length);
    await Promise.all(
      numbers(20).flatMap((value) => ["stuck", "busy"].map((name) => publisher.publish("", name, body(value)))),
    );
    await scenario.until(() => busy.values.length === 20);
    assert.ok(
      (await (await owner.use("stuck")).count(call)).ready > 0,
      "the bytes on the way to a consumer are bounded",
    );
    const successor = await owner.consume("stuck");
    await stuck.subscription.close();
    assert.deepEqual(
      [busy.values, successor.values, successor.seen.some(({ redelivered }) => redelivered)],
      [numbers(20), numbers(20), false],
    );
  }));

test("a broken link requeues deliveries as redelivered, refuses a publish in doubt, and brings the missed changes afterwards", () =>
  Scenario.run(async (scenario) => {
    const [, owner, guest] = connectToAll(scenario);
    const { name } = (await owner.declare("", {})).spec;
    await owner.bind(name, "amq.direct", "old");
    await guest.publish("", name, 1);
    const [queue, consumer] = [await guest.use(name), await guest.consume(name)];
    await scenario.until(() => consumer.values.length === 1);
    const heal = cutOff(scenario, guest.broker, [owner.broker]);
    assert.deepEqual(await guest.publish("", name, 2), ["WRITE_OUTCOME_UNKNOWN"]);
    assert.deepEqual(await guest.publish("amq.direct", "old", 3), ["BROKER_UNREACHABLE"]);
    await Promise.all([owner.bind(name, "amq.direct", "old", "unbind"), owner.bind(name, "amq.direct", "new")]);
    heal();
    assert.equal(await guest.use(name), queue);
    assert.deepEqual(consumer.ends, ["cancelled BROKER_UNREACHABLE", "lost LEASE_LOST"]);
    assert.deepEqual(
      [await guest.publish("amq.direct", "old", 4), await guest.publish("amq.direct", "new", 5)],
      [[], ["accepted"]],
    );
    const { seen } = await owner.consume(name);
    assert.match(seen.map(({ value, redelivered }) => `${value}${redelivered ? "r" : ""}`).join(), /^1r,(2,)?5$/);
  }));

test("after the death of an owner, its consumers are cancelled, and a declaration waits a few seconds for the name", () =>
  Scenario.run(async (scenario) => {
    const [first, owner, guest] = connectToAll(scenario);
    await owner.declare("worker", SHARED);
    await owner.bind("worker", "amq.fanout");
    await first.publish("amq.fanout", "", 1);
    const consumer = await guest.consume("worker");
    await scenario.until(() => consumer.values.length === 1);
    const diedMs = scenario.nowMs;
    owner.broker.process?.die();
    await scenario.until(() => consumer.ends.length > 0);
    await consumer.settle("ack");
    assert.equal((await guest.declare("worker", SHARED)).ownerNodeId, guest.broker.nodeId);
    assertBetween(scenario.nowMs - diedMs, 4 * SECOND_MS, 7 * SECOND_MS);
    await scenario.sleep(SECOND_MS);
    assert.deepEqual([consumer.ends, await first.publish("amq.fanout", "", 2)], [["cancelled BROKER_UNREACHABLE"], []]);
  }));

test("a failover of the controller ends nothing, and its successor gives no held name away", () =>
  Scenario.run(async (scenario) => {
    const [first, second, third] = connectToAll(scenario);
    await Promise.all([second.declare("a"), third.declare("b")]);
    first.broker.process?.pause();
    await scenario.sleep(3 * SECOND_MS);
    await assert.rejects(second.declare("b"), { reason: "QUEUE_LOCKED" });
    await assert.rejects(third.declare("a", { durable: true }), { reason: "QUEUE_LOCKED" });
    await third.declare("c");
    await scenario.sleep(10 * SECOND_MS);
    assert.deepEqual(
      [second.isEvicted, third.isEvicted, finish(second.amqp.temporary.list(VHOST)).length],
      [false, false, 3],
    );
  }));

for (const role of ["the controller", "another broker"]) {
  test(`${role} that is cut off closes the connection before another one gets its lock, and keeps its server-named queues`, () =>
    Scenario.run(async (scenario) => {
      const [first, second, third] = connectToAll(scenario);
      const owner = role === "the controller" ? first : second;
      const bystander = new ScenarioConnection(owner.broker);
      const made = await bystander.declare("");
      // The third broker has never followed the owner, so only the grant keeps it from the name.
      await owner.declare("lock");
      cutOff(scenario, owner.broker);
      await scenario.sleep(3 * SECOND_MS);
      assert.ok(!owner.isEvicted);
      await third.declare("lock");
      assert.deepEqual(
        [owner.isEvicted, bystander.isEvicted, finish(owner.amqp.temporary.list(VHOST))],
        [true, false, [made]],
      );
    }));
}

test("of simultaneous declarations of one name, stored or temporary, one wins, and a closed connection frees its name at once", () =>
  Scenario.run(async (scenario) => {
    const all = connectToAll(scenario);
    for (const [round, storing] of [undefined, ...all].entries()) {
      const results = await Promise.allSettled(
        all.map((by) => by.declare(`q${round}`, by === storing ? { durable: true } : { exclusive: true })),
      );
      assert.equal(results.filter(({ status }) => status === "fulfilled").length, 1);
    }
    const startMs = scenario.nowMs;
    await all[1].declare("lock");
    await all[1].close();
    await all[2].declare("lock");
    assertBetween(scenario.nowMs - startMs, 0, 200);
  }));

test("bindings end with their exchange, and rules follow the policies", () =>
  Scenario.run(async (scenario) => {
    const [first, owner] = connectToAll(scenario);
    const { topology } = first.amqp;
    const exchange = {
      vhost: VHOST,
      name: "x",
      type: "fanout",
      durable: false,
      autoDelete: false,
      internal: false,
      arguments: [],
    } as const;
    await topology.declareExchange(exchange, first.by);
    const queue = await owner.declare("q", SHARED);
    await owner.bind("q", "x");
    await first.publish("x", "", 1);
    const removed: string[] = [];
    first.amqp.temporary.watchBindings({ added() {}, removed: ({ source }) => void removed.push(source) });
    await topology.deleteExchange(exchange, { ifUnused: false }, first.by);
    await topology.declareExchange(exchange, first.by);
    assert.deepEqual([await first.publish("x", "", 2), (await queue.count(call)).ready], [[], 1]);
    await scenario.until(() => removed.length === 1);
    await topology.setPolicy(
      { vhost: VHOST, name: "p", pattern: "q", applyTo: "all", priority: 0, definition: { "max-length": 0 } },
      first.by,
    );
    assert.deepEqual(
      [...(await first.amqp.temporary.counts(VHOST, call)).values()],
      [{ ready: 0, unacknowledged: 0, consumers: 0 }],
    );
  }));

test("a broker that stops frees its names at once", () =>
  Scenario.run(async (scenario) => {
    const [, owner, guest] = connectToAll(scenario);
    await owner.declare("q", SHARED);
    await guest.use("q");
    owner.broker.stop();
    await scenario.until(() => !owner.broker.isRunning);
    const stoppedMs = scenario.nowMs;
    assert.equal((await guest.declare("q", SHARED)).ownerNodeId, guest.broker.nodeId);
    assertBetween(scenario.nowMs - stoppedMs, 0, 1.5 * SECOND_MS);
  }));

test("a dead letter that a full queue on another broker refuses arrives when that queue has room", () =>
  Scenario.run(async (scenario) => {
    const [first, second] = connectToAll(scenario);
    await second.declare("full", SHARED, { "x-max-length": 1, "x-overflow": "reject-publish" });
    await first.declare("source", SHARED, {
      "x-message-ttl": 0,
      "x-dead-letter-exchange": "",
      "x-dead-letter-routing-key": "full",
    });
    for (const value of [1, 2, 3]) await first.publish("", "source", value);
    await scenario.sleep(SECOND_MS);
    const consumer = await second.consume("full");
    await scenario.until(() => consumer.values.length === 3);
    assert.deepEqual(consumer.values, [1, 2, 3]);
  }));

test("a stored queue sends dead letters into a temporary queue of a broker that its leader has never asked", () =>
  Scenario.run(async (scenario) => {
    const [first, owner] = connectToAll(scenario);
    const { name } = (await owner.declare("")).spec;
    await owner.bind(name, "amq.fanout");
    await first.declare("source", { durable: true }, { "x-message-ttl": 10, "x-dead-letter-exchange": "amq.fanout" });
    const consumer = await owner.consume(name);
    await first.publish("", "source", 7);
    await scenario.until(() => consumer.values.length > 0);
    assert.deepEqual([consumer.values, (await (await first.use("source")).count(call)).ready], [[7], 0]);
  }));

test("a lock never has two holders while brokers are killed and cut off", () =>
  Scenario.run(async (scenario) => {
    const random = scenario.world.random("test");
    const holders = new Set<{ readonly connection: ScenarioConnection; readonly process: SimBroker["process"] }>();
    let grants = 0;
    const compete = async (broker: SimBroker): Promise<void> => {
      const holder = { connection: new ScenarioConnection(broker), process: broker.process };
      const refusal = await holder.connection
        .declare("lock")
        .catch((thrown: unknown) => (thrown instanceof QuireError ? thrown : Promise.reject(thrown)));
      if (refusal instanceof QuireError) return holder.connection.close();
      grants += 1;
      assert.ok(
        [...holders].every(({ connection, process }) => connection.isEvicted || connection.broker.process !== process),
      );
      holders.add(holder);
      await scenario.sleep(random.between(0, 1) < 0.7 ? 50 : 12 * SECOND_MS);
      holders.delete(holder);
      if (broker.process === holder.process) await holder.connection.close();
    };
    const run = async (forMs: number): Promise<void> => {
      for (const endMs = scenario.nowMs + forMs; scenario.nowMs < endMs; await scenario.sleep(400)) {
        for (const broker of scenario.brokers)
          if (broker.routing?.view.ready) compete(broker).catch((thrown: unknown) => scenario.world.fail(thrown));
      }
    };
    for (let fault = 0; fault < 6; fault++) {
      const holding = [...holders].at(-1)?.connection.broker;
      const victim = (fault % 3 === 2 ? scenario.controller : holding) ?? (scenario.brokers[0] as SimBroker);
      const heal = fault % 2 === 0 ? cutOff(scenario, victim) : victim.process?.die();
      await run(random.between(2, 9) * SECOND_MS);
      heal?.();
      victim.start();
      await run(3 * SECOND_MS);
    }
    assert.ok(grants > 3);
  }));

test("a broker that first asks for a large directory gets it whole, although it changes on the way", () =>
  Scenario.run(async (scenario) => {
    const [, owner, guest] = connectToAll(scenario);
    const queues = await Promise.all(numbers(6_000).map(() => owner.declare("", SHARED)));
    const last = queues.at(-1) ?? assert.fail();
    await owner.bind(last.spec.name, "amq.fanout");
    let hasEnded = false;
    const published = guest.publish("amq.fanout", "", 1).finally(() => (hasEnded = true));
    let added = 0;
    for (; !hasEnded; added++) await Promise.all([owner.declare("", SHARED), scenario.sleep(1)]);
    assert.deepEqual(await published, ["accepted"]);
    await scenario.sleep(100);
    assert.equal(finish(guest.amqp.temporary.list(VHOST)).length, queues.length + added);
  }));
