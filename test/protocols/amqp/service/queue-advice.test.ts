import assert from "node:assert/strict";
import { test } from "node:test";
import { planText } from "../../../../src/cli/moves/plan-text.ts";
import { queueRulesOf } from "../../../../src/protocols/amqp/model/queue-rules.ts";
import { freeSpace } from "../../../../src/server/statistics/problems/retention-advice.ts";
import { startTestCluster } from "../../../../src/testing/index.ts";
import { ObservedCluster } from "../../../server/statistics/problems/observed-cluster.ts";
import { withTerminal } from "../../../support/with-terminal.ts";

const LATE = { waiting: 70, oldestWaitingMs: 86_400_000 };

test("the advice for the group and the topic of an AMQP queue names the commands of that queue", () => {
  const cluster = new ObservedCluster();
  const queue = { vhost: "shop", name: "to pay", rules: queueRulesOf([]) };
  cluster.jobs(LATE, {}, { ...queue, ownsTopic: false });
  assert.match(cluster.after(70)[0]?.remedy ?? "", /`quire amqp queue delete 'to pay' --vhost shop`/);
  cluster.jobs(LATE, {}, { ...queue, ownsTopic: true });
  assert.match(freeSpace("orders", cluster.snapshot()), /`quire amqp queue purge 'to pay' --vhost shop`/);
});

test("the plan of a move names the queue for a person, and the partition for a script", async (context) => {
  const cluster = await startTestCluster({ seed: 1, brokers: 3 });
  context.after(() => cluster.stop());
  const quire = await cluster.connect();
  await quire.amqp().declare("queue", { name: "to pay" });
  const { name: topic, partitionStates } = await quire.topic("amqp._2F.to_20pay").describe();
  const target = partitionStates[0]?.replicas.toReversed() ?? [];
  const plan = await quire.admin.planMove({ topic, partition: 0, target });
  const text = () => planText("Plan", plan);
  assert.match(withTerminal(true, text), /^AMQP queue 'to pay' /m);
  assert.match(withTerminal(false, text), /^amqp\._2F\.to_20pay\/0 /m);
});
