import assert from "node:assert/strict";
import { test } from "node:test";
import { describeCluster } from "../../../src/api/describe-cluster.ts";
import { nodeId } from "../../../src/base/ids.ts";
import { finish, type Sliced } from "../../../src/base/scheduler/sliced.ts";
import { presentTopicIds } from "../../../src/core/cluster/all-topics.ts";
import { CompletenessSurvey } from "../../../src/core/cluster/completeness-survey.ts";
import { brokerProgress } from "../../../src/server/routing/operations/broker-progress.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { FakeView } from "../../support/fake-view.ts";

const PARTITIONS = 3_200;

function largeView(): FakeView {
  const view = new FakeView(1);
  view.addTopic("orders", PARTITIONS);
  return view;
}

test("the description of the cluster and the progress of a broker yield within one large topic", () => {
  const view = largeView();
  const describe = () => describeCluster(view, { incomplete: [], remainingMs: new Map() });
  const progress = () => brokerProgress(view, nodeId(1), [], undefined);
  for (const sliced of [describe(), progress()] as Sliced<unknown>[]) assert.ok([...sliced].length >= PARTITIONS / 32);
  assert.deepEqual([finish(describe()).partitions, finish(progress()).replicas], [PARTITIONS, PARTITIONS]);
});

test("a survey lists, judges and sums up the replicas in the steps of its lane", async () => {
  const steps: number[] = [];
  const survey = new CompletenessSurvey({
    view: largeView(),
    clock: new FakeClock(),
    lane: { each: async (items) => void steps.push([...items].length) },
    metadataVoters: () => [],
    report: () => Promise.reject(new Error("no answer")),
  });
  assert.ok((await survey.ofCluster()).incomplete.length >= PARTITIONS);
  assert.deepEqual(
    steps.map((count) => count >= PARTITIONS / 32),
    [true, true, true, true],
  );
});

test("the ids of the present topics outlast later changes", () => {
  const view = new FakeView(1);
  const { topicId } = view.addTopic("orders", 1);
  const idOf = presentTopicIds(view);
  view.addTopic("later", 1);
  assert.deepEqual([idOf("orders"), idOf("later")], [topicId, undefined]);
});
