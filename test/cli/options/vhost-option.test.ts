import assert from "node:assert/strict";
import { test } from "node:test";
import { topicOf } from "../../../src/cli/options/vhost-option.ts";
import type { Quire } from "../../../src/client/index.ts";

test("the topic of a stream is found also with brokers that have no display names", async () => {
  const topics = [
    { name: "log" },
    { name: "amqp._2F.log", amqpQueue: { vhost: "/", name: "log" } },
    { name: "amqp.shop.log", amqpQueue: { vhost: "shop", name: "log" } },
  ];
  const quire = {
    statistics: () => ({ topics: async () => ({ items: topics.map(({ name }) => ({ topic: name })) }) }),
    topics: async () => topics,
  } as unknown as Quire;
  assert.equal(await topicOf(quire, "log", "shop"), "amqp.shop.log");
  await assert.rejects(topicOf(quire, "log", "other"), { reason: "TOPIC_NOT_FOUND" });
});
