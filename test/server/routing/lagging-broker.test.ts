import assert from "node:assert/strict";
import { test } from "node:test";
import {
  adminService,
  groupService,
  operationsService,
  produceService,
  queueService,
  transactionService,
} from "../../../src/wire/services.ts";
import { startLaggingBroker } from "./lagging-broker.ts";

const grow = { topic: { name: "orders", partitions: 2 }, updateMask: { paths: ["partitions"] } };
const queue = { topic: "orders", group: "mail" };

test("a reset of a whole topic includes the partitions that were just added", async (t) => {
  const { atController, atLagging, caughtUp } = await startLaggingBroker(t);
  const reset = (group: object) =>
    atLagging(groupService.ResetOffsets, { ...group, topics: [{ topic: "orders" }], position: { named: 1 } });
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
  await atController(adminService.UpdateTopic, {
    topic: { name: "orders", replicas: 2 },
    updateMask: { paths: ["replicas"] },
  });
  await atLagging(operationsService.PlanMoves, { move: { topic: "orders", partition: 0, targetNodeIds: [1, 2] } });
});

test("a job in a partition that was just added is cancelled", async (t) => {
  const { atController, atLagging, caughtUp } = await startLaggingBroker(t);
  await atController(queueService.ConfigureQueue, queue);
  await caughtUp();
  await atController(adminService.UpdateTopic, grow);
  await atController(produceService.Append, { topic: "orders", partition: 1, records: [{ job: { jobId: "a" } }] });
  assert.equal((await atLagging(queueService.CancelJob, { ...queue, jobId: "a" })).cancelled, true);
});

test("a queue group that was just created again is listed and drained", async (t) => {
  const { orders, atController, atLagging, caughtUp } = await startLaggingBroker(t);
  await orders.send(1);
  await atController(queueService.ConfigureQueue, queue);
  await caughtUp();
  await atController(queueService.DeleteQueue, queue);
  await atController(queueService.ConfigureQueue, queue);
  await Promise.all([atLagging(queueService.ListJobs, queue), atLagging(queueService.DrainQueue, queue)]);
  assert.equal((await orders.queue("mail").describe()).waiting, 0);
});

test("Take gets the jobs of a queue group that was just created again", async (t) => {
  const { orders, atController, atLagging, caughtUp } = await startLaggingBroker(t);
  await orders.send(1);
  await atController(queueService.ConfigureQueue, queue);
  await caughtUp();
  await atController(queueService.DeleteQueue, queue);
  await atController(queueService.ConfigureQueue, queue);
  assert.equal((await atLagging(queueService.Take, { ...queue, maxWaitMs: 1_000 })).jobs.length, 1);
});

test("a transaction commits an offset without a member right after a reset or a deletion of the group", async (t) => {
  const { quire, orders, atController, atLagging, caughtUp } = await startLaggingBroker(t);
  const group = "billing";
  await orders.sendAll([1, 2, 3]);
  const commit = (offset: number) =>
    atLagging(transactionService.Transact, { progress: { offsets: [{ group, topic: "orders", offset }] } });
  const committed = async () => (await quire.groups().describe(group)).partitions[0]?.committed;
  await commit(1);
  await caughtUp();

  await atController(groupService.ResetOffsets, { group, topics: [{ topic: "orders" }], position: { named: 1 } });
  await commit(2);
  assert.equal(await committed(), 2);

  await atController(groupService.DeleteGroup, { group });
  await commit(3);
  assert.equal(await committed(), 3);
});

test("the first Kafka group of a cluster is described at once", async (t) => {
  const { atController, atLagging, caughtUp } = await startLaggingBroker(t);
  const group = { kafkaGroup: "billing" };
  await caughtUp();
  await atController(groupService.ResetOffsets, { ...group, topics: [{ topic: "orders" }], position: { named: 1 } });
  assert.equal((await atLagging(groupService.DescribeGroup, group)).partitions.length, 1);
});

test("the deletion of a group is answered when every broker has applied it", async (t) => {
  const { atController, atLagging, caughtUp } = await startLaggingBroker(t);
  await atController(groupService.ResetOffsets, {
    group: "billing",
    topics: [{ topic: "orders" }],
    position: { named: 1 },
  });
  await caughtUp();
  const groups = async () => (await atLagging(groupService.ListGroups, {})).groups.length;
  assert.equal(await groups(), 1);
  await atController(groupService.DeleteGroup, { group: "billing" });
  assert.equal(await groups(), 0);
});

test("a removal can be planned as soon as the topics have few enough replicas, and no longer", async (t) => {
  const { atController, atLagging, caughtUp } = await startLaggingBroker(t);
  const plan = () => atLagging(operationsService.PlanMoves, { removal: { nodeId: 3 } });
  await caughtUp();
  await atController(adminService.UpdateTopic, {
    topic: { name: "orders", replicas: 2 },
    updateMask: { paths: ["replicas"] },
  });
  await plan();
  await caughtUp();
  await atController(adminService.UpdateTopic, {
    topic: { name: "orders", replicas: 3 },
    updateMask: { paths: ["replicas"] },
  });
  await assert.rejects(plan(), { reason: "NOT_ENOUGH_BROKERS" });
});
