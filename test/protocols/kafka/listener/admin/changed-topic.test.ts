import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ownCall } from "../../../../../src/base/call-context.ts";
import { QuireError } from "../../../../../src/base/errors.ts";
import type { TopicInfo, TopicSettings } from "../../../../../src/core/cluster/view.ts";
import { incrementalAlterConfigs } from "../../../../../src/protocols/kafka/listener/admin/configs/alter-configs.ts";
import { ConfigOperation } from "../../../../../src/protocols/kafka/listener/admin/configs/config-change.ts";
import { deleteRecords } from "../../../../../src/protocols/kafka/listener/admin/topics/delete-records.ts";
import type { KafkaCall, KafkaEdge } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { linkBrokers } from "../../../../server/routing/linked-brokers.ts";

const TOPIC = 2;
const call = { ...ownCall(() => 30_000), may: async () => true, auditChange: () => undefined } as unknown as KafkaCall;

/**
 * The controller has just changed the settings of `orders`. The broker that gets the request applies this only when it
 * waits for a change.
 */
function behind(t: TestContext, before: Partial<TopicSettings>, after: Partial<TopicSettings>) {
  const { asked, leader } = linkBrokers(t);
  const topic = asked.view.topic("orders") as TopicInfo;
  const set = ({ view }: typeof asked, settings: Partial<TopicSettings>, version: number) =>
    view.addTopic("orders", 2, { ...topic, version, settings: { ...topic.settings, ...settings } });
  set(asked, before, 1);
  const changed = set(leader, after, 2);
  leader.admin.answer = () => changed;
  asked.admin.answer = () => Promise.reject(new QuireError("NOT_LEADER", "this broker is not the controller"));
  const watch = asked.view.watch.bind(asked.view);
  t.mock.method(asked.view, "watch", (watcher: Parameters<typeof watch>[0]) => {
    setImmediate(() => set(asked, after, 2));
    return watch(watcher);
  });
  return { edge: { routing: asked.routing, settings: { topicDefaults: topic.settings } } as KafkaEdge, leader };
}

test("an edit of a list begins with the value that was just set through another broker", async (t) => {
  const { edge, leader } = behind(t, { cleanup: "delete" }, { cleanup: "compact" });
  const configs = [{ name: "cleanup.policy", value: "compact", configOperation: ConfigOperation.append }];
  await incrementalAlterConfigs(
    edge,
    { resources: [{ resourceType: TOPIC, resourceName: "orders", configs }], validateOnly: false },
    call,
    { refused() {}, accepted() {} },
  );
  const settings = { cleanup: "compact", kafkaConfigs: { "cleanup.policy": "compact" } };
  assert.deepEqual(leader.admin.calls, [["updateTopic", "orders", { settings, ifVersion: 2 }]]);
});

test("records can be deleted right after compaction was switched off through another broker", async (t) => {
  const { edge, leader } = behind(t, { cleanup: "compact" }, { cleanup: "delete" });
  t.mock.method(leader.dataPlane, "trim", async () => 0);
  const { topics } = await deleteRecords(
    edge,
    { topics: [{ name: "orders", partitions: [{ partitionIndex: 0, offset: 0 }] }], timeoutMs: 0 },
    call,
  );
  assert.deepEqual(topics?.[0]?.partitions, [{ partitionIndex: 0, lowWatermark: 0 }]);
});

test("the partitions of a compacted topic share one question to the controller", async (t) => {
  const { edge } = behind(t, { cleanup: "compact" }, { cleanup: "compact" });
  const questions = t.mock.method(edge.routing.forwarder, "run");
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, offset: 0 }));
  const { topics } = await deleteRecords(edge, { topics: [{ name: "orders", partitions }], timeoutMs: 0 }, call);
  assert.deepEqual(
    topics?.[0]?.partitions?.map(({ errorCode }) => errorCode),
    [ErrorCode.POLICY_VIOLATION, ErrorCode.POLICY_VIOLATION],
  );
  assert.equal(questions.mock.callCount(), 1);
});
