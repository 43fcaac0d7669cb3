import assert from "node:assert/strict";
import { it } from "node:test";
import { consumerSettings } from "../../../../../src/protocols/rocketmq/listener/consume/consumer-settings.ts";

it("a push consumer asks for large batches", async () => {
  const edge = { routing: {} };
  const subscription = { group: { name: "Billing", resourceNamespace: "" }, subscriptions: [] };
  const settings = await consumerSettings(edge as never, subscription as never, {} as never, { require() {} } as never);
  assert.equal((settings as { subscription?: { receiveBatchSize?: number } }).subscription?.receiveBatchSize, 512);
});
