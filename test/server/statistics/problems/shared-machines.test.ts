import assert from "node:assert/strict";
import { test } from "node:test";
import type { CallContext } from "../../../../src/base/call-context.ts";
import { defaultReplicas } from "../../../../src/core/cluster/controller/placement.ts";
import { visiblePart } from "../../../../src/server/statistics/problems/visible-part.ts";
import { ObservedCluster } from "./observed-cluster.ts";

test("replicas on one machine are a problem, whose remedy depends on the number of machines", () => {
  const cluster = new ObservedCluster();
  const problems = (): string[] => cluster.after(1).map(({ kind, summary, remedy }) => `${kind} ${summary}. ${remedy}`);
  const found =
    "REPLICAS_SHARE_MACHINE 6 partitions of topic orders have several replicas on one machine, which fail together";
  cluster.view.setMachine(3, "big");
  assert.deepEqual(problems(), []);
  cluster.view.setMachine(2, "big");
  assert.deepEqual(problems(), [
    `${found}. Add machines until there are 3, or run \`quire topic update orders --replicas 2\``,
  ]);
  cluster.view.setMachine(4, "small");
  assert.deepEqual(problems(), [`${found}. Run \`quire cluster rebalance\``]);
});

test("a problem of several topics names none to a user who may not see it", () => {
  const cluster = new ObservedCluster();
  cluster.view.addTopic("payments");
  for (const nodeId of [2, 3]) cluster.view.setMachine(nodeId, "big");
  const problem = cluster.after(1).find(({ kind }) => kind === "REPLICAS_SHARE_MACHINE");
  assert.ok(problem !== undefined && problem.topic === undefined);
  const textFor = (isAllowed: boolean): string =>
    JSON.stringify(visiblePart(problem, { permissions: { allows: () => isAllowed } } as unknown as CallContext));
  assert.match(textFor(true), /of orders and 1 other topic/);
  assert.doesNotMatch(textFor(false), /orders|payments/);
});

test("pods that share a node are a problem, but new topics keep their three replicas", () => {
  const cluster = new ObservedCluster();
  for (const pod of [1, 2, 3]) cluster.view.setMachine(pod, `pod-${pod}@node:worker-${pod}`);
  assert.deepEqual(cluster.after(1), []);
  for (const pod of [2, 3]) cluster.view.setMachine(pod, `pod-${pod}@node:worker-1`);
  const [problem] = cluster.after(1);
  assert.equal(problem?.kind, "REPLICAS_SHARE_MACHINE");
  assert.match(problem.remedy, /nodeIsMachine=true/);
  assert.equal(defaultReplicas(cluster.view), 3);
});
