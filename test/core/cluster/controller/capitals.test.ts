import assert from "node:assert/strict";
import { test } from "node:test";
import { checkRuleNamesAtLevel, isRuleName } from "../../../../src/base/access/rule-names.ts";
import { features } from "../../../../src/base/feature-level.ts";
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
  const controller = await controllerAt(features.kafka.level);
  assert.equal((await controller.createTopic({ name: "Orders" })).name, "Orders");
  await controller.changeQueues(withDeadLetters);
});

test("below the level of Kafka, no topic name with capitals enters the metadata", async () => {
  const controller = await controllerAt(features.operations.level);
  await assert.rejects(controller.createTopic({ name: "Orders" }), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
  await assert.rejects(controller.changeQueues(withDeadLetters), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
});

test("a rule names groups and producers by any text, from the level of Kafka on", () => {
  for (const name of ["My Group/1", "größe:*", "*"])
    assert.ok(isRuleName("group", name) && isRuleName("producer", name), name);
  for (const name of ["", "a\nb", "a*b", "**", "\ud800", "ä".repeat(125)]) assert.ok(!isRuleName("group", name), name);
  assert.deepEqual([isRuleName("topic", "Orders-*"), isRuleName("topic", "my orders")], [true, false]);
  const rule = { principal: "user:*", deny: false, operation: "read", resource: "group", name: "Billing" } as const;
  checkRuleNamesAtLevel([rule], features.kafka.level);
  checkRuleNamesAtLevel([{ ...rule, name: "billing.*" }], features.operations.level);
  assert.throws(() => checkRuleNamesAtLevel([rule], features.operations.level), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
  });
});

test("a queue group may have capitals only from the level of RocketMQ on", async () => {
  const command = { ...withDeadLetters, name: "Mail", settings: {} };
  await assert.rejects((await controllerAt(features.rocketmq.level - 1)).changeQueues(command), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
  });
  const controller = await controllerAt(features.rocketmq.level);
  assert.notEqual(
    (await controller.changeQueues(command)).id,
    (await controller.changeQueues({ ...command, name: "mail" })).id,
  );
});

test("a consumer group may have capitals only from the level of protocol groups on", async () => {
  const created = change(undefined, { group: "Billing" });
  await assert.rejects((await controllerAt(features.protocolGroups.level - 1)).changeGroup(created), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
  });
  assert.equal((await (await controllerAt(features.protocolGroups.level)).changeGroup(created)).name, "Billing");
});
