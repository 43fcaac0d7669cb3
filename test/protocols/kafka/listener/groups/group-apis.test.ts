import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type AccessRule, allows, type Permission } from "../../../../../src/base/access/access.ts";
import { ownCall } from "../../../../../src/base/call-context.ts";
import { QuireError } from "../../../../../src/base/errors.ts";
import { silentLogger } from "../../../../../src/base/ports.ts";
import { Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import { KAFKA_GROUPS_PARTITIONS, KAFKA_GROUPS_TOPIC } from "../../../../../src/base/topics/coordinator-topic.ts";
import { groupApis } from "../../../../../src/protocols/kafka/listener/groups/group-apis.ts";
import type { KafkaCall, KafkaEdge } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import type { ClientCodec } from "../../../../../src/protocols/kafka/protocol/api-codec.ts";
import { errorNameOf } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import {
  encodeRequest,
  encodeResponse,
  LENGTH_BYTES,
  readRequestBody,
  readRequestHeader,
  readResponseBody,
} from "../../../../../src/protocols/kafka/protocol/headers.ts";
import { KafkaReader } from "../../../../../src/protocols/kafka/protocol/reader.ts";
import { ConsumerMembership } from "../../../../../src/protocols/kafka/state/groups/consumer/consumer-membership.ts";
import { kafkaGroupsOf } from "../../../../../src/protocols/kafka/state/groups/local-kafka-groups.ts";
import { DeleteGroupsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/delete-groups.ts";
import { DescribeGroupsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/describe-groups.ts";
import { FindCoordinatorClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import { HeartbeatClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/heartbeat.ts";
import { JoinGroupClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/join-group.ts";
import { LeaveGroupClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/leave-group.ts";
import { ListGroupsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/list-groups.ts";
import { OffsetCommitClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/offset-commit.ts";
import { OffsetDeleteClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/offset-delete.ts";
import { OffsetFetchClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/offset-fetch.ts";
import { SyncGroupClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/sync-group.ts";
import { fixture } from "../../../../core/broker/fixture.ts";
import { FakeReplica } from "../../../../support/fake-replica.ts";
import { attachGroups } from "../../state/groups/attach-groups.ts";
import { encodeSubscription } from "../consumer-protocol.ts";

const GROUP = "Billing / été";
const metadata = encodeSubscription({ topics: ["orders"] });
const JOIN = {
  groupId: GROUP,
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 10_000,
  protocolType: "consumer",
  protocols: [{ name: "range", metadata }],
};
const errorOf = (answer: { readonly errorCode: number } | undefined): string =>
  errorNameOf(answer?.errorCode ?? assert.fail("there is no answer"));
const readerOf = (message: readonly Buffer[]): KafkaReader =>
  new KafkaReader(Buffer.concat(message).subarray(LENGTH_BYTES));
const rule = (operation: AccessRule["operation"], resource: AccessRule["resource"], name: string): AccessRule => ({
  principal: "",
  deny: false,
  operation,
  resource,
  name,
});

/**
 * The handlers of a broker that coordinates all groups, and knows the topics `orders` and `payments`. Requests and
 * responses pass the codecs.
 */
function broker() {
  const { clock, view, replicas, dataPlane } = fixture();
  attachGroups(dataPlane, { initialRebalanceDelayMs: 0, offsetsRetentionMs: 60_000, sessionTimeoutMs: 45_000 });
  view.addTopic("payments");
  for (const { partition, replicaSetId } of view.addTopic(KAFKA_GROUPS_TOPIC, KAFKA_GROUPS_PARTITIONS).assignments) {
    replicas.set(replicaSetId, new FakeReplica(replicaSetId));
    view.setLeader({ topic: KAFKA_GROUPS_TOPIC, partition }, 1, 3);
  }
  const groups = { groups: () => [], group: () => undefined };
  const kafkaCalls = { ensureCoordinators: async () => {} };
  const routing = {
    view,
    clock,
    scheduler: new Scheduler(clock),
    dataPlane,
    groups,
    kafkaCalls,
    queues: dataPlane.queues,
    topicLookup: { catchUp: async () => false },
  };
  const apis = groupApis({
    routing,
    logger: silentLogger,
    addressOf: () => ({ host: "one", port: 1 }),
  } as unknown as KafkaEdge);
  const connection = new AbortController();
  const user = { rules: [rule("all", "group", "*"), rule("all", "topic", "*")] };

  async function send<Request, Response>(
    client: ClientCodec<Request, Response>,
    version: number,
    request: NoInfer<Request>,
  ): Promise<Response> {
    const { codec, handle } = apis.find((api) => api.codec.key === client.key) ?? assert.fail(client.name);
    const permissions = { allows: (permission: Permission) => allows(user.rules, permission) };
    const may: KafkaCall["may"] = async (operation, resource, name) =>
      permissions.allows({ operation, resource, name });
    const caller = { principal: "user", address: "10.0.0.7:5000" };
    const call = {
      ...ownCall(() => 30_000, connection.signal),
      caller,
      permissions,
      may,
      version,
      connection,
      clientId: "app",
      auditChange() {},
    } as unknown as KafkaCall;
    const header = { apiVersion: version, correlationId: 1, clientId: "app" };
    const received = readerOf(encodeRequest(client, header, request));
    readRequestHeader(received);
    const answered = readerOf(
      encodeResponse(codec, header, await handle(readRequestBody(codec, received, version), call)),
    );
    answered.int32();
    return readResponseBody(client, answered, version);
  }

  return {
    ...{ send, user, connection, replicas, view, dataPlane, clock },
    async member() {
      const { memberId, generationId } = await send(JoinGroupClient, 3, JOIN);
      await send(SyncGroupClient, 3, {
        groupId: GROUP,
        memberId,
        generationId,
        assignments: [{ memberId, assignment: Buffer.from("share") }],
      });
      return { groupId: GROUP, memberId, generationId };
    },
    /** Returns the error for each topic. */
    async commit(names: string[], { committedMetadata = "text", memberId = "", generationId = -1 } = {}) {
      const topics = names.map((name) => ({
        name,
        partitions: [{ partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: 3, committedMetadata }],
      }));
      const response = await send(OffsetCommitClient, 9, {
        groupId: GROUP,
        memberId,
        generationIdOrMemberEpoch: generationId,
        topics,
      });
      return response.topics.map(({ partitions }) => errorOf(partitions[0]));
    },
    async fetch(names: string[] | null, { version = 7, requireStable = false } = {}) {
      const topics = names?.map((name) => ({ name, partitionIndexes: [0] })) ?? null;
      const response = await send(OffsetFetchClient, version, { groupId: GROUP, topics, requireStable });
      const each = response.topics.flatMap(({ name, partitions }) =>
        partitions.map((one) => `${name} ${one.committedOffset} ${errorOf(one)}`),
      );
      return response.errorCode === 0 ? each : errorOf(response);
    },
  };
}

test("a member joins, is described and leaves in every version", async () => {
  for (let version = 0; version <= 9; version++) {
    const { send } = broker();
    const upTo = (max: number): number => Math.min(version, max);
    const first = await send(JoinGroupClient, version, JOIN);
    assert.equal(errorOf(first), version < 4 ? "NONE" : "MEMBER_ID_REQUIRED");
    const { memberId, generationId, leader, members } =
      version < 4 ? first : await send(JoinGroupClient, version, { ...JOIN, memberId: first.memberId });
    assert.deepEqual([generationId, leader, members], [1, memberId, [{ memberId, groupInstanceId: null, metadata }]]);
    const [member, assignment] = [{ groupId: GROUP, memberId, generationId }, Buffer.of(0, 255)];
    assert.deepEqual(
      (await send(SyncGroupClient, upTo(5), { ...member, assignments: [{ memberId, assignment }] })).assignment,
      assignment,
    );
    assert.equal(errorOf(await send(HeartbeatClient, upTo(4), member)), "NONE");
    const [group, unknown] = (await send(DescribeGroupsClient, upTo(5), { groups: [GROUP, "other", GROUP] })).groups;
    assert.deepEqual([group?.groupState, group?.protocolData, unknown?.groupState], ["Stable", "range", "Dead"]);
    const client = { clientId: "app", clientHost: "/10.0.0.7" };
    assert.deepEqual(group?.members, [
      { memberId, groupInstanceId: null, ...client, memberMetadata: metadata, memberAssignment: assignment },
    ]);
    const leave = async () => {
      const response = await send(LeaveGroupClient, upTo(5), {
        groupId: GROUP,
        ...(version < 3 ? { memberId } : { members: [{ memberId }] }),
      });
      return errorOf(version < 3 ? response : response.members[0]);
    };
    assert.deepEqual([await leave(), await leave()], ["NONE", "UNKNOWN_MEMBER_ID"]);
  }
});

test("an administrator removes members from a group of the consumer protocol", async () => {
  const { send, dataPlane } = broker();
  const coordinator = kafkaGroupsOf(dataPlane).of(GROUP);
  const group = coordinator.open(GROUP, "consumer", ConsumerMembership) as ConsumerMembership;
  const beat = (memberId: string, epoch: number, instanceId = "") =>
    group.heartbeat({
      memberId,
      epoch,
      owned: {},
      profile: { instanceId, topics: ["orders"] },
      match: () => assert.fail(),
    });
  await Promise.all([beat("a", 0, "A"), beat("b", 0), beat("c", 0, "C")]);
  const members = [
    { groupInstanceId: "A" },
    { memberId: "b" },
    { memberId: "former", groupInstanceId: "C" },
    { groupInstanceId: "D" },
    { memberId: "d" },
  ];
  const response = await send(LeaveGroupClient, 5, { groupId: GROUP, members });
  assert.deepEqual(response.members.map(errorOf), [
    "NONE",
    "NONE",
    "FENCED_INSTANCE_ID",
    "UNKNOWN_MEMBER_ID",
    "UNKNOWN_MEMBER_ID",
  ]);
  assert.deepEqual([...(coordinator.stored.groups.get(GROUP)?.membership?.members.keys() ?? [])], ["c"]);
  await beat("c", 1);
  assert.equal(group.state, "Stable");
  assert.notDeepEqual(coordinator.describe(GROUP)?.members[0]?.partitions, []);
});

test("a commit stores the offsets that are valid, with their text and leader epoch", async () => {
  const { commit, fetch, send } = broker();
  assert.deepEqual(await commit(["orders", "missing", KAFKA_GROUPS_TOPIC]), [
    "NONE",
    "UNKNOWN_TOPIC_OR_PARTITION",
    "UNKNOWN_TOPIC_OR_PARTITION",
  ]);
  assert.deepEqual(await commit(["payments"], { committedMetadata: "x".repeat(4_097) }), ["OFFSET_METADATA_TOO_LARGE"]);
  assert.deepEqual(await fetch(["orders", "payments", "missing", "orders"]), [
    "orders 5 NONE",
    "payments -1 NONE",
    "missing -1 NONE",
  ]);
  const { groups } = await send(OffsetFetchClient, 9, {
    groups: [GROUP, "other", GROUP].map((groupId) => ({ groupId, topics: null })),
  });
  assert.deepEqual(
    groups.map(({ topics }) => topics),
    [
      [
        {
          name: "orders",
          partitions: [
            { partitionIndex: 0, committedOffset: 5, committedLeaderEpoch: 3, metadata: "text", errorCode: 0 },
          ],
        },
      ],
      [],
    ],
  );
});

test("while a group has members, a tool can neither commit nor delete the group or the offsets of its topics", async () => {
  const { commit, fetch, member, send } = broker();
  assert.deepEqual(await commit(["orders", "payments"], await member()), ["NONE", "NONE"]);
  assert.deepEqual(await commit(["orders"]), ["UNKNOWN_MEMBER_ID"]);
  assert.equal(errorOf((await send(DeleteGroupsClient, 2, { groupsNames: [GROUP] })).results[0]), "NON_EMPTY_GROUP");
  const { topics } = await send(OffsetDeleteClient, 0, {
    groupId: GROUP,
    topics: ["orders", "payments"].map((name) => ({ name, partitions: [{ partitionIndex: 0 }] })),
  });
  assert.deepEqual(
    topics.map(({ partitions }) => errorOf(partitions[0])),
    ["GROUP_SUBSCRIBED_TO_TOPIC", "NONE"],
  );
  assert.deepEqual(await fetch(null), ["orders 5 NONE"]);
});

/** A broker with the committed offset 5 in `orders`, and a transaction that holds the offset 9 in the given topics. */
async function brokerWithHolder(topics: string[]) {
  const scene = broker();
  await scene.commit(["orders"]);
  const partitions = topics.flatMap((name) => scene.view.topic(name)?.assignments ?? []);
  const held = partitions.map(({ replicaSetId }) => ({ replicaSetId, offset: 9, leaderEpoch: -1, metadata: "" }));
  const coordinator = kafkaGroupsOf(scene.dataPlane).of(GROUP);
  await coordinator.holdOffsets({ producerId: 1, epoch: 0 }, GROUP, held);
  return { ...scene, coordinator };
}

test("an offset that a transaction holds is unstable only for a client that asks for stable offsets", async () => {
  const { fetch, clock } = await brokerWithHolder(["orders", "payments"]);
  assert.deepEqual(await fetch(null), ["orders 5 NONE"]);
  const stable = fetch(["orders", "payments"], { requireStable: true });
  await nextTurn();
  clock.advance(100);
  assert.deepEqual(await stable, ["orders -1 UNSTABLE_OFFSET_COMMIT", "payments -1 UNSTABLE_OFFSET_COMMIT"]);
});

test("a request for stable offsets waits for the marker of a transaction that holds one of them", async () => {
  const { fetch, coordinator } = await brokerWithHolder(["orders"]);
  const stable = fetch(["orders"], { requireStable: true });
  assert.deepEqual(await fetch(["payments"], { requireStable: true }), ["payments -1 NONE"]);
  await nextTurn();
  coordinator.stored.step({ kind: "end", producerId: 1, epoch: 0, commit: true }, coordinator.replica.appliedIndex + 1);
  coordinator.replica.notifyWatchers();
  assert.deepEqual(await stable, ["orders 9 NONE"]);
});

test("the wait for a marker ends with the term of the coordinator", async () => {
  const { fetch, replicas } = await brokerWithHolder(["orders"]);
  const stable = fetch(["orders"], { requireStable: true });
  await nextTurn();
  for (const replica of replicas.values()) replica.stepDown(null);
  assert.equal(await stable, "NOT_COORDINATOR");
});

test("a broker that does not lead, or cannot confirm that it leads, reports no offsets", async () => {
  const { commit, fetch, replicas } = broker();
  await commit(["orders"]);
  for (const replica of replicas.values())
    replica.readIndexFails = new QuireError("NOT_LEADER", "another broker leads");
  assert.equal(await fetch(["orders"]), "NOT_COORDINATOR");
  for (const replica of replicas.values())
    replica.readIndexFails = new QuireError("QUORUM_UNAVAILABLE", "too few replicas have answered");
  assert.equal(await fetch(["orders"]), "NOT_COORDINATOR");
  for (const replica of replicas.values()) replica.stepDown(null);
  assert.deepEqual(
    [await fetch(["orders"], { version: 1 }), await commit(["orders"])],
    [["orders -1 NOT_COORDINATOR"], ["NOT_COORDINATOR"]],
  );
});

test("a member that waits for a rebalance does not hold up a listener that stops", async () => {
  const { member, send, connection } = broker();
  await member();
  const waiting = send(JoinGroupClient, 3, JOIN);
  await send(ListGroupsClient, 0, {});
  connection.abort();
  assert.equal(errorOf(await waiting), "NOT_COORDINATOR");
});

test("lists are filtered by state and type in any case, and by the caller's permissions", async () => {
  const { member, send, user } = broker();
  await member();
  await send(OffsetCommitClient, 2, {
    groupId: "tool",
    topics: [{ name: "orders", partitions: [{ partitionIndex: 0, committedOffset: 1 }] }],
  });
  const list = async (filters = {}) =>
    (await send(ListGroupsClient, 5, filters)).groups
      .map(({ groupId, protocolType }) => `${groupId}:${protocolType}`)
      .sort();
  assert.deepEqual(await list({ typesFilter: ["Classic"] }), [`${GROUP}:consumer`, "tool:"]);
  assert.deepEqual(
    [await list({ statesFilter: ["EMPTY"] }), await list({ typesFilter: ["consumer"] })],
    [["tool:"], []],
  );
  user.rules = [rule("describe", "group", "tool")];
  assert.deepEqual(await list(), ["tool:"]);
});

test("each request needs its permission on the group", async () => {
  const { member, send, user, commit, fetch } = broker();
  const self = await member();
  const outcomes = async () => ({
    describe: [
      errorOf(await send(FindCoordinatorClient, 3, { key: GROUP })),
      errorOf((await send(DescribeGroupsClient, 5, { groups: [GROUP] })).groups[0]),
      String(await fetch([])),
    ],
    read: [
      errorOf(await send(JoinGroupClient, 5, JOIN)),
      errorOf(await send(SyncGroupClient, 3, self)),
      errorOf(await send(HeartbeatClient, 3, self)),
      errorOf(await send(LeaveGroupClient, 3, { groupId: GROUP })),
      ...(await commit(["orders"], self)),
    ],
    delete: [
      errorOf((await send(DeleteGroupsClient, 2, { groupsNames: [GROUP] })).results[0]),
      errorOf(await send(OffsetDeleteClient, 0, { groupId: GROUP })),
    ],
  });
  for (const operation of ["write", "describe", "read", "delete"] as const) {
    user.rules = [rule(operation, "group", operation === "write" ? "other" : GROUP), rule("all", "topic", "*")];
    for (const [needed, errors] of Object.entries(await outcomes())) {
      const isAllowed = operation !== "write" && (needed === operation || needed === "describe");
      for (const error of errors)
        assert.equal(error !== "GROUP_AUTHORIZATION_FAILED", isAllowed, `${needed} with ${operation}: ${errors}`);
    }
  }
});

test("offsets need a permission on their topic too", async () => {
  const { user, commit, fetch } = broker();
  await commit(["orders", "payments"]);
  user.rules = [rule("all", "group", GROUP), rule("describe", "topic", "orders")];
  assert.deepEqual(await commit(["orders"]), ["TOPIC_AUTHORIZATION_FAILED"]);
  assert.deepEqual(
    [await fetch(null), await fetch(["payments"])],
    [["orders 5 NONE"], ["payments -1 TOPIC_AUTHORIZATION_FAILED"]],
  );
});

test("FindCoordinator answers each key by itself, and names the limit of a group id", async () => {
  const { send } = broker();
  const [found, refused] = (await send(FindCoordinatorClient, 4, { coordinatorKeys: [GROUP, "x".repeat(1_025)] }))
    .coordinators;
  assert.deepEqual(found, { key: GROUP, nodeId: 1, host: "one", port: 1, errorCode: 0, errorMessage: null });
  assert.deepEqual(
    [errorOf(refused), refused?.errorMessage],
    ["INVALID_GROUP_ID", "the group id has 1025 bytes; it must have 1 to 1024"],
  );
  assert.equal(
    errorOf(await send(FindCoordinatorClient, 1, { key: "id", keyType: 1 })),
    "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  );
  assert.equal(errorOf(await send(JoinGroupClient, 5, { ...JOIN, groupId: "" })), "INVALID_GROUP_ID");
});

test("a join without a group id is refused for that, before its other fields are checked", async () => {
  assert.equal(errorOf(await broker().send(JoinGroupClient, 1, {})), "INVALID_GROUP_ID");
});
