import assert from "node:assert/strict";
import { test } from "node:test";
import { companionOf } from "../../../../../src/base/topics/companion-topic.ts";
import { QueuePartition } from "../../../../../src/core/broker/queues/leader/queue-partition.ts";
import { Companions } from "../../../../../src/protocols/rocketmq/service/delays/companions.ts";
import { appendLater } from "../../../../../src/protocols/rocketmq/service/delays/hold.ts";
import type { RocketmqRouting } from "../../../../../src/protocols/rocketmq/service/rocketmq-routing.ts";
import { ownSessionCall } from "../../../../../src/server/routing/streams/own-session-call.ts";
import type { SimBroker } from "../../../../simulation/run/sim-broker.ts";
import { numbers, Scenario, SECOND_MS } from "../../../../simulation/scenarios/scenario.ts";
import { recordsOf } from "./delay-stage.ts";

/** The brokers of these tests have no RocketMQ port. Each value goes to the partition `value % partitions`. */
function hold(broker: SimBroker | undefined, topic: string, values: readonly number[], dueMs: number, partitions = 1) {
  const base = broker?.routing ?? assert.fail("the broker runs");
  const routing = { ...base, companions: new Companions(base) } as unknown as RocketmqRouting;
  const call = ownSessionCall();
  return Promise.all(
    values.map((value) => {
      const record = { value: Buffer.from(String(value)), headers: [] };
      return appendLater(routing, { topic, partition: value % partitions, record, dueMs, id: String(value) }, call);
    }),
  );
}

const leaderOf = ({ brokers }: Scenario, topic: string): SimBroker | undefined =>
  brokers.find(({ routing, replicas }) => {
    const id = routing?.view.partition({ topic, partition: 0 })?.replicaSetId;
    return id !== undefined && replicas?.get(id)?.serving;
  });

test("a message reaches its topic at its time, within tens of milliseconds", () =>
  Scenario.run(async (scenario, client) => {
    const { name } = client.topic;
    const arrivals: number[] = [];
    await client.topic.work("watchers", () => void arrivals.push(scenario.nowMs));
    const dueTimes = numbers(4).map((at) => scenario.nowMs + 3_000 + at * 7_300);
    for (const [at, dueMs] of dueTimes.entries()) await hold(scenario.brokers[at % 3], name, [at], dueMs);
    await scenario.until(() => arrivals.length === dueTimes.length);
    const lateMs = arrivals.map((ms, at) => ms - (dueTimes[at] as number));
    // The first move also creates the coordinators of transactions.
    assert.ok(
      lateMs.every((ms, at) => ms >= 0 && ms < (at === 0 ? SECOND_MS : 50)),
      lateMs.join(),
    );
  }));

test("each message arrives once and in order, whichever broker dies at whichever step of a move", () =>
  Scenario.run(
    async (scenario, client) => {
      const { name } = client.topic;
      let count = 0;
      const next = (length: number): number[] => numbers(length).map(() => count++);
      for (const round of numbers(16)) {
        const dueMs = scenario.nowMs + 2 * SECOND_MS;
        // The later messages become due while the move of the first ones is undecided.
        for (const laterMs of [0, 5, 400]) await hold(scenario.brokers[0], name, next(4), dueMs + laterMs, 2);
        const mover = leaderOf(scenario, companionOf(name));
        const victim = round % 2 === 0 ? mover : scenario.brokers.filter((other) => other !== mover)[(round >> 1) % 2];
        await scenario.sleep(dueMs - scenario.nowMs + round * 1.25);
        victim?.process?.die();
        await scenario.sleep(SECOND_MS);
        victim?.start();
        await scenario.sleep(3 * SECOND_MS);
      }
      await scenario.sleep(10 * SECOND_MS);
      const records = await recordsOf(client.quire, name);
      for (const partition of [0, 1]) {
        assert.deepEqual(
          records.filter((record) => record.partition === partition).map(({ value }) => value),
          numbers(count).filter((value) => value % 2 === partition),
        );
      }
    },
    { partitions: 2 },
  ));

test("a topic without a quorum holds up only its own messages, loses none, and is reported", () =>
  Scenario.run(
    async (scenario, client) => {
      const { quire, topic } = client;
      await quire.topic("fragile").create({ partitions: 1, replicas: 3 });
      const dueMs = scenario.nowMs + 30 * SECOND_MS;
      for (const name of ["fragile", topic.name]) await hold(scenario.brokers[0], name, numbers(3), dueMs);
      await quire.topic("fragile").update({ replicas: 1 });
      await scenario.sleep(SECOND_MS);
      await quire.admin.waitForMoves();
      assert.equal((await quire.topic(companionOf("fragile")).describe()).replicas, 1, "the companion follows");
      await quire.admin.startMoves([
        { topic: "fragile", partition: 0, target: [1] },
        { topic: companionOf("fragile"), partition: 0, target: [2] },
      ]);
      await quire.admin.waitForMoves();
      assert.ok(scenario.nowMs < dueMs);
      const [victim] = scenario.brokers;
      victim?.process?.die();
      const problems = async () =>
        (await quire.statistics().cluster()).problems.filter(({ kind }) => kind === "DELAYED_MESSAGES_STUCK");
      await scenario.until(async () => (await problems()).length > 0);
      assert.deepEqual(
        (await problems()).map((problem) => problem.topic),
        ["fragile"],
      );
      assert.equal((await recordsOf(client.quire, topic.name)).length, 3);
      victim?.start();
      await scenario.until(async () => (await problems()).length === 0);
      assert.deepEqual(
        (await recordsOf(client.quire, "fragile")).map(({ value }) => value),
        numbers(3),
      );
    },
    {},
    { measures: true },
  ));

test("an empty companion needs no periodic work, and wakes up for the next message", (context) =>
  Scenario.run(async (scenario, client) => {
    const { name } = client.topic;
    await hold(scenario.brokers[0], name, [1], scenario.nowMs + SECOND_MS);
    await scenario.sleep(45 * SECOND_MS);
    const { mock } = context.mock.method(QueuePartition.prototype, "tick");
    await scenario.sleep(5 * SECOND_MS);
    assert.equal(mock.callCount(), 0);
    await hold(scenario.brokers[0], name, [2], scenario.nowMs + 8 * SECOND_MS);
    await scenario.sleep(9 * SECOND_MS);
    assert.equal((await recordsOf(client.quire, name)).length, 2);
  }));

test("a partition without a leader causes no aborted records in the others, which get their messages", () =>
  Scenario.run(async (scenario, { quire }) => {
    const topic = quire.topic("split");
    await topic.create({ partitions: 2, replicas: 1 });
    const dueMs = scenario.nowMs + 30 * SECOND_MS;
    await hold(scenario.brokers[0], "split", numbers(4), dueMs, 2);
    await quire.admin.startMoves([
      { topic: "split", partition: 0, target: [1] },
      { topic: "split", partition: 1, target: [2] },
      { topic: companionOf("split"), partition: 0, target: [2] },
    ]);
    await quire.admin.waitForMoves();
    const [victim] = scenario.brokers;
    victim?.process?.die();
    await scenario.sleep(dueMs - scenario.nowMs + 15 * SECOND_MS);
    const healthy = [];
    for await (const { value } of topic.read({ partitions: [1], from: "earliest", to: "latest" })) healthy.push(value);
    assert.deepEqual(healthy, [1, 3]);
    victim?.start();
    await scenario.sleep(10 * SECOND_MS);
    const records = (await recordsOf(quire, "split")).map(({ partition, offset, value }) => [partition, offset, value]);
    assert.deepEqual(records.map(String).sort(), ["0,0,0", "0,1,2", "1,0,1", "1,1,3"]);
  }));
