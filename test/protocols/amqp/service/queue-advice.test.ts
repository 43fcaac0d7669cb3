import assert from "node:assert/strict";
import { test } from "node:test";
import { queueRulesOf } from "../../../../src/protocols/amqp/model/queue-rules.js";
import { freeSpace } from "../../../../src/server/statistics/problems/retention-advice.js";
import { ObservedCluster } from "../../../server/statistics/problems/observed-cluster.js";

const LATE = { waiting: 70, oldestWaitingMs: 86_400_000 };

test("the advice for the group and the topic of an AMQP queue names the commands of that queue", () => {
  const cluster = new ObservedCluster();
  const queue = { vhost: "shop", name: "to pay", rules: queueRulesOf([]) };
  cluster.jobs(LATE, {}, { ...queue, ownsTopic: false });
  assert.match(cluster.after(70)[0]?.remedy ?? "", /`quire amqp queue delete 'to pay' --vhost shop`/);
  cluster.jobs(LATE, {}, { ...queue, ownsTopic: true });
  assert.match(freeSpace("orders", cluster.snapshot()), /`quire amqp queue purge 'to pay' --vhost shop`/);
});
