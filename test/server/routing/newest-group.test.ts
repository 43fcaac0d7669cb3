import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ownCall } from "../../../src/base/call-context.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { offset, replicaSetId } from "../../../src/base/ids.ts";
import { holdProcess } from "../../../src/base/system-ports.ts";
import { describeGroup, firstPlace } from "../../../src/server/routing/describe-group.ts";
import { showsVersion } from "../../../src/server/routing/newest-group.ts";
import { resetOffsets } from "../../../src/server/routing/reset-offsets.ts";
import { addProgress } from "../../../src/server/routing/transactions/add-progress.ts";
import { FakeGroupsView } from "../../support/fake-groups-view.ts";
import { until } from "../../support/until.ts";
import { linkBrokers } from "./linked-brokers.ts";

const context = () => ownCall(() => 60_000);
const reset = {
  group: "billing",
  partitions: [{ topic: "orders", partition: 0 }],
  positionOf: () => ({ kind: "latest" }) as const,
  validateOnly: true,
};

function brokers(testContext: TestContext) {
  const linked = linkBrokers(testContext);
  const { groups } = linked.asked;
  const watchers = new Set(groups.watchers);
  return { ...linked, isWaiting: () => [...groups.watchers].some((watcher) => !watchers.has(watcher)) };
}

test("a reset waits until the broker has seen the last member leave", async (testContext) => {
  const { asked, leader, isWaiting } = brokers(testContext);
  // A group coordinator would change the group in the view of its broker alone.
  for (const { coordinator } of [asked, leader]) await coordinator.close();
  for (const { groups } of [asked, leader]) groups.own("billing", replicaSetId(1), "m");
  await assert.rejects(resetOffsets(asked.routing, reset, context()), { reason: "GROUP_NOT_EMPTY" });

  leader.groups.empty("billing");
  const catchUp = until(isWaiting).then(() => asked.groups.empty("billing"));
  const [[result]] = await Promise.all([resetOffsets(asked.routing, reset, context()), catchUp]);
  assert.deepEqual([result?.offset, result?.error], [0, undefined]);
});

test("a description waits until the broker has seen a new group", async (testContext) => {
  const { asked, leader, isWaiting } = brokers(testContext);
  await assert.rejects(describeGroup(asked.routing, "billing", firstPlace, context()), { reason: "GROUP_NOT_FOUND" });

  leader.groups.empty("billing");
  const catchUp = until(isWaiting).then(() => asked.groups.empty("billing"));
  const [{ summary }] = await Promise.all([describeGroup(asked.routing, "billing", firstPlace, context()), catchUp]);
  assert.equal(summary.state, "empty");
});

test("without an answer of the controller, the cluster view decides", async (testContext) => {
  const { asked, unanswered } = brokers(testContext);
  // The pauses between the attempts do not keep the process alive.
  testContext.after(holdProcess());
  unanswered.add("ask");
  asked.groups.own("billing", replicaSetId(1), "m");
  await assert.rejects(resetOffsets(asked.routing, reset, context()), { reason: "GROUP_NOT_EMPTY" });
});

test("a high version of a deleted group counts neither for its successor nor for its deletion", () => {
  const groups = new FakeGroupsView();
  for (let i = 0; i < 3; i++) groups.empty("billing");
  const shows = (begunAfter: number, version: number): boolean =>
    showsVersion(groups, { name: "billing", begunAfter, version });
  assert.deepEqual([shows(0, 3), shows(0, 4), shows(4, 1), shows(4, 0)], [true, false, false, false]);
  groups.delete("billing");
  groups.newestGeneration += 1;
  assert.deepEqual([shows(0, 4), shows(4, 1), shows(4, 0)], [true, false, true]);
});

test("a broker that knows that it is behind asks for a retry", async (testContext) => {
  const { asked, leader } = brokers(testContext);
  testContext.after(holdProcess());
  for (const { coordinator } of [asked, leader]) await coordinator.close();
  for (const { groups } of [asked, leader]) groups.own("billing", replicaSetId(1), "m");
  leader.groups.empty("billing");
  await assert.rejects(
    resetOffsets(
      asked.routing,
      reset,
      ownCall(() => 100),
    ),
    { reason: "NOT_READY" },
  );
});

test("a broker that knows no controller does not wait for one", async (testContext) => {
  const { asked } = brokers(testContext);
  asked.view.controller = undefined;
  const attempts = testContext.mock.method(asked.routing.forwarder, "run", () =>
    Promise.reject(new Error("no controller")),
  );
  await assert.rejects(describeGroup(asked.routing, "billing", firstPlace, context()), { reason: "GROUP_NOT_FOUND" });
  assert.equal(attempts.mock.callCount(), 0);
});

test("the offsets of a transaction share one question about their group", async (testContext) => {
  const { asked, leader } = brokers(testContext);
  for (const { coordinator } of [asked, leader]) await coordinator.close();
  for (const { groups } of [asked, leader]) groups.own("billing", replicaSetId(1), "m");
  const questions = testContext.mock.method(leader.routing.operationsAdmin, "newestGroupVersion");
  const offsets = [0, 1].map((partition) => ({
    group: "billing",
    topic: "orders",
    partition,
    offset: offset(0),
    memberId: "",
    generation: 0,
  }));
  const outcomes = await addProgress(asked.routing, { producerId: 1, epoch: 0 }, { offsets, jobs: [] }, context());
  assert.deepEqual(
    outcomes.map((outcome) => outcome instanceof QuireError && outcome.reason),
    ["GROUP_NOT_EMPTY", "GROUP_NOT_EMPTY"],
  );
  assert.equal(questions.mock.callCount(), 1);
});
