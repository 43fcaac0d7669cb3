import assert from "node:assert/strict";
import { test } from "node:test";
import { atEveryStep, STEP_FAULTS } from "../../../simulation/scenarios/every-step.ts";
import { MINUTE_MS, numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { call, type ScenarioConsumer, ScenarioQueue, type Seen, valuesOf } from "./stored-queue-support.ts";

const MESSAGES = 24;
/** The queue then has the leader of the scenario's topic. */
const ADOPTED = { "x-quire-topic": "jobs" };

for (const fault of STEP_FAULTS) {
  test(`${fault.action} the ${fault.victim} at any step: no message is lost, and none is repeated without redelivered`, () =>
    atEveryStep({ ...fault, stride: 41 }, async ({ scenario, leader, accepting, underFault }) => {
      const queue = await ScenarioQueue.declare(scenario, "q", ADOPTED);
      const third = scenario.brokers.find((broker) => broker !== leader && broker !== accepting) ?? assert.fail();
      const all: Seen[] = [];
      const handle = async (seen: Seen) => {
        all.push(seen);
        await scenario.sleep(10);
        return seen.value % 8 === 3 && !seen.redelivered ? "requeue" : "ack";
      };
      const consumers: ScenarioConsumer[] = [];
      for (const broker of [leader, accepting, third])
        consumers.push(await queue.consume(broker, { prefetch: 2, handle }));
      await underFault(async () => {
        for (const value of numbers(MESSAGES / 4))
          await queue.publish(
            numbers(4).map((at) => 4 * value + at),
            { through: third },
          );
        await scenario.until(() => new Set(all.map(({ value }) => value)).size === MESSAGES);
      });
      await scenario.until(async () => {
        const { ready, unacknowledged } = await queue.on(third).count(call);
        return ready + unacknowledged === 0;
      });

      const firsts = all.filter(({ redelivered }) => !redelivered).map(({ value }) => value);
      assert.equal(new Set(firsts).size, firsts.length, `${firsts}`);
      assert.deepEqual(consumers[2]?.ends, []);
      if (fault.victim === "leader") assert.deepEqual(consumers[1]?.ends, []);
    }));
}

// In one of the two runs, the holder is on the next leader.
for (const at of [0, 1])
  test(`a consumer on follower ${at} keeps a message whose lease the killed leader has not committed, and the queue goes on within 500 ms`, () =>
    Scenario.run(async (scenario) => {
      const queue = await ScenarioQueue.declare(scenario, "q");
      const [near, far] = at === 0 ? queue.followers : (queue.followers.reverse() as typeof queue.followers);
      const idle = await queue.consume(near, { priority: -1 });
      const holder = await queue.consume(far, { prefetch: 2 });
      await queue.publish([0]);
      await scenario.sleep(SECOND_MS);
      await queue.publish([1], { through: far });
      while (holder.seen.length < 2) await scenario.sleep(1);
      const { leader } = queue;
      const group = leader?.routing?.queues.all[0]?.dispatchers.get(0)?.state;
      assert.equal(group?.leased.size, 1, "the second message is sent before its lease is committed");

      leader?.process?.die();
      const diedMs = scenario.nowMs;
      await queue.publish([2], { through: far });
      while (idle.seen.length === 0) await scenario.sleep(1);

      assert.ok(scenario.nowMs - diedMs < 500, `${scenario.nowMs - diedMs} ms`);
      await scenario.sleep(MINUTE_MS);
      await holder.settle("ack");
      assert.deepEqual([holder.values, idle.values, holder.ends], [[0, 1], [2], []]);
      assert.deepEqual(await queue.on(far).count(call), { ready: 0, unacknowledged: 1, consumers: 2 });
    }));

test("a message that only a consumer on the killed leader has seen is redelivered, and the backlog far behind it is not", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const { leader = assert.fail(), followers } = queue;
    await queue.publish(numbers(30));
    const consumer = await queue.consume(leader, { prefetch: 1 });
    await scenario.sleep(SECOND_MS);
    void consumer.settle("ack");
    while (consumer.seen.length < 2) await scenario.sleep(1);

    leader.process?.die();
    await scenario.sleep(4 * SECOND_MS);

    const seen = await queue.getAll(followers[0]);
    assert.equal(seen.find(({ value }) => value === 1)?.redelivered, true);
    assert.ok(seen.every(({ value, redelivered }) => value < 10 || !redelivered));
  }));

test("an idle consumer rests, and gets the next message at once", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const consumer = await queue.consume(queue.followers[0]);
    await scenario.sleep(2 * MINUTE_MS);
    await queue.publish([1]);
    await scenario.sleep(50);
    assert.deepEqual([consumer.values, consumer.ends], [[1], []]);
  }));

test("a consumer of an adopted topic gets the messages of all partitions, one at a time", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      const queue = await ScenarioQueue.declare(scenario, "q", ADOPTED);
      const consumer = await queue.consume(queue.followers[0], {
        prefetch: 1,
        exclusive: true,
        handle: async () => "ack",
      });
      await Promise.all(numbers(9).map((value) => topic.send(value, { partition: value % 3 })));
      await scenario.until(() => consumer.seen.length === 9, 2 * SECOND_MS);
      await consumer.subscription.close();
      await topic.send(9, { partition: 2 });
      assert.equal((await queue.getAll()).length, 1);
    },
    { partitions: 3 },
  ));

test("a consumer whose room vanishes again and again gets the messages in order, and none as redelivered", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const consumer = await queue.consume(queue.followers[0]);
    for (const [value, congestedMs] of [...numbers(20), 90, 100, 110, 120, 300].entries()) {
      consumer.isCongested = true;
      const published = queue.publish([2 * value]).then(() => queue.publish([2 * value + 1]));
      await scenario.sleep(congestedMs);
      consumer.isCongested = false;
      consumer.subscription.offer();
      await published;
      await scenario.until(() => consumer.seen.length === 2 * value + 2, SECOND_MS);
    }
    assert.deepEqual([consumer.values, consumer.seen.some(({ redelivered }) => redelivered)], [numbers(50), false]);
  }));

test("the messages and the exclusive place of a consumer return within three seconds after its broker has died", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const [dying, other] = queue.followers;
    await queue.publish(numbers(3));
    const consumer = await queue.consume(dying, { exclusive: true, prefetch: 2 });
    await scenario.until(() => consumer.seen.length === 2);
    await assert.rejects(queue.consume(other), { reason: "EXCLUSIVE_CONSUMER" });

    dying.process?.die();
    await scenario.sleep(3 * SECOND_MS);

    const successor = await queue.consume(other, { exclusive: true });
    await scenario.until(() => successor.seen.length === 3, SECOND_MS);
    assert.deepEqual(
      successor.seen.map(({ redelivered }) => redelivered),
      [true, true, false],
    );
  }));

test("a failover flags no backlog without consumers, and begins the time of x-expires again", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q", { "x-expires": 4 * SECOND_MS });
    const [broker] = queue.followers;
    const consumer = await queue.consume(broker, { handle: async () => "ack" });
    await queue.publish([0]);
    await scenario.sleep(6 * SECOND_MS);
    await consumer.subscription.close();
    await queue.publish([1, 2]);
    await scenario.sleep(3 * SECOND_MS);

    queue.leader?.process?.die();
    await scenario.sleep(3 * SECOND_MS);

    const seen = await queue.getAll(broker);
    assert.deepEqual([valuesOf(seen), seen.some(({ redelivered }) => redelivered)], [[1, 2], false]);
    await scenario.sleep(3 * SECOND_MS);
    await queue.on(broker).touch?.(call);
    await scenario.sleep(3 * SECOND_MS);
    await queue.on(broker).count(call);
    await scenario.until(() => !queue.exists, 2 * SECOND_MS);
  }));

test("a message that was lost on its way to the consumer's broker is marked as redelivered, because later ones may pass it", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "q");
    const { leader = assert.fail(), followers } = queue;
    const consumer = await queue.consume(followers[0], { prefetch: 2, handle: async () => "ack" });
    await scenario.sleep(SECOND_MS);
    const link = scenario.network.link(leader.machine.name, followers[0].machine.name);
    link.block("all");
    await queue.publish(numbers(6), { through: leader });
    await scenario.sleep(100);
    scenario.network.faults.reset(link.to, link.from);
    link.unblock();
    await scenario.until(() => new Set(consumer.values).size === 6);
    assert.deepEqual(
      valuesOf(consumer.seen.filter(({ redelivered }) => !redelivered)),
      [2, 3, 4, 5],
      `${consumer.values}`,
    );
  }));
