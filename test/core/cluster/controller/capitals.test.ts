import assert from "node:assert/strict";
import { test } from "node:test";
import { isRuleName } from "../../../../src/base/access/rule-names.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { founding, node } from "../examples.ts";
import { clusterOfThree } from "../fake-cluster.ts";
import { change } from "../group-examples.ts";

async function controllerAt(featureLevel: number) {
  const broker = (await clusterOfThree({ ...founding(1, 2, 3), featureLevel })).brokers.get(node(1));
  assert.ok(broker);
  await broker.controller.createTopic({ name: "orders" });
  return broker.controller;
}

const withDeadLetters = {
  kind: "configure-queue",
  topic: "orders",
  name: "mail",
  create: "earliest",
  settings: { deadLetterTopic: "Dead" },
} as const;

test("topics whose names differ only in case are different topics", async () => {
  const controller = await controllerAt(NEWEST_FEATURE_LEVEL);
  assert.equal((await controller.createTopic({ name: "Orders" })).name, "Orders");
  await controller.changeQueues(withDeadLetters);
});

test("a command from level 6 with capitals in its dead-letter topic is still refused", async () => {
  const controller = await controllerAt(6);
  await assert.rejects(controller.changeQueues(withDeadLetters), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
});

test("a rule names groups and producers by any text", () => {
  for (const name of ["My Group/1", "größe:*", "*"])
    assert.ok(isRuleName("group", name) && isRuleName("producer", name), name);
  for (const name of ["", "a\nb", "a*b", "**", "\ud800", "ä".repeat(125)]) assert.ok(!isRuleName("group", name), name);
  assert.deepEqual([isRuleName("topic", "Orders-*"), isRuleName("topic", "my orders")], [true, false]);
});

test("a queue group may have capitals", async () => {
  const command = { ...withDeadLetters, name: "Mail", settings: {} };
  const controller = await controllerAt(NEWEST_FEATURE_LEVEL);
  assert.notEqual(
    (await controller.changeQueues(command)).id,
    (await controller.changeQueues({ ...command, name: "mail" })).id,
  );
});

test("a consumer group may have capitals", async () => {
  const created = change(undefined, { group: "Billing" });
  assert.equal((await (await controllerAt(NEWEST_FEATURE_LEVEL)).changeGroup(created)).name, "Billing");
});
