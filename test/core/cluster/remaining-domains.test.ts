import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import type { BrokerInfo } from "../../../src/core/cluster/view.ts";
import { broker, founding, node } from "./examples.ts";
import { clusterOfThree } from "./fake-cluster.ts";

/** Returns the controller of the founders 1 to 3, each on a machine of its own, and of the further brokers. */
async function controllerWith(
  further: readonly BrokerInfo[],
  { replicas = 3, featureLevel = NEWEST_FEATURE_LEVEL } = {},
) {
  const cluster = await clusterOfThree({ ...founding(1, 2, 3), featureLevel });
  const { controller } = cluster.brokers.get(node(1)) ?? assert.fail();
  for (const info of further) await controller.registerBroker(info, featureLevel);
  await controller.createTopic({ name: "orders", replicas });
  return controller;
}

const beside = (first: number): BrokerInfo => ({ ...broker(first + 1_000), machine: `broker-${first}` });
const TOO_FEW = {
  reason: "NOT_ENOUGH_BROKERS",
  message: /has 3 replicas, and only 2 machines would remain.*--allow-fewer-domains/,
};

test("the last broker of a needed machine leaves only if the operator allows it, and the plan says the same", async () => {
  const controller = await controllerWith([1, 2, 3].map(beside));
  await controller.setBrokerState(node(1_003), "leaving");
  assert.throws(() => controller.checkRemoval(node(3), {}), TOO_FEW);
  await assert.rejects(controller.setBrokerState(node(3), "leaving"), TOO_FEW);
  assert.throws(() => controller.checkRemoval(node(3), { successor: node(1_001) }), TOO_FEW);

  controller.checkRemoval(node(3), { allowFewerDomains: true });
  await controller.setBrokerState(node(3), "leaving", { allowFewerDomains: true });
  // Neither a repetition nor a broker whose machine stays needs the permission.
  await controller.setBrokerState(node(3), "leaving");
  await controller.setBrokerState(node(1_002), "leaving");
});

test("of two machines that are removed at the same time, only the spare one leaves", async () => {
  const controller = await controllerWith([beside(1), broker(4)]);
  const outcomes = await Promise.allSettled([3, 4].map((nodeId) => controller.setBrokerState(node(nodeId), "leaving")));
  assert.deepEqual(
    outcomes.map(({ status }) => status),
    ["fulfilled", "rejected"],
  );
});

test("the voters of the metadata need their machines too", async () => {
  const controller = await controllerWith([beside(1)], { replicas: 1 });
  await assert.rejects(
    controller.setBrokerState(node(3), "leaving"),
    /the cluster metadata has 3 replicas, and only 2 machines/,
  );
});
