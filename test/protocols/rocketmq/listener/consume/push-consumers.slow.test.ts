import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Language, msOf } from "../../../../../src/protocols/rocketmq/listener/messages.ts";
import { assertBetween } from "../../../../simulation/scenarios/scenario.ts";
import { onStage, textsOf } from "./consumer-stage.ts";

const PUSHED = { autoRenew: true } as const;

it("heartbeats keep the messages of a push consumer that has lost its stream", () =>
  onStage(async ({ topic, consumer }) => {
    await topic.send(1);
    const slow = consumer();
    const [message] = await slow.receive(PUSHED);
    assert.equal(await consumer(1, { group: "Restored" }).forward(message), "OK");
    for (let beats = 0; beats < 4; beats++) {
      await slow.client.ok("Heartbeat", { group: { name: "Billing" } });
      assert.deepEqual(await consumer(2).receive({ waitMs: 10_000 }), []);
    }
  }));

it("a lost answer is not renewed after a repetition that has missed the leader", () =>
  onStage(async ({ scenario, topic, consumer }) => {
    await topic.send(1);
    const other = scenario.brokers.find((broker) => broker !== scenario.leader) ?? assert.fail();
    const pushed = consumer(other.nodeId);
    await pushed.connect();
    await pushed.receive({ ...PUSHED, attemptId: "x" });
    scenario.network.faults.isolate(other.machine.name, ["b1", "b2", "b3"]);
    await scenario.sleep(3_000);
    assert.deepEqual(await pushed.receive({ ...PUSHED, attemptId: "x" }), []);
    scenario.network.faults.heal();
    assert.deepEqual(textsOf(await pushed.receive({ ...PUSHED, waitMs: 40_000 })), ["1#2"]);
  }));

it("a lost answer returns after a repetition that has missed both the leader and the broker that renews it", () =>
  onStage(async ({ scenario, topic, consumer }) => {
    await topic.send(1);
    const [renewing, other] = scenario.brokers.filter((broker) => broker !== scenario.leader);
    const receive = async (nodeId: number | undefined, time: string, attemptId: string, waitMs = 200) => {
      const pushed = consumer(nodeId, { clientId: "a" });
      pushed.client.metadata.set("x-mq-date-time", `20270131T${time}Z`);
      return textsOf(await pushed.receive({ ...PUSHED, attemptId, waitMs }));
    };
    await consumer(renewing?.nodeId, { clientId: "a" }).connect();
    assert.deepEqual(await receive(renewing?.nodeId, "120000", "x"), ["1#1"]);
    scenario.network.faults.isolate(other?.machine.name ?? "", ["b1", "b2", "b3"]);
    await scenario.sleep(3_000);
    assert.deepEqual(await receive(other?.nodeId, "120003", "x"), []);
    scenario.network.faults.heal();
    assert.deepEqual(await receive(renewing?.nodeId, "120004", "y", 20_000), ["1#1"]);
  }));

it("a broker that is cut off lets the deadline of a push consumer pass, so that it repeats its attempt elsewhere", () =>
  onStage(async ({ scenario, topic, consumer }) => {
    await topic.send(1);
    const other = scenario.brokers.find((broker) => broker !== scenario.leader) ?? assert.fail();
    const { client, receive } = consumer(other.nodeId);
    await receive({ ...PUSHED, attemptId: "x" });
    scenario.network.faults.isolate(other.machine.name, ["b1", "b2", "b3"]);
    await scenario.sleep(3_000);
    const request = {
      group: { name: "Billing" },
      messageQueue: { topic: { name: topic.name } },
      batchSize: 1,
      autoRenew: true,
      attemptId: "x",
    };
    await assert.rejects(client.receive(request, { timeoutMs: 3_000 }), /DEADLINE_EXCEEDED/);
    scenario.network.faults.heal();
  }));

describe("a push consumer", () => {
  it("keeps its messages while its stream ends beyond a broken link", () =>
    onStage(async ({ scenario, topic, consumer }) => {
      await topic.send(1);
      const [near, far] = scenario.brokers.filter((broker) => broker !== scenario.leader);
      await consumer(far?.nodeId, { clientId: "slow" }).connect();
      assert.deepEqual(textsOf(await consumer(near?.nodeId, { clientId: "slow" }).receive(PUSHED)), ["1#1"]);
      scenario.network.faults.breakLink(near?.machine.name ?? "", far?.machine.name ?? "", { isOneWay: false });
      await scenario.sleep(45_000);
      assert.deepEqual(await consumer(scenario.leader?.nodeId).receive(), []);
    }));

  it("keeps its messages while its stream to another broker lives, and loses them soon after its end", () =>
    onStage(async ({ topic, queue, consumer }) => {
      await topic.send(1);
      const stream = await consumer(2, { clientId: "slow" }).connect();
      const slow = consumer(1, { clientId: "slow" });
      await slow.receive(PUSHED);
      assert.deepEqual(await consumer(3).receive({ waitMs: 50_000 }), []);
      assert.equal((await queue.jobs("running"))[0]?.worker, "slow");
      stream.close();
      slow.client.close();
      assert.deepEqual(textsOf(await consumer(3).receive({ waitMs: 7_000 })), ["1#2"]);
    }));

  it("gets a message again whose connection has closed, although its stream lives", () =>
    onStage(async ({ scenario, topic, consumer }) => {
      await topic.send(1);
      const [before, after] = [consumer(1, { clientId: "moved" }), consumer(2, { clientId: "moved" })];
      await after.connect();
      await before.receive(PUSHED);
      before.client.close();
      const startMs = scenario.nowMs;
      assert.deepEqual(textsOf(await after.receive({ ...PUSHED, waitMs: 60_000 })), ["1#2"]);
      assertBetween(scenario.nowMs - startMs, 29_000, 31_000);
    }));

  it("gets the messages of a lost answer by repeating its attempt, also after a failover", () =>
    onStage(async ({ scenario, topic, queue, consumer }) => {
      await queue.create({ order: "key" });
      await topic.sendAll([1, 2], { key: () => "k" });
      const receive = (nodeId: number, clientId: string, attemptId: string) =>
        consumer(nodeId, { clientId }).receive({ ...PUSHED, attemptId, waitMs: 500 });
      assert.deepEqual(textsOf(await receive(1, "a", "x")), ["1#1"]);
      assert.deepEqual([await receive(1, "b", "x"), await receive(1, "a", "y")], [[], []]);
      await scenario.failOver();
      await scenario.sleep(3_000);
      const again = await receive(2, "a", "x");
      assert.deepEqual(textsOf(again), ["1#1"]);
      assert.deepEqual([await consumer().forward(again[0]), await consumer().forward(again[0])], ["OK", "OK"]);
      assert.deepEqual(textsOf(await consumer().receive({ waitMs: 5_000 })), ["2#1"]);
      assert.deepEqual(textsOf(await consumer(1, { topic: `${topic.name}%Billing%dead` }).receive()), ["1#1"]);
    }));

  it("keeps its messages when a call that it has given up arrives after the repetition", () =>
    onStage(async ({ topic, consumer }) => {
      await topic.send(1);
      const receiveSentAt = async (time: string) => {
        const pushed = consumer(1, { clientId: "a" });
        pushed.client.metadata.set("x-mq-date-time", `20270131T${time}Z`);
        return textsOf(await pushed.receive({ ...PUSHED, attemptId: "x", waitMs: 2_000 }));
      };
      assert.deepEqual(
        [await receiveSentAt("120030"), await receiveSentAt("120000"), await receiveSentAt("120100")],
        [["1#1"], [], ["1#1"]],
      );
    }));

  it("retries after the group's back-off at least, until the attempts are used up", () =>
    onStage(async ({ scenario, topic, queue, consumer }) => {
      await queue.create({ retries: { attempts: 2, delayMsMin: 2_000 } });
      await topic.sendAll([1, 2]);
      const failing = consumer();
      const [first, second] = await failing.receive(PUSHED);
      const startMs = scenario.nowMs;
      assert.deepEqual(
        [await failing.change(first, 2), await failing.change(first, 2), await failing.change(second, 2)],
        ["OK", "OK", "OK"],
      );
      assert.equal(await failing.ack(second), "OK");
      assert.equal((await queue.describe()).retrying, 1);
      const again = await failing.receive({ ...PUSHED, waitMs: 5_000 });
      assert.deepEqual(textsOf(again), ["1#2"]);
      assertBetween(scenario.nowMs - startMs, 2_000, 2_500);
      assert.equal(await failing.change(again[0], 4), "OK");
      await scenario.until(async () => (await queue.describe()).dead === 1);
    }));

  it("gets large batches only while it acknowledges many messages, and never all that it has room for", () =>
    onStage(async ({ scenario, topic, consumer }) => {
      await topic.sendAll(Array.from({ length: 400 }, (_, at) => at));
      const [fast, slow] = [consumer(), consumer()];
      const batchSize = (await fast.connect()).settings.subscription.receiveBatchSize ?? assert.fail();
      const receive = (by: typeof fast, room = batchSize) => by.receive({ ...PUSHED, batchSize: room });
      const first = [await receive(fast), await receive(fast), await receive(fast)].flat();
      assert.deepEqual([first.length, await fast.ack(...first)], [96, "OK"]);
      const batches = [await receive(fast), await receive(fast, 100), await receive(fast, 5), await receive(slow)];
      await scenario.sleep(2_000);
      batches.push(await receive(fast));
      assert.deepEqual(
        batches.map(({ length }) => length),
        [96, 50, 5, 32, 32],
      );
    }));

  it("gets a small batch of a burst for which it has waited, however fast it was before", () =>
    onStage(async ({ scenario, topic, consumer }) => {
      const burst = () => topic.sendAll(Array.from({ length: 96 }, (_, at) => at));
      const fast = consumer();
      const receive = (waitMs = 200) => fast.receive({ ...PUSHED, batchSize: 512, waitMs });
      await burst();
      assert.equal(await fast.ack(...[await receive(), await receive(), await receive()].flat()), "OK");
      const waiting = receive(20_000);
      await scenario.sleep(3_000);
      await burst();
      assert.equal((await waiting).length, 32);
    }));

  it("learns the order and the retries of its group, in the form that its language reads", () =>
    onStage(async ({ queue, consumer }) => {
      const { settings: unknown } = await consumer().connect();
      assert.deepEqual([unknown.subscription.fifo, unknown.backoffPolicy?.maxAttempts], [false, 17]);
      await queue.create({ order: "key", retries: { attempts: 4, delayMsMax: 5_000 } });
      const { subscription, backoffPolicy } = (await consumer(2).connect()).settings;
      assert.ok(subscription.fifo && backoffPolicy?.strategy === "customizedBackoff");
      assert.equal(subscription.receiveBatchSize, 32);
      assert.deepEqual(backoffPolicy.customizedBackoff.next.map(msOf), [1_000, 2_000, 4_000, 5_000]);
      assert.equal(
        (await consumer(3).connect({ language: Language.NODE_JS })).settings.backoffPolicy?.strategy,
        "exponentialBackoff",
      );
    }));
});
