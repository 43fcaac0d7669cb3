import assert from "node:assert/strict";
import { it } from "node:test";
import { consumerSettings } from "../../../../../src/protocols/rocketmq/listener/consume/consumer-settings.ts";

async function batchSizeAt(featureLevel: number) {
  const edge = { routing: { view: { featureLevel } } };
  const subscription = { group: { name: "Billing", resourceNamespace: "" }, subscriptions: [] };
  const settings = await consumerSettings(edge as never, subscription as never, {} as never, { require() {} } as never);
  return (settings as { subscription?: { receiveBatchSize?: number } }).subscription?.receiveBatchSize;
}

it("a push consumer asks for large batches only when every broker limits them by its pace", async () => {
  assert.deepEqual([await batchSizeAt(9), await batchSizeAt(10)], [32, 512]);
});
