import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { cutOff } from "../../../simulation/scenarios/cut-off.ts";
import { assertBetween, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import type { RawClient } from "../support/raw-client.ts";
import { messageTo } from "../support/specs.ts";
import { connectAmqp } from "./connect-amqp.ts";
import { call, ScenarioQueue, valuesOf } from "./stored-queue-support.ts";

interface Stage {
  readonly scenario: Scenario;
  readonly queue: ScenarioQueue;
  /** The broker of the client. It does not lead the queue. */
  readonly broker: SimBroker;
  readonly client: RawClient;
  /** Returns the answer, and how long it took. */
  publish(exchange?: string): Promise<readonly [string, number]>;
}

const run = (script: (stage: Stage) => Promise<void>, { failsFast = true } = {}): Promise<void> =>
  Scenario.run(
    async (scenario) => {
      const queue = await ScenarioQueue.declare(scenario, "q");
      const [broker] = queue.followers;
      const client = await connectAmqp(scenario, broker);
      await client.call(1, "queue.bind", { queue: "q", exchange: "amq.direct", routingKey: "q" });
      await client.call(1, "confirm.select");
      let value = 0;
      const publish: Stage["publish"] = async (exchange = "") => {
        const sentMs = scenario.nowMs;
        client.publish(1, String(value++), { exchange, routingKey: "q" });
        return [(await client.next(1, "basic.ack", "basic.nack")).kind, scenario.nowMs - sentMs];
      };
      assert.equal((await publish())[0], "basic.ack");
      await script({ scenario, queue, broker, client, publish });
    },
    {},
    { listeners: ["amqp"], flags: failsFast ? {} : { "clients-fail-fast": "false" } },
  );

test("a publisher whose broker loses its link to the queue's leader is confirmed within three seconds", () =>
  run(async ({ scenario, queue, broker, publish }) => {
    cutOff(scenario, broker, [queue.leader ?? assert.fail()]);
    const [answer, tookMs] = await publish();
    assert.equal(answer, "basic.ack");
    assertBetween(tookMs, SECOND_MS, 3 * SECOND_MS);
    assert.equal((await publish("amq.direct"))[0], "basic.ack");
    assert.deepEqual(valuesOf(await queue.getAll(broker)), [0, 1, 2]);
  }));

test("a broker that is cut off nacks after ten seconds of silence, and from then on within a second", () =>
  run(async ({ scenario, broker, publish }) => {
    cutOff(scenario, broker);
    const [answer, tookMs] = await publish();
    assert.equal(answer, "basic.nack");
    assertBetween(tookMs, 10 * SECOND_MS, 12 * SECOND_MS);
    for (const exchange of ["", "amq.direct"]) {
      const [answer, tookMs] = await publish(exchange);
      assert.equal(answer, "basic.nack");
      assertBetween(tookMs, 0, SECOND_MS);
    }
  }));

test("without clients.failFast, a confirm outlasts twenty seconds in which its broker is cut off", () =>
  run(
    async ({ scenario, broker, publish }) => {
      const heal = cutOff(scenario, broker);
      const answered = publish();
      await scenario.sleep(20 * SECOND_MS);
      heal();
      assert.equal((await answered)[0], "basic.ack");
    },
    { failsFast: false },
  ));

test("without clients.failFast, a connection outlasts a disk that hangs for half a minute", () =>
  run(
    async ({ scenario, broker, client, publish }) => {
      broker.disk.hang(30 * SECOND_MS);
      await publish();
      await scenario.until(() => broker.diskHealth === "hung");
      await scenario.until(() => broker.diskHealth === "healthy");
      assert.equal(client.hasEnded, false);
      assert.equal((await publish())[0], "basic.ack");
    },
    { failsFast: false },
  ));

test("a publisher waits for brokers that have ended, because no other broker could serve it", () =>
  run(async ({ scenario, broker, publish }) => {
    const others = scenario.brokers.filter((other) => other !== broker);
    for (const other of others) other.process?.die();
    const answered = publish();
    await scenario.sleep(20 * SECOND_MS);
    for (const other of others) other.start();
    assert.equal((await answered)[0], "basic.ack");
  }));

test("a message without a confirm outlasts twenty seconds in which its broker is cut off", () =>
  run(async ({ scenario, queue, broker, client }) => {
    await client.call(2, "channel.open");
    const heal = cutOff(scenario, broker);
    client.publish(2, "7", { routingKey: "q" });
    await scenario.sleep(20 * SECOND_MS);
    heal();
    await scenario.sleep(5 * SECOND_MS);
    assert.deepEqual(valuesOf(await queue.getAll()), [0, 7]);
  }));

test("a message that a cut-off broker has nacked is not sent again after those that its publisher sends elsewhere", () =>
  run(async ({ scenario, queue, broker, publish }) => {
    const heal = cutOff(scenario, broker);
    assert.equal((await publish())[0], "basic.nack");
    await queue.publish([1, 2], { through: queue.leader ?? assert.fail() });
    // The first attempt could still arrive from a socket's buffer.
    for (const { machine } of scenario.brokers) scenario.network.faults.reset(broker.machine.name, machine.name);
    heal();
    await scenario.sleep(10 * SECOND_MS);
    assert.deepEqual(valuesOf(await queue.getAll()), [0, 1, 2]);
  }));

for (const code of ["EIO", "ENOSPC"] as const)
  test(`a broker whose metadata has stopped with ${code} closes its connections, and holds no write`, () =>
    run(async ({ scenario, queue, broker, client }) => {
      const target = queue.on(broker);
      broker.disk.failWrites(code, 60 * SECOND_MS);
      const { quire } = await scenario.connect();
      await quire.topic("other").create({ partitions: 1, replicas: 1 });
      await scenario.until(() => client.hasEnded, 5 * SECOND_MS);
      assert.match(JSON.stringify(client.received.at(-1)), /"replyCode":320.*connect to another broker/);
      const sentMs = scenario.nowMs;
      const refusals = await target.publish([{ message: messageTo(""), delayMs: 0, isConfirmed: true }], call);
      assert.equal(refusals.size, 1);
      assertBetween(scenario.nowMs - sentMs, 0, SECOND_MS);
    }));

test("a disk that hangs briefly costs no connection, and one that keeps hanging sends the clients away", () =>
  run(async ({ scenario, broker, client, publish }) => {
    broker.disk.hang(6 * SECOND_MS);
    await publish();
    await scenario.sleep(40 * SECOND_MS);
    assert.equal((await publish())[0], "basic.ack");
    broker.disk.hang(30 * SECOND_MS);
    await publish();
    await scenario.until(() => client.hasEnded, 16 * SECOND_MS);
    await assert.rejects(connectAmqp(scenario, broker));
    await scenario.until(() => broker.diskHealth === "healthy");
    await connectAmqp(scenario, broker);
  }));
