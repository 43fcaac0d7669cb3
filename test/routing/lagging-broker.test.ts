import assert from "node:assert/strict";
import { test } from "node:test";
import { adminService, groupService, operationsService } from "../../src/wire/services.js";
import { startLaggingBroker } from "./lagging-broker.js";

const grow = { topic: { name: "orders", partitions: 2 }, updateMask: { paths: ["partitions"] } };

test("a reset of a whole topic includes the partitions that were just added", async (t) => {
  const { atController, atLagging, caughtUp } = await startLaggingBroker(t);
  const reset = (group: object) => atLagging(groupService.ResetOffsets, { ...group, topics: [{ topic: "orders" }], position: { named: 1 } });
  await caughtUp();
  await atController(adminService.UpdateTopic, grow);
  assert.equal((await reset({ group: "billing" })).answers.length, 2);
});

test("a move of a partition that was just added can be planned", async (t) => {
  const { atController, atLagging, caughtUp } = await startLaggingBroker(t);
  await caughtUp();
  await atController(adminService.UpdateTopic, grow);
  await atLagging(operationsService.PlanMoves, { move: { topic: "orders", partition: 1, targetNodeIds: [1, 2, 3] } });
});

test("a plan counts the replicas that a topic has just got", async (t) => {
  const { atController, atLagging, caughtUp } = await startLaggingBroker(t);
  await caughtUp();
  await atController(adminService.UpdateTopic, { topic: { name: "orders", replicas: 2 }, updateMask: { paths: ["replicas"] } });
  await atLagging(operationsService.PlanMoves, { move: { topic: "orders", partition: 0, targetNodeIds: [1, 2] } });
});
