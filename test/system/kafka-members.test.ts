/** Kafka's consumer protocol, and Kafka's groups in Quire's own tools, on real brokers. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { ConsumerGroupDescribeClient } from "../../src/kafka/client/generated/consumer-group-describe.js";
import { ConsumerGroupHeartbeatClient } from "../../src/kafka/client/generated/consumer-group-heartbeat.js";
import { DeleteGroupsClient } from "../../src/kafka/client/generated/delete-groups.js";
import { FindCoordinatorClient } from "../../src/kafka/client/generated/find-coordinator.js";
import { JoinGroupClient } from "../../src/kafka/client/generated/join-group.js";
import { OffsetCommitClient } from "../../src/kafka/client/generated/offset-commit.js";
import { OffsetFetchClient } from "../../src/kafka/client/generated/offset-fetch.js";
import type { KafkaConnection } from "../../src/kafka/client/kafka-connection.js";
import { ErrorCode } from "../../src/kafka/protocol/error-codes.js";
import { KafkaCluster } from "../support/kafka-cluster.js";
import { runQuire } from "../support/run-quire.js";
import { until } from "../support/until.js";

let cluster: KafkaCluster;
before(async () => {
  cluster = await KafkaCluster.start({ http: true, flags: ["--kafka-session-timeout-ms=1800000"] });
  const topic = cluster.quire.topic<string>("orders");
  await topic.create({ partitions: 2 });
  await Promise.all(Array.from({ length: 10 }, (_, at) => topic.send(`order ${at}`, { partition: 0 })));
});
after(() => cluster[Symbol.asyncDispose]());

const PASSING: readonly number[] = [ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS];

/** Sends a request to the running brokers in turn, until the coordinator answers. */
async function atCoordinator<Answer extends { readonly errorCode: number }>(
  send: (connection: KafkaConnection) => Promise<Answer | undefined>,
): Promise<Answer & { readonly nodeId: number }> {
  let found: (Answer & { readonly nodeId: number }) | undefined;
  await until(async () => {
    for (const { nodeId } of cluster.brokers.brokers.filter(({ isRunning }) => isRunning)) {
      using connection = await cluster.connect(nodeId, { clientId: "app\u001b[2J" });
      await connection.send(FindCoordinatorClient, 4, { coordinatorKeys: ["any"] });
      const answer = await send(connection);
      if (answer === undefined || PASSING.includes(answer.errorCode)) continue;
      found = { ...answer, nodeId };
      return true;
    }
    return false;
  }, "the coordinator answers");
  return found ?? assert.fail();
}

const JOIN = { memberEpoch: 0, rebalanceTimeoutMs: 600_000, subscribedTopicRegex: "ord.*", topicPartitions: [] };
const heartbeat = (groupId: string, memberId: string, fields: object) =>
  atCoordinator((connection) => connection.send(ConsumerGroupHeartbeatClient, 1, { groupId, memberId, ...fields }));

async function commit(groupId: string, memberId: string, epoch: number): Promise<number> {
  const topics = [{ name: "orders", partitions: [{ partitionIndex: 0, committedOffset: 3 }] }];
  const request = { groupId, memberId, generationIdOrMemberEpoch: epoch, topics };
  return (await atCoordinator(async (connection) => (await connection.send(OffsetCommitClient, 9, request)).topics[0]?.partitions[0])).errorCode;
}

const fetchOffsets = (groupId: string, memberId: string, memberEpoch: number) =>
  atCoordinator(async (connection) => (await connection.send(OffsetFetchClient, 9, { groups: [{ groupId, memberId, memberEpoch, topics: null }] })).groups[0]);

test("invalid heartbeats are refused with a reason, and create no member", async () => {
  const cases = [
    [{ ...JOIN, serverAssignor: "sticky" }, ErrorCode.UNSUPPORTED_ASSIGNOR, /uniform or range/],
    [{ ...JOIN, subscribedTopicRegex: "(" }, ErrorCode.INVALID_REGULAR_EXPRESSION, /RE2/],
    [{ ...JOIN, rackId: "r".repeat(2_000) }, ErrorCode.INVALID_REQUEST, /2000 bytes in the rack id; the limit is 1024/],
    [{ memberEpoch: 0 }, ErrorCode.INVALID_REQUEST, /rebalance timeout/],
    [{ memberEpoch: 1 }, ErrorCode.UNKNOWN_MEMBER_ID, /join again/],
  ] as const;
  for (const [fields, code, message] of cases) {
    const { errorCode, errorMessage } = await heartbeat("invalid", "a", fields);
    assert.equal(errorCode, code);
    assert.match(errorMessage ?? "", message);
  }
});

test("a group changes its protocol only while it is empty", async () => {
  const request = { groupId: "mixed", sessionTimeoutMs: 600_000, rebalanceTimeoutMs: 600_000, protocolType: "consumer", protocols: [{ name: "range" }] };
  const joinClassic = async (): Promise<number> => (await atCoordinator((connection) => connection.send(JoinGroupClient, 3, request))).errorCode;
  await heartbeat("mixed", "a", JOIN);
  assert.equal(await joinClassic(), ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
  const deleted = await atCoordinator(async (connection) => (await connection.send(DeleteGroupsClient, 2, { groupsNames: ["mixed"] })).results[0]);
  assert.equal(deleted.errorCode, ErrorCode.NON_EMPTY_GROUP);
  await heartbeat("mixed", "a", { memberEpoch: -1 });
  assert.equal(await joinClassic(), ErrorCode.NONE);
  const { errorCode, errorMessage } = await heartbeat("mixed", "a", JOIN);
  assert.equal(errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
  assert.match(errorMessage ?? "", /group.protocol=classic/);
});

test("a Kafka group and a Quire group with the same name are reset, listed and deleted separately", async () => {
  const groups = cluster.quire.groups();
  await groups.reset("twin", { topics: { orders: [0] }, to: { offset: 1 } });
  await groups.reset("twin", { topics: { orders: [0] }, to: { offset: 8 }, kafka: true });
  const [moved] = await groups.reset("twin", { topics: { orders: [0] }, to: { offset: 6 }, kafka: true });
  assert.deepEqual([moved?.before, moved?.offset], [8, 6]);
  const kinds = async (withKafka: boolean): Promise<unknown> => (await groups.list({ prefix: "twin", withKafka })).map(({ kafka }) => kafka?.protocol);
  await until(async () => (await groups.list({ prefix: "twin" })).length === 1);
  assert.deepEqual(await kinds(true), [undefined, "classic"]);
  await until(async () => {
    const { items } = await cluster.quire.statistics().groups({ contains: "twin", withKafka: true });
    return items.map(({ kafka, lagRecords }) => `${kafka} ${lagRecords}`).join() === "undefined 9,true 4";
  }, "the statistics have both lags");
  await groups.delete("twin", { kafka: true });
  assert.deepEqual(await kinds(true), [undefined]);
  await assert.rejects(groups.describe("twin", { kafka: true }), { reason: "GROUP_NOT_FOUND" });
});

test("the members and the lag of a group with any name appear as text in the client, the command line and the metrics", async () => {
  const name = 'Pay/"it"\n\u001b[31m';
  const { nodeId } = await heartbeat(name, "~ member", JOIN);
  assert.equal(await commit(name, "~ member", 1), ErrorCode.NONE);
  const { partitions, memberList, kafka } = await cluster.quire.groups().describe(name, { kafka: true });
  assert.deepEqual(kafka, { protocol: "consumer", protocolType: "consumer", assignor: "uniform" });
  assert.deepEqual(
    partitions.map(({ owner, committed, lag }) => [owner, committed, lag]),
    [
      ["~ member", 3, 7],
      ["~ member", undefined, undefined],
    ],
  );
  assert.equal(memberList[0]?.clientId, "app\u001b[2J");
  await assert.rejects(cluster.quire.groups().delete(name, { kafka: true }), { reason: "GROUP_NOT_EMPTY" });
  await assert.rejects(cluster.quire.groups().reset(name, { topics: ["orders"], to: "earliest", kafka: true }), { reason: "GROUP_NOT_EMPTY" });
  const { stdout } = await runQuire(["group", "describe", name, `--brokers=${cluster.brokers.addresses.join()}`]);
  assert.match(stdout, /kind +kafka consumer\n.*lag +7 records/s);
  assert.ok(!stdout.includes("\u001b"));
  const series = 'quire_kafka_group_lag_records{group="Pay/\\"it\\"\\n\u001b[31m",topic="orders",partition="0"} 7';
  await until(async () => (await (await fetch(`http://${cluster.brokers.httpAddresses[nodeId - 1]}/metrics`)).text()).includes(series), "the lag is exported");
});

test("a revocation that began at one coordinator ends at the next, and offsets follow the epochs", async () => {
  const group = "failover";
  const [topic] = (await heartbeat(group, "a", JOIN)).assignment?.topicPartitions ?? [];
  assert.deepEqual(topic?.partitions, [0, 1]);
  await heartbeat(group, "b", JOIN);
  const revoking = await heartbeat(group, "a", { memberEpoch: 1 });
  const kept = [{ topicId: topic?.topicId, partitions: [0] }];
  assert.deepEqual(revoking.assignment?.topicPartitions, kept);
  await cluster.kill(revoking.nodeId);
  assert.equal((await heartbeat(group, "b", { memberEpoch: 2 })).assignment, null);
  assert.equal(await commit(group, "a", 1), ErrorCode.NONE);
  assert.equal((await heartbeat(group, "a", { memberEpoch: 1, topicPartitions: kept })).memberEpoch, 2);
  assert.deepEqual((await heartbeat(group, "b", { memberEpoch: 2 })).assignment?.topicPartitions[0]?.partitions, [1]);
  assert.equal(await commit(group, "a", 1), ErrorCode.STALE_MEMBER_EPOCH);
  assert.equal((await fetchOffsets(group, "a", 1)).errorCode, ErrorCode.STALE_MEMBER_EPOCH);
  assert.equal((await fetchOffsets(group, "b", 2)).topics[0]?.partitions[0]?.committedOffset, 3);
  const described = await atCoordinator(async (connection) => (await connection.send(ConsumerGroupDescribeClient, 1, { groupIds: [group] })).groups[0]);
  assert.deepEqual([described.groupState, described.groupEpoch, described.members.length], ["Stable", 2, 2]);
});
