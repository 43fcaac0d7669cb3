/** Kafka's classic groups on real brokers. The tests share a cluster, and the last one leaves a broker dead. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import kafkajs, { type Consumer } from "kafkajs";
import { MIB } from "../../src/base/limits.ts";
import { ErrorCode } from "../../src/protocols/kafka/protocol/error-codes.ts";
import { FindCoordinatorClient } from "../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import { HeartbeatClient } from "../../src/protocols/kafka/tools/wire-client/generated/heartbeat.ts";
import { JoinGroupClient } from "../../src/protocols/kafka/tools/wire-client/generated/join-group.ts";
import { LeaveGroupClient } from "../../src/protocols/kafka/tools/wire-client/generated/leave-group.ts";
import { OffsetCommitClient } from "../../src/protocols/kafka/tools/wire-client/generated/offset-commit.ts";
import { OffsetFetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/offset-fetch.ts";
import { SyncGroupClient } from "../../src/protocols/kafka/tools/wire-client/generated/sync-group.ts";
import { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";
import type { TestCluster } from "./test-cluster.ts";

const TOPIC = "orders";
const PARTITIONS = 4;
const RETRIED: readonly number[] = [
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
];
const retry = { retries: 200, initialRetryTime: 50, maxRetryTime: 200 };

let cluster: KafkaCluster<TestCluster>;
let kafka: kafkajs.Kafka;

before(async () => {
  cluster = await KafkaCluster.startProcesses();
  kafka = new kafkajs.Kafka({
    brokers: cluster.addresses,
    retry,
    connectionTimeout: 10_000,
    logLevel: kafkajs.logLevel.NOTHING,
  });
  await cluster.quire.topic(TOPIC).create({ partitions: PARTITIONS });
});
after(() => cluster[Symbol.asyncDispose]());

async function coordinatorOf(groupId: string): Promise<number> {
  let nodeId = -1;
  await until(async () => {
    const running = cluster.brokers.brokers.filter(({ isRunning }) => isRunning).map((broker) => broker.nodeId);
    using connection = await KafkaConnection.open(cluster.address(running[0] ?? 0));
    ({ nodeId } = await connection.send(FindCoordinatorClient, 3, { key: groupId }));
    return running.includes(nodeId);
  }, `group ${groupId} has a coordinator`);
  return nodeId;
}

/** Repeats a request until a broker answers as the coordinator. Leaders may move at any time. */
async function ask<Answer extends { readonly errorCode: number }>(
  groupId: string,
  send: (to: KafkaConnection) => Promise<Answer | undefined>,
): Promise<Answer> {
  let answer: Answer | undefined;
  await until(async () => {
    using connection = await KafkaConnection.open(cluster.address(await coordinatorOf(groupId)), {
      timeoutMs: WAIT_MS_MAX,
    });
    answer = await send(connection);
    return !RETRIED.includes(answer?.errorCode ?? 0);
  }, `the coordinator of ${groupId} answers`);
  return answer ?? assert.fail("the response has no partition");
}

/**
 * Makes a stable group of one static member, whose assignment is `tasks`. Returns what names the member in requests.
 */
async function joinAlone(groupId: string) {
  const protocol = { protocolType: "connect", protocols: [{ name: "sessioned", metadata: Buffer.of(1) }] };
  const member = { groupId, groupInstanceId: "worker", memberId: "", generationId: -1 };
  await ask(groupId, async (to) => {
    const joined = await to.send(JoinGroupClient, 9, {
      ...member,
      memberId: "",
      sessionTimeoutMs: 600_000,
      rebalanceTimeoutMs: 600_000,
      ...protocol,
    });
    Object.assign(member, { memberId: joined.memberId, generationId: joined.generationId });
    return joined.errorCode === 0
      ? await to.send(SyncGroupClient, 5, { ...member, assignments: [{ ...member, assignment: Buffer.from("tasks") }] })
      : joined;
  });
  return member;
}

async function assertContinues(member: Awaited<ReturnType<typeof joinAlone>>): Promise<void> {
  assert.equal((await ask(member.groupId, (to) => to.send(HeartbeatClient, 4, member))).errorCode, ErrorCode.NONE);
  assert.equal(String((await ask(member.groupId, (to) => to.send(SyncGroupClient, 5, member))).assignment), "tasks");
}

test("the log of a coordinator is cut, and its members and offsets survive the death of all brokers", async () => {
  const groupId = "busy";
  const member = await joinAlone(groupId);
  const commit = async (
    partitions: readonly { partitionIndex: number; committedOffset: number; committedMetadata: string }[],
  ): Promise<void> => {
    const request = {
      ...member,
      generationIdOrMemberEpoch: member.generationId,
      topics: [{ name: TOPIC, partitions }],
    };
    assert.equal(
      (await ask(groupId, async (to) => (await to.send(OffsetCommitClient, 8, request)).topics[0]?.partitions[0]))
        .errorCode,
      0,
    );
  };
  await commit([{ partitionIndex: 1, committedOffset: 7, committedMetadata: "in the snapshot" }]);
  // About 1 MiB for each commit, which leaves one offset.
  const partitions = Array.from({ length: 256 }, () => ({
    partitionIndex: 0,
    committedOffset: 1,
    committedMetadata: "x".repeat(4_000),
  }));
  for (let count = 0; count < 26; count++) await commit(partitions);
  const segmentBytes = (folder: string): number =>
    (fs.readdirSync(folder, { recursive: true }) as string[])
      .filter((name) => /\d{20}\.log$/.test(name) && !name.startsWith("journal"))
      .reduce((sum, name) => sum + (fs.statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0), 0);
  await until(
    () => [1, 2, 3].every((nodeId) => segmentBytes(cluster.brokers.dataFolder(nodeId)) < 20 * MIB),
    "each broker has deleted segments",
  );
  assert.deepEqual(
    (await cluster.quire.topics()).map(({ name }) => name),
    [TOPIC],
  );

  await commit([{ partitionIndex: 0, committedOffset: 9, committedMetadata: "in the log" }]);
  await Promise.all([1, 2, 3].map((nodeId) => cluster.kill(nodeId)));
  await cluster.startAll();
  await assertContinues(member);
  const { topics } = await ask(groupId, (to) =>
    to.send(OffsetFetchClient, 7, { groupId, topics: [{ name: TOPIC, partitionIndexes: [0, 1] }] }),
  );
  assert.deepEqual(
    topics[0]?.partitions.map(({ committedOffset, metadata }) => `${committedOffset} ${metadata}`),
    ["9 in the log", "7 in the snapshot"],
  );
});

test("consumers of kafkajs share a topic and survive the death of their coordinator, which a stable group does without a rebalance", async (t) => {
  const groupId = "Billing team";
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner, retry });
  const admin = kafka.admin({ retry });
  // kafkajs looks for another coordinator only when its retries are used up. It then restarts as a new member, even
  // while it is being stopped.
  let isRunning = true;
  const restarting = { ...retry, retries: 2, restartOnFailure: async () => isRunning };
  const options = { groupId, sessionTimeout: 600_000, heartbeatInterval: 200, maxWaitTimeInMs: 100, retry: restarting };
  const consumers: Consumer[] = [kafka.consumer(options), kafka.consumer(options)];
  const stop = (clients: readonly { disconnect(): Promise<void> }[]): Promise<unknown> => {
    isRunning = false;
    return Promise.allSettled(clients.map((client) => client.disconnect()));
  };
  t.after(() => stop([producer, admin, ...consumers]));
  const received = new Set<string>();
  const shares = [0, 0];
  // The sessions outlast the test, and a consumer that has lost its coordinator cannot leave. The test removes its
  // member, like an administrator.
  const stopped: string[] = [];
  const untilInGroup = (condition: () => boolean | Promise<boolean>, what: string): Promise<void> =>
    until(async () => {
      for (const memberId of stopped.splice(0))
        await ask(groupId, (to) => to.send(LeaveGroupClient, 2, { groupId, memberId }));
      return await condition();
    }, what);
  const untilShared = (): Promise<void> =>
    untilInGroup(() => shares.every((count) => count === PARTITIONS / 2), "the consumers have equal shares");
  await Promise.all(
    consumers.map(async (consumer, at) => {
      const memberIds = new Set<string>();
      consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
        memberIds.add(payload.memberId);
        shares[at] = payload.memberAssignment[TOPIC]?.length ?? 0;
      });
      consumer.on(consumer.events.STOP, () => {
        stopped.push(...memberIds);
        shares[at] = 0;
      });
      await consumer.connect();
      await consumer.subscribe({ topic: TOPIC, fromBeginning: true });
      await consumer.run({ eachMessage: async ({ message }) => void received.add(String(message.value)) });
    }),
  );
  await Promise.all([producer.connect(), admin.connect(), untilShared()]);
  const sendAndCommit = async (round: number): Promise<void> => {
    const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({
      partition,
      value: `${round}/${partition}`,
    }));
    // A retry of kafkajs skips the brokers that have answered, so one call for all messages loses those whose partition
    // has moved to such a broker.
    for (const message of messages) await producer.send({ topic: TOPIC, messages: [message] });
    await untilInGroup(async () => {
      const { topics } = await ask(groupId, (to) => to.send(OffsetFetchClient, 7, { groupId, topics: null }));
      const committed = topics[0]?.partitions.filter(({ committedOffset }) => committedOffset >= round) ?? [];
      return committed.length === PARTITIONS && received.size === round * PARTITIONS;
    }, `round ${round} is consumed and committed`);
  };
  await sendAndCommit(1);

  // kafkajs joins again after NOT_COORDINATOR, so a second group of the same coordinator shows that this is not needed.
  const victim = await coordinatorOf(groupId);
  let other = "";
  for (let count = 0; other === "" || (await coordinatorOf(other)) !== victim; count++) other = `connect-${count}`;
  const member = await joinAlone(other);

  await cluster.kill(victim);
  await assertContinues(member);
  await sendAndCommit(2);

  await untilShared();
  await stop(consumers);
  await untilInGroup(
    async () => (await admin.describeGroups([groupId])).groups[0]?.state === "Empty",
    "the group is empty",
  );
  await admin.deleteGroups([groupId]);
  assert.deepEqual((await ask(groupId, (to) => to.send(OffsetFetchClient, 7, { groupId, topics: null }))).topics, []);
});
