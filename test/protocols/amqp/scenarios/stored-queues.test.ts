import assert from "node:assert/strict";
import { test } from "node:test";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import { QueueLeaders } from "../../../../src/protocols/amqp/service/stored/queue-leaders.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { call, type ScenarioConsumer, ScenarioQueue } from "./stored-queue-support.ts";

const SETTLED_MS = 300;

test("requeued messages return to their places as redelivered, and counts, gets and a purge see every earlier change", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const [broker] = queue.followers;
    await queue.publish(numbers(6));
    const consumer = await queue.consume(broker, { prefetch: 3 });
    await scenario.until(() => consumer.seen.length === 3);
    assert.deepEqual(await queue.on(broker).count(call), { ready: 3, unacknowledged: 3, consumers: 1 });

    // The credit arrives together with the requeue, and must not go to a later message.
    void consumer.settle("requeue", consumer.unsettled.slice(2));
    await scenario.until(() => consumer.seen.length === 4);
    assert.deepEqual(consumer.seen[3], { value: 2, redelivered: true, count: undefined });
    await consumer.subscription.cancel();
    void consumer.settle("ack", consumer.unsettled.slice(1, 2));
    assert.deepEqual(await queue.on(broker).count(call), { ready: 3, unacknowledged: 2, consumers: 0 });
    await consumer.settle("requeue", consumer.unsettled.slice(1));
    await consumer.subscription.close();

    const getter = queue.on(broker).getter({ lost: assert.fail }, call);
    assert.equal((await getter.get())?.remaining, 4);
    await getter.close();
    assert.deepEqual(
      (await queue.getAll(broker)).map(({ value, redelivered }) => `${value} ${redelivered}`),
      ["0 true", "2 true", "3 false", "4 false", "5 false"],
    );
    void queue.publish([6, 7], { through: broker });
    assert.equal(await queue.on(broker).purge(call), 2);
    assert.deepEqual(await queue.getAll(), []);
  }));

test("a get does not overtake the message that a repeated request has fetched in vain", (t) =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    await queue.publish(numbers(4));
    const ask = t.mock.method(QueueLeaders.prototype, "ask");
    const getter = queue.on(queue.leader).getter({ lost: assert.fail }, call);
    const next = async () => String((await getter.get())?.delivery.message.body);
    assert.equal(await next(), "0");

    const [request = assert.fail()] = ask.mock.calls;
    await (request.this as QueueLeaders).ask(...request.arguments);

    assert.deepEqual([await next(), await next(), await next()], ["1", "2", "3"]);
    await getter.close();
  }));

test("a getter that makes room for others lets its acknowledgement wait for slow disks, unlike a closed one", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    await queue.publish(numbers(2));
    const [broker] = queue.followers;
    const lost: boolean[] = [];
    const getters = [true, false].map((isUnhurried) => ({
      isUnhurried,
      getter: queue.on(broker).getter({ lost: () => lost.push(isUnhurried) }, call),
    }));
    const got = await Promise.all(getters.map(({ getter }) => getter.get()));
    for (const { disk } of scenario.brokers) disk.hang(28 * SECOND_MS);
    const closed = getters.map(({ getter, isUnhurried }, at) => {
      void getter.settle([got[at]?.delivery ?? assert.fail()], "ack");
      return getter.close(isUnhurried);
    });
    await Promise.all(closed);
    assert.deepEqual(lost, [false]);
  }));

test("an idle getter keeps its worker until its acknowledgement is answered", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    await queue.publish([0]);
    const lost: string[] = [];
    const getter = queue.on(queue.followers[0]).getter({ lost: ({ message }) => lost.push(message) }, call);
    const { delivery } = (await getter.get()) ?? assert.fail();
    for (const { disk } of scenario.brokers) disk.hang(40 * SECOND_MS);
    await getter.settle([delivery], "ack");
    await getter.close();
    assert.deepEqual([lost, await queue.getAll()], [[], []]);
  }));

test("a cancelled consumer keeps its worker until its acknowledgement is answered", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    await queue.publish([0]);
    const consumer = await queue.consume(queue.followers[0]);
    await scenario.until(() => consumer.seen.length === 1);
    await consumer.subscription.cancel();
    for (const { disk } of scenario.brokers) disk.hang(40 * SECOND_MS);
    await consumer.settle("ack");
    assert.deepEqual([consumer.ends, await queue.getAll()], [[], []]);
  }));

test("priorities are strict, delayed messages join the end, and a quorum queue counts deliveries up to its limit", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "priorities", { "x-max-priority": 5 });
    await queue.publish([102], { delayMs: 600 });
    await queue.publish([101], { delayMs: 300 });
    await queue.publish([100]);
    await queue.publish(numbers(40), { priority: 200 });
    await scenario.sleep(2 * SECOND_MS);
    const consumer = await queue.consume(queue.followers[0]);
    await scenario.until(() => consumer.seen.length === 43);
    assert.deepEqual(consumer.values, [...numbers(40), 100, 101, 102]);

    const limited = await ScenarioQueue.declare(scenario, "limited", {
      "x-queue-type": "quorum",
      "x-delivery-limit": 2,
    });
    const refusing = await limited.consume(limited.followers[0], { handle: async () => "requeue" });
    await limited.publish([1]);
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(
      refusing.seen.map(({ count }) => count),
      [undefined, 1, 2],
    );
    assert.deepEqual(await limited.on().count(call), { ready: 0, unacknowledged: 0, consumers: 1 });
  }));

test("consumers on all brokers take single messages in turn, after those of a higher priority, until the queue is deleted", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const consumers = [];
    for (const broker of scenario.brokers) consumers.push(await queue.consume(broker));
    consumers.push(await queue.consume(queue.followers[0], { priority: 1, prefetch: 2 }));
    await queue.publish(numbers(8));
    await scenario.sleep(SETTLED_MS);
    assert.deepEqual(
      consumers.map(({ values }) => values),
      [
        [2, 5],
        [3, 6],
        [4, 7],
        [0, 1],
      ],
    );
    await assert.rejects(queue.consume(queue.followers[1], { exclusive: true }), { reason: "EXCLUSIVE_CONSUMER" });

    await queue.delete();
    await scenario.sleep(SETTLED_MS);
    for (const consumer of consumers) {
      assert.deepEqual(consumer.ends, ["cancelled QUEUE_NOT_FOUND"]);
      await consumer.settle("ack");
    }
  }));

test("the single active consumer stays through a failover, and its successor begins with its requeued messages", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", {
      "x-queue-type": "quorum",
      "x-single-active-consumer": true,
    });
    const [near, far] = queue.followers;
    const first = await queue.consume(far, { prefetch: 2 });
    const second = await queue.consume(near, { prefetch: 2 });
    await queue.publish(numbers(5));
    await scenario.sleep(SETTLED_MS);
    queue.leader?.process?.die();
    await scenario.sleep(3 * SECOND_MS);
    await first.settle("ack", first.unsettled.slice(0, 1));
    await scenario.sleep(SETTLED_MS);
    assert.deepEqual([first.values, second.values, first.ends], [[0, 1, 2], [], []]);

    await first.subscription.close();
    await scenario.sleep(SETTLED_MS);
    assert.deepEqual(second.values, [1, 2]);

    const urgent = await queue.consume(far, { priority: 1 });
    await second.settle("ack", second.unsettled.slice(0, 1));
    await scenario.sleep(SETTLED_MS);
    assert.deepEqual([second.values, urgent.values], [[1, 2], []]);
    await second.settle("ack");
    await scenario.until(() => urgent.seen.length === 2);
  }));

test("an acknowledgement lingers at the leader only while nobody waits for it", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const waits: Record<
      string,
      (consumer: ScenarioConsumer, broker: SimBroker, acknowledged: Promise<void>) => Promise<unknown>
    > = {
      count: (_, broker) => queue.on(broker).count(call),
      cancel: ({ subscription }) => subscription.cancel(),
      close: ({ subscription }) => subscription.close(),
      hurry: ({ subscription }, _, acknowledged) => Promise.all([subscription.hurry?.(), acknowledged]),
      nobody: (_consumer, _broker, acknowledged) => acknowledged,
    };
    for (const broker of scenario.brokers) {
      for (const [name, wait] of Object.entries(waits)) {
        const consumer = await queue.consume(broker);
        // Two batches make the partition busy, so steps linger for 150 ms.
        for (const value of [0, 1]) await queue.publish([value], { through: broker });
        while (consumer.seen.length < 2) await scenario.sleep(1);
        const startMs = scenario.nowMs;
        await wait(consumer, broker, consumer.settle("ack"));
        const tookMs = scenario.nowMs - startMs;
        assert.equal(tookMs > 75, name === "nobody", `${name} through broker ${broker.nodeId} took ${tookMs} ms`);
        await consumer.subscription.close();
        await scenario.sleep(SETTLED_MS);
      }
    }
  }));

test("a client's declaration of a queue with a TTL is answered when the queue has a leader", () =>
  Scenario.run(async ({ brokers: [{ routing = assert.fail() } = assert.fail()] }) => {
    const spec = {
      vhost: "/",
      name: "q",
      durable: true,
      exclusive: false,
      autoDelete: false,
      arguments: tableOfJson({ "x-message-ttl": 1 }),
    };
    await routing.amqp.topology.declareQueue(spec, { call, connection: { id: "c", closed: call.signal } });
    const { replicaSetId } = routing.view.partition({ topic: "q", partition: 0 }) ?? assert.fail();
    assert.notEqual(routing.view.leader(replicaSetId), undefined);
  }));
