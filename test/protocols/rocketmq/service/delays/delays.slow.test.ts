import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB } from "../../../../../src/base/limits.ts";
import { protoTimeOf } from "../../../../../src/protocols/rocketmq/listener/messages.ts";
import { RequestCode, ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { numbers } from "../../../../simulation/scenarios/scenario.ts";
import { consumerData } from "../../support/group-consumer.ts";
import { delayProducer, recordsOf, startDelayStage } from "./delay-stage.ts";

test("levels and timers deliver at their time, in the chosen queue, with RocketMQ's precedence", async () => {
  await using mq = await startDelayStage({ partitions: 2 }, { rocketmq: { delayLevels: "10s 1m" } });
  await mq.send(60, { DELAY: "99", TIMER_DELAY_SEC: "1" }, 1);
  await mq.send(40, { TIMER_DELIVER_MS: String(mq.clock.now() + 40_000) }, 1);
  await mq.send(30, { TIMER_DELAY_MS: "30000", TIMER_DELIVER_MS: "1" }, 1);
  await mq.send(20, { TIMER_DELAY_SEC: "20", TIMER_DELAY_MS: "1", DELAY: "0" }, 1);
  await mq.send(10, { DELAY: "1", color: "red" }, 1);
  await mq.send(0, { TIMER_DELIVER_MS: "1" }, 1);
  const startMs = mq.clock.now();
  await mq.clock.advance("2 minutes");
  const records = await recordsOf(mq.quire, "orders");
  assert.deepEqual(
    records.map(({ value, partition, timestampMs }) => [
      value,
      partition,
      Math.round((timestampMs - startMs) / 5_000) + 0,
    ]),
    [0, 10, 20, 30, 40, 60].map((seconds) => [seconds, 1, seconds / 5]),
  );
  const names = (records[1]?.headers ?? []).map(({ key }) => key);
  assert.deepEqual(
    names.filter((name) => !name.startsWith("rocketmq-")),
    ["color"],
  );
});

test("a message waits for up to 366 days, and leaves the companion after its move", async () => {
  await using mq = await startDelayStage();
  await mq.send(1, { TIMER_DELAY_SEC: String(366 * 86_400) });
  await mq.clock.advance("365 days");
  assert.deepEqual(await mq.values(), []);
  await mq.clock.advance("25 hours");
  assert.deepEqual(await mq.values(), [1]);
  for (const _ of numbers(2)) await mq.clock.advance("9 days");
  assert.deepEqual(await mq.values("orders.quire-delayed"), []);
});

test("a retried send is delivered once, also to another queue, but a consumed message can be sent again", async () => {
  await using mq = await startDelayStage({ partitions: 2 });
  await mq.send(1, { DELAY: "1" }, 0);
  await mq.clock.advance("2 seconds");
  await mq.send(1, { DELAY: "1" }, 1);
  await mq.clock.advance("2 seconds");
  assert.deepEqual(await mq.values(), [1]);
  await mq.send(1, { DELAY: "1", CONSUME_START_TIME: "5" });
  await mq.clock.advance("2 seconds");
  assert.deepEqual(await mq.values(), [1, 1]);
});

test("a timer can be recalled until the time of its first attempt, with a handle that the Java client decodes", async () => {
  await using mq = await startDelayStage();
  const timer = { TIMER_DELAY_SEC: "20" };
  const recalled = await mq.send(1, timer);
  assert.match(Buffer.from(recalled, "base64url").toString(), /^v1 orders quire \d+ ID1 /);
  assert.equal(await mq.send(2, { DELAY: "1" }), "");
  await mq.send(3, timer);
  await mq.clock.advance("10 seconds");
  const retried = await mq.send(3, timer);
  for (const _ of numbers(2)) assert.equal((await mq.recall(recalled)).fields["msgId"], "ID1");
  await mq.clock.advance("12 seconds");
  const unknown = Buffer.from(`v1 orders quire ${mq.clock.now() + 9_000} A ${"a".repeat(27)}`).toString("base64url");
  for (const handle of [retried, unknown, "junk"])
    assert.equal((await mq.recall(handle)).code, ResponseCode.ILLEGAL_OPERATION, handle);
  assert.deepEqual(await mq.values(), [2, 3]);
});

test("a send that could never be delivered is refused, and creates no companion", async () => {
  await using mq = await startDelayStage({ settings: { recordBytesMax: 4 * KIB } });
  const long = "a".repeat(236);
  await mq.quire.topic(long).create();
  await mq.quire.topic("table").create({ settings: { cleanup: "compact" } });
  const to = (topic: string) => delayProducer(mq.remoting(), topic).attempt(1, { DELAY: "1" });
  for (const [answer, remark] of [
    [mq.attempt(1, { DELAY: "soon" }), /whole number/],
    [mq.attempt(1, { TIMER_DELAY_SEC: "9223372036854775807" }), /366 days/],
    [mq.attempt("1".padEnd(4 * KIB), { DELAY: "1" }), /the limit is 4096/],
    [mq.attempt(1, { DELAY: "1" }, 1), /partition/],
    [to("table"), /compacted/],
    [to(long), /at most 235/],
    [to("orders%quire-delayed"), /reserved/],
  ] as const)
    assert.match((await answer).remark, remark);
  assert.deepEqual(await mq.topicNames(), [long, "orders", "table"]);
});

test("a backlog keeps its order across batches, and a record that no longer fits waits alone", async () => {
  await using mq = await startDelayStage({ settings: { batchBytesMax: 64 * KIB } });
  const topic = mq.quire.topic("orders");
  await mq.send("-1".padEnd(8 * KIB), { DELAY: "5" });
  await Promise.all(numbers(1_200).map((value) => mq.send(value, { DELAY: "5", __SHARDINGKEY: `${value % 7}` })));
  await topic.update({ settings: { recordBytesMax: 4 * KIB } });
  await mq.clock.advance("70 seconds");
  assert.deepEqual(await mq.values(), numbers(1_200));
  await topic.update({ settings: { recordBytesMax: 0 } });
  await mq.clock.advance("1 minute");
  assert.deepEqual(await mq.values(), [...numbers(1_200), -1]);
});

test("the companion is deleted with its topic, and a new topic of that name gets only its own messages", async () => {
  await using mq = await startDelayStage();
  await mq.send(1, { DELAY: "5" });
  await mq.quire.topic("orders").delete();
  assert.deepEqual(await mq.topicNames(), []);
  await mq.quire.topic("orders").create();
  await mq.send(2, { DELAY: "5" });
  await mq.clock.advance("2 minutes");
  assert.deepEqual(await mq.values(), [2]);
});

test("the delayed messages of gRPC producers are held while the topic has a Remoting group, and all handles stay valid", async () => {
  await using mq = await startDelayStage();
  const [client, topic] = [mq.raw(), { name: "orders" }];
  const deliveryTimestamp = protoTimeOf(mq.clock.now() + 60_000);
  /** Only odd numbers have a delay. Returns the recall handles. */
  async function send(...values: number[]) {
    const messages = values.map((value) => ({
      topic,
      body: Buffer.from(String(value)),
      systemProperties: { messageId: `ID${value}`, ...(value % 2 === 1 && { deliveryTimestamp }) },
    }));
    return (await client.ok("SendMessage", { messages })).entries.map(({ recallHandle }) => recallHandle);
  }
  const [before] = await send(1);
  const consumerDataSet = [consumerData("Billing", "orders")];
  const consumer = mq.remoting();
  await consumer.request(RequestCode.HEART_BEAT, {}, { clientID: "a", consumerDataSet });
  const [held, plain] = await send(3, 4, 5);
  await send(5);
  assert.deepEqual([plain, await mq.values()], ["", [1, 4]]);
  await client.ok("RecallMessage", { topic, recallHandle: before });
  await consumer.request(RequestCode.UNREGISTER_CLIENT, { clientID: "a", consumerGroup: "Billing" });
  await mq.quire.groups().delete("Billing");
  await client.ok("RecallMessage", { topic, recallHandle: held });
  await send(7);
  await mq.clock.advance("2 minutes");
  // The record of the first recall has no value.
  assert.deepEqual((await mq.values()).filter(Boolean), [1, 4, 7, 5]);
});

test("the pattern of a consumer omits the companion", async () => {
  await using mq = await startDelayStage();
  await mq.send(1, { DELAY: "2" });
  const topics: string[] = [];
  await mq.quire.consume("audit", { pattern: "orders*" }, ({ topic }) => void topics.push(topic), { from: "earliest" });
  await mq.clock.advance("10 seconds");
  const { partitions } = await mq.quire.groups().describe("audit");
  assert.deepEqual([topics, partitions.map(({ topic }) => topic)], [["orders"], ["orders"]]);
});

test("a companion follows the retention of its topic, within bounds", async () => {
  await using mq = await startDelayStage({ partitions: 2 });
  await mq.send(1, { DELAY: "1" });
  const [hourMs, dayMs] = [3_600_000, 86_400_000];
  for (const [settings, expected] of [
    [{ retentionMs: 3 * dayMs, retentionBytes: 2 ** 30 }, [3 * dayMs, 2 ** 31]],
    [{ retentionMs: 60_000, retentionBytes: 0 }, [hourMs, 0]],
    [{ retentionMs: 0 }, [14 * dayMs, 0]],
  ] as const) {
    await mq.quire.topic("orders").update({ settings });
    await mq.clock.advance("1 second");
    const { retentionMs, retentionBytes } = (await mq.quire.topic("orders.quire-delayed").describe()).settings;
    assert.deepEqual([retentionMs, retentionBytes], expected);
  }
});
