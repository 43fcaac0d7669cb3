/** Kafka's consumer protocol, and Kafka's groups in Quire's own tools, on real brokers. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { GroupDescription } from "../../src/client/index.ts";
import { ErrorCode } from "../../src/protocols/kafka/protocol/error-codes.ts";
import { ConsumerGroupDescribeClient } from "../../src/protocols/kafka/tools/wire-client/generated/consumer-group-describe.ts";
import { ConsumerGroupHeartbeatClient } from "../../src/protocols/kafka/tools/wire-client/generated/consumer-group-heartbeat.ts";
import { DeleteGroupsClient } from "../../src/protocols/kafka/tools/wire-client/generated/delete-groups.ts";
import { FindCoordinatorClient } from "../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import { JoinGroupClient } from "../../src/protocols/kafka/tools/wire-client/generated/join-group.ts";
import { LeaveGroupClient } from "../../src/protocols/kafka/tools/wire-client/generated/leave-group.ts";
import { OffsetCommitClient } from "../../src/protocols/kafka/tools/wire-client/generated/offset-commit.ts";
import { OffsetFetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/offset-fetch.ts";
import { SyncGroupClient } from "../../src/protocols/kafka/tools/wire-client/generated/sync-group.ts";
import type { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { encodeAssignment, encodeSubscription } from "../protocols/kafka/listener/consumer-protocol.ts";
import { openPage, withoutBrowser } from "../support/browser.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { until } from "../support/until.ts";
import type { TestCluster } from "./test-cluster.ts";

let cluster: KafkaCluster<TestCluster>;
before(async () => {
  cluster = await KafkaCluster.startProcesses({ http: true, flags: ["--kafka-session-timeout-ms=1800000"] });
  const topic = cluster.quire.topic<string>("orders");
  await topic.create({ partitions: 2 });
  await Promise.all(Array.from({ length: 10 }, (_, at) => topic.send(`order ${at}`, { partition: 0 })));
});
const commands = new ReusedQuire();
after(() => Promise.all([commands.close(), cluster[Symbol.asyncDispose]()]));

const quire = (...args: string[]) => commands.run([...args, `--brokers=${cluster.brokers.addresses.join()}`]);

const PASSING: readonly number[] = [
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
];

/** Sends a request to the running brokers in turn, until the coordinator answers. */
async function atCoordinator<Answer extends { readonly errorCode: number }>(
  send: (connection: KafkaConnection) => Promise<Answer | undefined>,
  clientId = "app\u001b[2J",
): Promise<Answer & { readonly nodeId: number }> {
  let found: (Answer & { readonly nodeId: number }) | undefined;
  await until(async () => {
    for (const { nodeId } of cluster.brokers.brokers.filter(({ isRunning }) => isRunning)) {
      using connection = await cluster.connect(nodeId, { clientId });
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
  return (
    await atCoordinator(
      async (connection) => (await connection.send(OffsetCommitClient, 9, request)).topics[0]?.partitions[0],
    )
  ).errorCode;
}

const fetchOffsets = (groupId: string, memberId: string, memberEpoch: number) =>
  atCoordinator(
    async (connection) =>
      (await connection.send(OffsetFetchClient, 9, { groups: [{ groupId, memberId, memberEpoch, topics: null }] }))
        .groups[0],
  );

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
  const request = {
    groupId: "mixed",
    sessionTimeoutMs: 600_000,
    rebalanceTimeoutMs: 600_000,
    protocolType: "consumer",
    protocols: [{ name: "range" }],
  };
  const tryClassic = async (): Promise<number> =>
    (await atCoordinator((connection) => connection.send(JoinGroupClient, 3, request))).errorCode;
  await heartbeat("mixed", "a", JOIN);
  assert.equal(await tryClassic(), ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
  const deleted = await atCoordinator(
    async (connection) => (await connection.send(DeleteGroupsClient, 2, { groupsNames: ["mixed"] })).results[0],
  );
  assert.equal(deleted.errorCode, ErrorCode.NON_EMPTY_GROUP);
  await heartbeat("mixed", "a", { memberEpoch: -1 });
  assert.equal(await tryClassic(), ErrorCode.NONE);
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
  const kinds = async (withKafka: boolean): Promise<unknown> =>
    (await groups.list({ prefix: "twin", withKafka })).map(({ kafka }) => kafka?.protocol);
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
  await heartbeat(name, "~ member", JOIN);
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
  await assert.rejects(cluster.quire.groups().reset(name, { topics: ["orders"], to: "earliest", kafka: true }), {
    reason: "GROUP_NOT_EMPTY",
  });
  const { stdout } = await quire("group", "describe", name);
  assert.match(stdout, /kind +kafka consumer\n.*lag +7 records/s);
  assert.ok(!stdout.includes("\u001b"));
  const series = 'quire_kafka_group_lag_records{group="Pay/\\"it\\"\\n\u001b[31m",topic="orders",partition="0"} 7';
  const isExportedAt = async (address: string): Promise<boolean> =>
    (await (await fetch(`http://${address}/metrics`)).text()).includes(series);
  await until(async () => {
    const { nodeId } = await atCoordinator(
      async (connection) => (await connection.send(ConsumerGroupDescribeClient, 1, { groupIds: [name] })).groups[0],
    );
    return await isExportedAt(cluster.brokers.httpAddresses[nodeId - 1] ?? "");
  }, "the coordinator exports the lag");
});

/**
 * Makes a stable classic group whose only member, of the client `till`, has partition 1 and has committed offset 3 of
 * partition 0. Returns a function that removes the member.
 */
async function joinClassic(groupId: string): Promise<() => Promise<unknown>> {
  const protocols = [{ name: "range", metadata: encodeSubscription({ topics: ["orders"] }) }];
  const assignment = encodeAssignment({ assignedPartitions: [{ topic: "orders", partitions: [1] }] });
  const request = {
    groupId,
    sessionTimeoutMs: 600_000,
    rebalanceTimeoutMs: 600_000,
    protocolType: "consumer",
    protocols,
  };
  const { memberId, generationId } = await atCoordinator(
    (connection) => connection.send(JoinGroupClient, 3, request),
    "till",
  );
  await atCoordinator((connection) =>
    connection.send(SyncGroupClient, 3, { groupId, memberId, generationId, assignments: [{ memberId, assignment }] }),
  );
  assert.equal(await commit(groupId, memberId, generationId), ErrorCode.NONE);
  return () => atCoordinator((connection) => connection.send(LeaveGroupClient, 2, { groupId, memberId }));
}

test("with --kafka, the command line shows a classic member, and resets and deletes its group only after it has left", async () => {
  await cluster.quire.groups().reset("tills", { topics: { orders: [0] }, to: { offset: 1 } });
  const leave = await joinClassic("tills");
  const describe = () => quire("group", "describe", "tills", "--kafka");
  const reset = () => quire("group", "reset", "tills", "--kafka", "--topic", "orders:0", "--to", "8");
  const remove = () => quire("group", "delete", "tills", "--kafka", "--yes");
  assert.match(
    (await quire("group", "describe", "tills")).stderr,
    /a Kafka group is also named tills\. To see it, add --kafka/,
  );
  const { stdout } = await describe();
  assert.match(stdout, /kind +kafka classic\nstate +stable\nstrategy +range\n/);
  assert.match(stdout, /^till-\S+ +- +till +\S*127\.0\.0\.1\S* +1 .* orders$/m);
  assert.match(stdout, /^orders +0 +3 +10 +7 .* -\norders +1 .* till-\S+$/m);
  for (const change of [reset, remove]) assert.match((await change()).stderr, /group tills has 1 member/);

  await leave();
  assert.match((await reset()).stdout, /^orders +0 +3 +8/m);
  assert.match((await describe()).stdout, /^orders +0 +8 +10 +2 /m);
  assert.equal((await remove()).stdout, "Kafka group tills and its committed offsets are deleted.\n");
  assert.match((await describe()).stderr, /there is no Kafka group "tills"/);
  assert.equal((await cluster.quire.groups().describe("tills")).partitions[0]?.committed, 1);
});

test("the console shows a classic member, and resets and deletes its group only after it has left", async (t) => {
  const name = "../Shop & till";
  const leave = await joinClassic(name);
  const origin = `http://${cluster.brokers.httpAddresses[0]}`;
  const urlOf = (action: string): string => `${origin}/api/kafka-group${action}?${new URLSearchParams({ name })}`;
  const post = (action: string, body: object) =>
    fetch(urlOf(action), {
      method: "POST",
      headers: { "content-type": "application/json", origin },
      body: JSON.stringify(body),
    });
  const describe = async () => (await (await fetch(urlOf(""))).json()) as GroupDescription;
  const reset = () => post("/reset", { topics: ["orders"], partition: 0, to: { offset: 8 }, preview: false });
  const remove = () => post("/delete", {});
  assert.deepEqual(
    (await describe()).memberList.map(({ clientId, partitions }) => [clientId, partitions]),
    [["till", 1]],
  );
  for (const change of [reset, remove]) assert.match(await (await change()).text(), /GROUP_NOT_EMPTY/);

  await t.test("on the page of the group", { skip: withoutBrowser }, async (inner) => {
    const page = await openPage(inner);
    await page.goto(`${origin}/groups?${new URLSearchParams({ kafka: name })}`);
    await page.getByText("Protocol classic, assignor range").waitFor();
    const cells = await page.getByRole("table", { name: "Members" }).locator("tbody tr > *").allTextContents();
    assert.match(cells.join("|"), /^till \S{8}\|127\.0\.0\.1\|1\|/);
  });

  await leave();
  assert.deepEqual(await (await reset()).json(), {
    partitions: [{ topic: "orders", partition: 0, before: 3, after: 8 }],
    again: 0,
    skipped: 5,
  });
  assert.equal((await describe()).partitions[0]?.committed, 8);
  assert.equal((await remove()).status, 200);
  assert.equal((await fetch(urlOf(""))).status, 404);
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
  const described = await atCoordinator(
    async (connection) => (await connection.send(ConsumerGroupDescribeClient, 1, { groupIds: [group] })).groups[0],
  );
  assert.deepEqual([described.groupState, described.groupEpoch, described.members.length], ["Stable", 2, 2]);
});
