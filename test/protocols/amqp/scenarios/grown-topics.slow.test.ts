/** Queues and streams whose adopted topic grows. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { growthOutlook } from "../../../../src/console/api/growth-outlook.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import type { Delivery, Disposition } from "../../../../src/protocols/amqp/service/amqp-queue.ts";
import { DAY_MS, numbers, Scenario, type ScenarioClient, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { keyIn } from "../../../support/grown-topic.ts";
import { call, ScenarioConsumer, ScenarioQueue, valuesOf } from "./stored-queue-support.ts";

const ADOPTED = { "x-quire-topic": "jobs" };
/** It moves from partition 0 to 1, and then to 3. */
const key = keyIn(3, 4);

/** Sends ten numbers before each growth, and ten after the last. */
async function growWithBacklog({ topic }: ScenarioClient, counts: readonly number[]): Promise<void> {
  for (const [round, partitions] of [1, ...counts].entries()) {
    if (round > 0) await topic.update({ partitions, keepOrder: true });
    await Promise.all(numbers(10).map((at) => topic.send(10 * round + at, { key })));
  }
}

test("a consumer gets a key in order across two growths, a requeue and a failover, and the wait is shown", () =>
  Scenario.run(async (scenario, client) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { ...ADOPTED, "x-single-active-consumer": true });
    const consumer = await queue.consume(queue.followers[0], { prefetch: 1 });
    await growWithBacklog(client, [2, 4]);
    await scenario.sleep(10 * SECOND_MS);
    const [described] = await client.quire.queues({ topic: "jobs" });
    const waitsFor = { partition: 0, offset: 10, remaining: 10 };
    assert.deepEqual(
      described?.waits,
      [1, 3].map((partition) => ({ partition, waitsFor })),
    );
    const { waiting } = await growthOutlook(client.quire, "jobs");
    assert.deepEqual(waiting, ["AMQP queue 'q' in vhost '/': 30 unfinished messages"]);

    await scenario.failOver();
    const acknowledged = new Set<number>();
    while (acknowledged.size < 30) {
      await scenario.until(() => consumer.unsettled.length > 0);
      const { value, redelivered } = consumer.seen.at(-1) ?? assert.fail();
      const isRequeued = value % 10 === 9 && !redelivered;
      if (isRequeued) await scenario.sleep(2 * SECOND_MS);
      else acknowledged.add(value);
      await consumer.settle(isRequeued ? "requeue" : "ack");
    }
    assert.deepEqual([...acknowledged], numbers(30));
    assert.deepEqual(
      consumer.values,
      consumer.values.toSorted((a, b) => a - b),
    );
  }));

test("a queue waits for a consumer, but not for a delayed message or one that is never acknowledged", () =>
  Scenario.run(async (scenario, client) => {
    const queue = await ScenarioQueue.declare(scenario, "q", ADOPTED);
    await queue.publish([100], { delayMs: DAY_MS });
    await growWithBacklog(client, [2]);
    await scenario.sleep(30 * SECOND_MS);
    const consumer = await queue.consume(queue.followers[0], {
      prefetch: 2,
      handle: ({ value }) => (value === 3 ? new Promise<Disposition>(() => {}) : scenario.sleep(50).then(() => "ack")),
    });
    await scenario.until(() => consumer.seen.length === 20, 8 * SECOND_MS);
    assert.deepEqual(consumer.values, numbers(20));
  }));

test("basic.get returns a key in order, and finds the queue empty only at its end", () =>
  Scenario.run(async (scenario, client) => {
    const queue = await ScenarioQueue.declare(scenario, "q", ADOPTED);
    await growWithBacklog(client, [2, 4]);
    assert.deepEqual(valuesOf(await queue.getAll()), numbers(30));
  }));

test("a stream delivers a key in order", () =>
  Scenario.run(async (scenario, client) => {
    const stream = await ScenarioQueue.declare(scenario, "s", { ...ADOPTED, "x-queue-type": "stream" });
    const consumer = Object.assign(new ScenarioConsumer({ prefetch: 1, handle: async () => "ack" }), {
      arguments: tableOfJson({ "x-stream-offset": "first" }),
      isCongested: true,
    });
    consumer.subscription = await stream.on().consume(consumer, call);
    await growWithBacklog(client, [2, 4]);
    consumer.isCongested = false;
    consumer.subscription.offer();
    await scenario.until(() => consumer.seen.length === 30);
    assert.deepEqual(consumer.values, numbers(30));
  }));

test("a consumer with a prefetch of 1 gets a message that it requeues after a long time before those of the child", () =>
  Scenario.run(async (scenario, client) => {
    const queue = await ScenarioQueue.declare(scenario, "q", ADOPTED);
    await growWithBacklog(client, [2]);
    let failures = 0;
    const consumer = await queue.consume(queue.followers[0], {
      prefetch: 1,
      async handle({ value }) {
        if (value !== 9 || ++failures > 3) return "ack";
        await scenario.sleep(8 * SECOND_MS);
        return "requeue";
      },
    });
    await scenario.until(() => consumer.seen.length === 23);
    assert.deepEqual(consumer.values, [...numbers(10), 9, 9, 9, ...numbers(20).slice(10)]);
  }));

test("messages that a getter requeues return to their places on both sides of a fence", () =>
  Scenario.run(async (scenario, client) => {
    const queue = await ScenarioQueue.declare(scenario, "q", ADOPTED);
    await growWithBacklog(client, [2]);
    const getter = queue.on().getter({ lost: assert.fail }, call);
    const deliveries: Delivery[] = [];
    while (deliveries.length < 15) deliveries.push((await getter.get())?.delivery ?? assert.fail("a message waits"));
    await scenario.sleep(30 * SECOND_MS);
    await getter.settle(deliveries, "requeue");
    assert.deepEqual(valuesOf(await queue.getAll()), numbers(20));
  }));

test("a stream consumer that resumes before a fence gets all messages of the children", () =>
  Scenario.run(async (scenario, client) => {
    const stream = await ScenarioQueue.declare(scenario, "s", { ...ADOPTED, "x-queue-type": "stream" });
    await growWithBacklog(client, [2, 4]);
    const consumer = Object.assign(new ScenarioConsumer({ handle: async () => "ack" }), {
      arguments: tableOfJson({ "x-stream-offset": 7 }),
    });
    consumer.subscription = await stream.on().consume(consumer, call);
    consumer.subscription.offer();
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(consumer.values, numbers(30).slice(7));
  }));

test("a record in the only partition of an adopted topic has the routing key as its key", () =>
  Scenario.run(async (scenario, client) => {
    const queue = await ScenarioQueue.declare(scenario, "q", ADOPTED);
    await queue.publish([1]);
    const keys: unknown[] = [];
    for await (const record of client.topic.read({ from: "earliest", to: "latest" })) keys.push(record.key);
    assert.deepEqual(keys, ["q"]);
  }));

test("a stream consumer that starts an hour ago gets the last hour from a broker with a wrong clock", () =>
  Scenario.run(async (scenario, { topic }) => {
    const stream = await ScenarioQueue.declare(scenario, "s", { ...ADOPTED, "x-queue-type": "stream" });
    await topic.send(1);
    const [broker = assert.fail()] = scenario.brokers;
    broker.machine.adjustWallClock(9 * DAY_MS);
    await scenario.sleep(20 * SECOND_MS);
    const consumer = Object.assign(new ScenarioConsumer({ handle: async () => "ack" }), {
      arguments: tableOfJson({ "x-stream-offset": "1h" }),
    });
    consumer.subscription = await stream.on(broker).consume(consumer, call);
    consumer.subscription.offer();
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(consumer.values, [1]);
  }));
