import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { assertBetween } from "../../../../simulation/scenarios/scenario.ts";
import { codeOf } from "../../support/raw-client.ts";
import { onStage, textsOf } from "./consumer-stage.ts";

describe("a simple consumer", () => {
  it("settles through any broker after a failover, and may repeat an acknowledgement", () =>
    onStage(async ({ scenario, topic, queue, consumer }) => {
      await topic.sendAll([1, 2]);
      const [first, second] = await consumer(1).receive({ invisibleMs: 30_000 });
      await scenario.failOver();
      await scenario.sleep(3_000);
      assert.deepEqual(await consumer(2).receive(), []);
      assert.equal(await consumer(2).ack(first), "OK");
      assert.equal(await consumer(3).ack(first, second), "OK");
      assert.equal(await consumer(1).ack(first, undefined), "MULTIPLE_RESULTS");
      assert.equal((await queue.describe()).totals.done, 2);
    }));

  it("changes the deadline of single messages, which a new leader neither shortens nor begins again", () =>
    onStage(async ({ scenario, topic, consumer }) => {
      await topic.sendAll([1, 2, 3]);
      const [longer, , shorter] = await consumer().receive({ invisibleMs: 12_000 });
      const startMs = scenario.nowMs;
      const returns = async (text: string, min: number, max: number) => {
        assert.deepEqual(textsOf(await consumer().receive({ waitMs: 60_000, invisibleMs: 100_000 })), [text]);
        assertBetween(scenario.nowMs - startMs, min, max);
      };
      assert.deepEqual(
        [await consumer(2).change(longer, 20_000), await consumer(3).change(shorter, 6_000)],
        ["OK", "OK"],
      );
      await returns("3#2", 6_000, 6_500);
      await scenario.failOver();
      await scenario.sleep(3_000);
      await returns("2#2", 12_000, 15_000);
      await returns("1#2", 20_000, 23_000);
    }));

  it("may acknowledge late, unless another consumer has got the message", () =>
    onStage(async ({ scenario, topic, consumer }) => {
      await topic.sendAll([1, 2]);
      const slow = consumer();
      const [first, second] = await slow.receive({ invisibleMs: 500 });
      await scenario.sleep(1_000);
      assert.equal(await slow.change(first, 5_000), "INVALID_RECEIPT_HANDLE");
      assert.equal(await slow.ack(first), "OK");
      assert.deepEqual(textsOf(await consumer().receive()), ["2#2"]);
      assert.equal(await slow.ack(second), "INVALID_RECEIPT_HANDLE");
    }));

  it("gets unacknowledged messages 17 times, together, and then finds them among the dead letters", () =>
    onStage(async ({ scenario, topic, queue, consumer }) => {
      await topic.sendAll([1, 2]);
      const failing = consumer();
      let messages = await failing.receive({ invisibleMs: 100 });
      for (let attempt = 2; attempt <= 17; attempt++) {
        await scenario.sleep(300);
        messages = await failing.receive({ invisibleMs: 100 });
        assert.deepEqual(textsOf(messages).sort(), [`1#${attempt}`, `2#${attempt}`]);
      }
      await scenario.until(async () => (await queue.describe()).totals.deadLettered === 2);
      assert.equal(await failing.ack(messages[0]), "INVALID_RECEIPT_HANDLE");
      assert.deepEqual(textsOf(await consumer(2, { topic: "%DLQ%Billing" }).receive()).sort(), ["1#1", "2#1"]);
    }));

  it("waits in line with others, and gets a new message of any partition at once", () =>
    onStage(async ({ scenario, topic, consumer }) => {
      const waiting = [1, 1, 1, 2].map((nodeId) => consumer(nodeId).receive({ waitMs: 20_000, batchSize: 1 }));
      await scenario.sleep(7_000);
      const startMs = scenario.nowMs;
      assert.deepEqual(await consumer(1).receive({ waitMs: 100 }), []);
      await Promise.all([0, 1, 2, 3].map((value) => topic.send(value, { partition: value % 3 })));
      assert.deepEqual(textsOf((await Promise.all(waiting)).flat()).sort(), ["0#1", "1#1", "2#1", "3#1"]);
      assertBetween(scenario.nowMs - startMs, 100, 400);
    }, 3));
});

it("a broker without a controller does not call a topic missing", () =>
  onStage(async ({ scenario, consumer }) => {
    scenario.network.faults.isolate("b1", ["b1", "b2", "b3"]);
    await scenario.until(() => scenario.brokers[0]?.routing?.view.controller === undefined);
    assert.equal(codeOf(await consumer(1, { topic: "missing" }).ask()), "HA_NOT_AVAILABLE");
  }));

describe("a subscription", () => {
  it("changes the filter of its group only when no live consumer uses the stored one", () =>
    onStage(async ({ scenario, topic, consumer }) => {
      const send = (value: number, tag: string) => topic.send(value, { headers: { "rocketmq-tag": tag } });
      const [former, next] = [consumer(1, { clientId: "former" }), consumer(2)];
      const stream = await consumer(3, { clientId: "former" }).connect();
      await Promise.all([send(1, "A"), send(2, "B")]);
      assert.deepEqual(textsOf(await former.receive({ tags: "A" })), ["1#1"]);
      const refusal = await next.ask({ tags: "B" });
      assert.equal(codeOf(refusal), "ILLEGAL_FILTER_EXPRESSION");
      assert.match(refusal.status?.message ?? "", /^consumer former of group Billing .*'A'/);
      await send(3, "A");
      stream.close();
      await scenario.sleep(100);
      assert.deepEqual(await next.receive({ tags: "B" }), []);
      await Promise.all([send(4, "A"), send(5, "B")]);
      assert.deepEqual(textsOf(await next.receive({ tags: "B" })), ["5#1"]);
      const worker = await topic.work("Billing", () => {});
      await scenario.sleep(500);
      assert.equal(codeOf(await next.ask()), "ILLEGAL_FILTER_EXPRESSION");
      await worker.close();
    }));

  it("keeps the filter while a connected broker does not name its consumers, but not for a broker that is down", () =>
    onStage(async ({ scenario, consumer }) => {
      const stalled = scenario.brokers.find((broker) => broker !== scenario.leader && broker !== scenario.controller);
      const [former, next] = [consumer(stalled?.nodeId), consumer(scenario.leader?.nodeId)];
      await former.connect();
      await former.receive({ tags: "A" });
      stalled?.process?.pause();
      assert.equal(codeOf(await next.ask({ tags: "B" })), "HA_NOT_AVAILABLE");
      await scenario.until(async () => codeOf(await next.ask({ tags: "B" })) === "MESSAGE_NOT_FOUND");
    }));

  it("keeps its FIFO group from being deleted while its consumer lives", () =>
    onStage(async ({ scenario, queue, consumer }) => {
      await queue.create({ order: "key" });
      const stream = await consumer(3, { clientId: "one" }).connect();
      await consumer(2, { clientId: "one" }).receive();
      await assert.rejects(queue.delete(), {
        reason: "GROUP_NOT_EMPTY",
        message: /FIFO group.*quire queue drain Billing/,
      });
      stream.close();
      await scenario.sleep(100);
      await queue.delete();
    }));

  it("is refused with the protocol's codes", () =>
    onStage(async ({ topic, queue, consumer }) => {
      await topic.send(1);
      const one = consumer();
      const asked = await Promise.all(
        [{ invisibleMs: 0 }, { invisibleMs: 43_200_001 }, { waitMs: -1 }, { batchSize: 0 }].map(one.ask),
      );
      assert.deepEqual(asked.map(codeOf), [
        "ILLEGAL_INVISIBLE_TIME",
        "ILLEGAL_INVISIBLE_TIME",
        "ILLEGAL_POLLING_TIME",
        "BAD_REQUEST",
      ]);
      assert.equal(codeOf(await consumer(1, { topic: "missing" }).ask()), "TOPIC_NOT_FOUND");
      const [message] = await one.receive();
      const other = consumer(2, { group: "Other" });
      await other.receive();
      assert.equal(await other.ack(message), "INVALID_RECEIPT_HANDLE");
      await queue.delete();
      await one.receive();
      assert.equal(await one.ack(message), "INVALID_RECEIPT_HANDLE");
    }));
});
