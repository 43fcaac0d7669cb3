import assert from "node:assert/strict";
import { test } from "node:test";
import { startDelayStage } from "../rocketmq/service/delays/delay-stage.ts";

const COMPANION = "orders.quire-delayed";

test("no queue, mapping or dead letter can use a companion, or take its name", async () => {
  await using mq = await startDelayStage();
  const { quire } = mq;
  await quire.amqp().declare("queue", { name: COMPANION });
  await mq.send(1, { DELAY: "1" });
  for (const call of [
    () => quire.amqp().declare("queue", { name: "thief", arguments: { "x-quire-topic": COMPANION } }),
    () => quire.mqtt().map("a/#", COMPANION),
    () => quire.topic("orders").queue("mail").create({ deadLetterTopic: COMPANION }),
    () => quire.topic("orders").consume("audit", () => {}, { onFailure: { deadLetter: COMPANION } }),
  ])
    await assert.rejects(async () => await call(), /reserved for delayed messages/);
  await mq.clock.advance("5 seconds");
  assert.deepEqual(await mq.values(), [1]);
});
