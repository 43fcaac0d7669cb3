import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { type Quire, text } from "../../../../../src/client/index.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { AddPartitionsToTxnClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/add-partitions-to-txn.ts";
import { AlterShareGroupOffsetsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/alter-share-group-offsets.ts";
import { DeleteGroupsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/delete-groups.ts";
import { DeleteShareGroupOffsetsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/delete-share-group-offsets.ts";
import { DescribeShareGroupOffsetsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/describe-share-group-offsets.ts";
import { EndTxnClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/end-txn.ts";
import { FindCoordinatorClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import { InitProducerIdClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.ts";
import { ListConfigResourcesClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/list-config-resources.ts";
import { ProduceClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { ShareFetchClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/share-fetch.ts";
import { ShareGroupDescribeClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/share-group-describe.ts";
import { ShareGroupHeartbeatClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/share-group-heartbeat.ts";
import { commitGroupOffsets } from "../../../../../src/protocols/kafka/tools/wire-client/group-offsets.ts";
import { succeeded } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-error.ts";
import { brokerConfigs, hostOf } from "../../../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../../../src/testing/memory-cluster.ts";
import { kafkaBatch, kafkaRecord } from "../../../../support/kafka-records.ts";
import { ShareClient, Type } from "./share-client.ts";

const DATE_MS = 1_000_000_000;

const accessTo = (memory: MemoryCluster) => ({ ...memory.startClient(), brokers: [`${hostOf(1)}:9092`] });

const produce = (client: ShareClient, name: string, records: Buffer, transactionalId: string | null = null) =>
  client.ask(ProduceClient, {
    transactionalId,
    acks: -1,
    timeoutMs: 5_000,
    topicData: [{ name, partitionData: [{ index: 0, records }] }],
  });

async function produceAborted(client: ShareClient, name: string): Promise<void> {
  const { producerId, producerEpoch } = await client.kafka.retrying(async () => {
    await client.ask(FindCoordinatorClient, { keyType: 1, coordinatorKeys: [name] });
    return succeeded(
      "beginning",
      await client.ask(InitProducerIdClient, { transactionalId: name, transactionTimeoutMs: 60_000 }),
    );
  });
  const owner = {
    v3AndBelowTransactionalId: name,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
  };
  await client.ask(AddPartitionsToTxnClient, { ...owner, v3AndBelowTopics: [{ name, partitions: [0] }] });
  await produce(
    client,
    name,
    kafkaBatch([kafkaRecord(null, "aborted")], { attributes: 0x10, producer: [producerId, producerEpoch, 0] }),
    name,
  );
  await client.ask(EndTxnClient, { transactionalId: name, producerId, producerEpoch, committed: false });
}

let cluster: MemoryCluster;
let quire: Quire;
before(async () => {
  cluster = new MemoryCluster({
    seed: 1,
    dateMs: DATE_MS,
    configs: brokerConfigs(1, { "auth.mode": "optional" }, ["kafka"]),
  });
  await cluster.start();
  quire = await cluster.connect();
});
after(() => cluster.stop());

/** Creates a topic with these values in partition 0, and a member that has not joined. */
async function given(name: string, values: string, { start = "earliest", partitions = 1 } = {}) {
  const topic = quire.topic(name, { serializer: text });
  await topic.create({ partitions });
  await Promise.all([...values].map((value) => topic.send(value, { partition: 0 })));
  const one = new ShareClient(accessTo(cluster), name);
  assert.equal(await one.configure("share.auto.offset.reset", start), "NONE");
  return { topic, one, other: new ShareClient(accessTo(cluster), name, { memberId: "other" }) };
}

test("a released record returns until the delivery limit, and then joins the rejected ones as a dead letter", async () => {
  const { topic, one } = await given("types", "abcd");
  await one.join();
  await one.configure("share.delivery.count.limit", "2");
  assert.deepEqual(await one.take(4), ["0:a#1", "1:b#1", "2:c#1", "3:d#1"]);
  assert.equal(await one.acknowledge([0, 4], Type.accept, Type.release, Type.reject, Type.gap, Type.gap), "NONE");
  assert.deepEqual(await one.take(1), ["1:b#2"]);
  assert.equal(await one.acknowledge([1, 1], Type.release), "NONE");
  await cluster.clock.advance("2s");
  const { totals } = await topic.queue("types").describe();
  assert.deepEqual([totals.done, totals.deadLettered, await one.fetch()], [1, 3, []]);
});

test("a lock expires unless it is renewed, and only the holder of a record can acknowledge it", async () => {
  const { one, other } = await given("locks", "ab");
  await one.configure("share.record.lock.duration.ms", "1000");
  await Promise.all([one.join(), other.join()]);
  await one.take(2);
  await one.configure("share.record.lock.duration.ms", "600000");
  assert.equal(await one.acknowledge([0, 0], Type.renew), "NONE");
  await cluster.clock.advance("2s");
  assert.deepEqual(await other.take(1), ["1:b#2"]);
  assert.equal(await one.acknowledge([1, 2 ** 50], Type.accept), "INVALID_RECORD_STATE");
  assert.deepEqual(
    [await one.acknowledge([0, 0], Type.accept), await other.acknowledge([1, 1], Type.accept)],
    ["NONE", "NONE"],
  );
});

test("a session refuses wrong requests, and returns its records when it or its connection closes", async () => {
  const { one, other } = await given("sessions", "ab");
  await Promise.all([one.join(), other.join()]);
  await one.take(2);
  for (const types of [[], [9], [1, 1, 1]]) assert.equal(await one.acknowledge([0, 1], ...types), "INVALID_REQUEST");
  one.epoch = 99;
  assert.equal(await one.acknowledge([0, 1], Type.accept), "INVALID_SHARE_SESSION_EPOCH");
  one.epoch = -1;
  assert.equal(await one.acknowledge([0, 0], Type.accept), "NONE");
  assert.deepEqual(await other.take(1), ["1:b#2"]);
  one.epoch = 1;
  assert.equal(await one.acknowledge([1, 1], Type.accept), "SHARE_SESSION_NOT_FOUND");
  other.kafka.close();
  one.epoch = 0;
  assert.deepEqual(await one.take(1), ["1:b#3"]);
});

test("a member gets single records of compressed batches, delayed ones when due, and none that is aborted or outside its session", async () => {
  const { topic, one } = await given("kinds", "a", { start: "latest", partitions: 2 });
  await one.join();
  await topic.send("outside", { partition: 1, priority: 9 });
  await topic.send("late", { partition: 0, delayMs: 3_600_000 });
  await produce(one, "kinds", kafkaBatch([kafkaRecord("k", "b"), kafkaRecord("k", null)], { packing: "gzip" }));
  assert.deepEqual(await one.take(1), ["2:b#1"]);
  await produceAborted(one, "kinds");
  await topic.send("urgent", { partition: 0, priority: 5 });
  await cluster.clock.advance("1s");
  assert.deepEqual(await one.fetch(), ["3:null#1", "5:urgent#1"]);
  assert.equal(await one.acknowledge([2, 5], Type.accept, Type.accept, Type.gap, Type.accept), "NONE");
  await cluster.clock.advance("1h");
  assert.deepEqual(await one.take(1), ["1:late#1"]);
});

test("a member gets the records that compaction has left, within the limits of its queue group", async () => {
  const topic = quire.topic("compacted", { serializer: text });
  await topic.create({ partitions: 1, settings: { cleanup: "compact" } });
  await Promise.all([..."abcbb"].map((key) => topic.send(key, { key })));
  await cluster.clock.advance("30d");
  await topic.queue("compacted").create({ limits: { concurrency: 2 } });
  const one = await new ShareClient(accessTo(cluster), "compacted").join();
  assert.deepEqual([await one.take(2), await one.fetch()], [["0:a#1", "2:c#1"], []]);
  assert.equal(await one.acknowledge([0, 2], Type.accept, Type.gap, Type.accept), "NONE");
  assert.deepEqual(await one.take(1), ["4:b#1"]);
});

test("a group can begin at an age, and its members get added partitions", async () => {
  const { topic, one, other } = await given("age", "a", { start: "by_duration:PT30M" });
  for (const wrong of ["first", "by_duration:P", "by_duration:1h"])
    assert.equal(await one.configure("share.auto.offset.reset", wrong), "INVALID_CONFIG");
  await cluster.clock.advance("1h");
  await topic.send("b");
  assert.deepEqual(await (await one.join()).take(1), ["1:b#1"]);
  assert.equal((await one.heartbeat(1)).assignment, null);
  await topic.update({ partitions: 2 });
  assert.deepEqual((await one.heartbeat(1)).assignment?.topicPartitions[0]?.partitions, [0, 1]);
  assert.equal((await other.heartbeat(1)).errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
});

test("a user needs permissions, obeys its quota, and cannot act as the member of another user", async () => {
  const { one } = await given("guarded", "abcd");
  const login = { mechanism: "PLAIN", user: "ann", password: "a long enough password" } as const;
  const rule = (resource: "group" | "topic") =>
    ({ principal: "user:ann", operation: "read", resource, name: "guarded" }) as const;
  await quire.security.createUser(login.user, { password: login.password });
  await quire.security.setQuota({ user: login.user, recordsOutPerSecond: 2 });
  await quire.security.changeRules({ add: [rule("group")] });
  const ann = new ShareClient(accessTo(cluster), "guarded", { login });
  assert.equal((await ann.heartbeat(0)).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  await quire.security.changeRules({ add: [rule("topic")] });
  assert.equal(await ann.configure("share.delivery.count.limit", "1"), "GROUP_AUTHORIZATION_FAILED");
  assert.equal(
    (await ann.ask(AlterShareGroupOffsetsClient, { groupId: "guarded" })).errorCode,
    ErrorCode.GROUP_AUTHORIZATION_FAILED,
  );
  await ann.join();
  await (await one.join()).take(1);
  assert.deepEqual(await ann.fetch(), ["1:b#1", "2:c#1"]);
  assert.equal(await ann.acknowledge([0, 0], Type.accept), "INVALID_RECORD_STATE");
  await quire.security.changeRules({ remove: [rule("topic")] });
  assert.equal(await ann.acknowledge([1, 1], Type.accept), "TOPIC_AUTHORIZATION_FAILED");
  await quire.security.changeRules({ remove: [rule("group")] });
  assert.equal(await ann.acknowledge([1, 1], Type.accept), "GROUP_AUTHORIZATION_FAILED");
});

test("only an unused group is reset or deleted, and a reset repeats nothing in a partition that it does not name", async () => {
  const { one } = await given("admin", "abc", { partitions: 2 });
  const remove = async () => (await one.ask(DeleteGroupsClient, { groupsNames: ["admin"] })).results[0]?.errorCode;
  const reset = async (partitionIndex: number, startOffset: number) => {
    const topics = [{ topicName: "admin", partitions: [{ partitionIndex, startOffset }] }];
    const { errorCode, responses } = await one.ask(AlterShareGroupOffsetsClient, { groupId: "admin", topics });
    return errorCode || responses[0]?.partitions[0]?.errorCode;
  };
  await (await one.join()).take(3);
  await one.acknowledge([0, 2], Type.release, Type.accept, Type.accept);
  assert.deepEqual([await reset(0, 1), await remove()], [ErrorCode.NON_EMPTY_GROUP, ErrorCode.NON_EMPTY_GROUP]);
  await one.heartbeat(-1);
  assert.deepEqual(
    [await reset(1, 0), await reset(0, 1), await reset(1, 0)],
    [ErrorCode.INVALID_REQUEST, ErrorCode.NONE, ErrorCode.NONE],
  );
  const { groups } = await one.ask(DescribeShareGroupOffsetsClient, { groups: [{ groupId: "admin", topics: null }] });
  assert.deepEqual(
    groups[0]?.topics[0]?.partitions.map(({ startOffset, lag }) => `${startOffset}+${lag}`),
    ["1+2", "0+0"],
  );
  assert.deepEqual(await one.take(2), ["1:b#1", "2:c#1"]);
  assert.equal(await remove(), ErrorCode.NON_EMPTY_GROUP);
  await one.acknowledge([1, 2], Type.accept);
  assert.equal(await remove(), ErrorCode.NONE);
  assert.equal(
    (await one.ask(ShareGroupDescribeClient, { groupIds: ["admin"] })).groups[0]?.errorCode,
    ErrorCode.GROUP_ID_NOT_FOUND,
  );
  const { configResources } = await one.ask(ListConfigResourcesClient, { resourceTypes: [32] });
  assert.ok(configResources.some(({ resourceName }) => resourceName === "admin"));
  await commitGroupOffsets(one.kafka, "admin", [{ topic: "admin", partition: 0, offset: 0 }]);
  assert.match((await one.heartbeat(0)).errorMessage ?? "", /admin is a consumer group/);
});

test("a queue group of Quire survives DeleteGroups, and keeps its retries unless a user who sees its topic sets them", async () => {
  const { topic, one } = await given("native", "ab");
  const queue = topic.queue("native");
  await queue.create({ retries: { attempts: 20 } });
  assert.equal(
    (await one.ask(DeleteGroupsClient, { groupsNames: ["native"] })).results[0]?.errorCode,
    ErrorCode.GROUP_ID_NOT_FOUND,
  );
  assert.equal(await one.configure("share.delivery.count.limit", null), "NONE");
  const login = { mechanism: "PLAIN", user: "bob", password: "a long enough password" } as const;
  await quire.security.createUser(login.user, { password: login.password });
  await quire.security.changeRules({
    add: [{ principal: "user:bob", operation: "alter", resource: "group", name: "native" }],
  });
  assert.equal(
    await new ShareClient(accessTo(cluster), "native", { login }).configure("share.delivery.count.limit", "1"),
    "TOPIC_AUTHORIZATION_FAILED",
  );
  assert.equal((await queue.describe()).retries.attempts, 20);
});

test("a group is not deleted while a leader cannot report its workers", async () => {
  await using cluster = new MemoryCluster({ seed: 1, dateMs: DATE_MS, configs: brokerConfigs(3, {}, ["kafka"]) });
  await cluster.start();
  const topic = (await cluster.connect()).topic("jobs");
  await topic.create({ partitions: 3, replicas: 1 });
  const one = await new ShareClient(accessTo(cluster), "jobs").join();
  await one.heartbeat(-1);
  cluster.kill((await topic.describe()).partitionStates.find(({ leader }) => leader !== 1)?.leader ?? assert.fail());
  await cluster.clock.advance("5s");
  const { errorCode, errorMessage } = await one.ask(DeleteShareGroupOffsetsClient, {
    groupId: "jobs",
    topics: [{ topicName: "jobs" }],
  });
  assert.equal(errorCode, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  assert.match(errorMessage ?? "", /has not reported the workers/);
});

test("the next leader knows the acknowledgements, locks and delivery counts", async () => {
  await using cluster = new MemoryCluster({ seed: 1, dateMs: DATE_MS, configs: brokerConfigs(3, {}, ["kafka"]) });
  await cluster.start();
  const topic = (await cluster.connect()).topic("jobs", { serializer: text });
  await topic.create({ partitions: 1, replicas: 3 });
  const one = await new ShareClient(accessTo(cluster), "jobs").join();
  await topic.sendAll([..."abc"]);
  const leader = (await topic.describe()).partitionStates[0]?.leader ?? assert.fail();
  await one.take(3);
  assert.equal(await one.acknowledge([0, 0], Type.accept), "NONE");
  cluster.kill(leader);
  await topic.send("d");
  const next = await one.kafka.retrying(() => {
    one.epoch = 0;
    return one.take(1);
  });
  assert.deepEqual(next, ["3:d#1"]);
  assert.equal(await one.acknowledge([1, 3], Type.accept, Type.release, Type.accept), "NONE");
  assert.deepEqual([await one.take(1), await one.fetch()], [["2:c#2"], []]);
});

test("the queue group of a share group cannot be deleted while a member works", async () => {
  const { topic, one } = await given("in-use", "a");
  await one.join();
  await one.take(1);
  await cluster.clock.advance("1s");
  await assert.rejects(topic.queue("in-use").delete(), {
    reason: "GROUP_NOT_EMPTY",
    message: /quire queue drain in-use/,
  });
  await one.acknowledge([0, 0], Type.accept);
  await topic.queue("in-use").delete();
});

test("a reader of a topic cannot take, rewind, limit or delete its delayed messages", async () => {
  const [groupId, topicName] = ["quire-delayed", "timers.quire-delayed"];
  const companion = quire.topic(topicName);
  await companion.create({ partitions: 1 });
  await companion.queue(groupId).create();
  const login = { mechanism: "PLAIN", user: "eve", password: "a long enough password" } as const;
  await quire.security.createUser(login.user, { password: login.password });
  await quire.security.changeRules({
    add: [
      { principal: "user:eve", operation: "all", resource: "group", name: groupId },
      { principal: "user:eve", operation: "read", resource: "topic", name: "timers" },
    ],
  });
  const eve = new ShareClient(accessTo(cluster), groupId, { login });
  const member = { groupId, memberId: "one" };
  const topics = [{ topicName, partitions: [{ partitionIndex: 0, startOffset: 0 }] }];
  const fetched = [{ topicId: (await companion.describe()).topicId, partitions: [{ partitionIndex: 0 }] }];
  const fetch = { ...member, shareSessionEpoch: 0, maxRecords: 1, maxWaitMs: 0, topics: fetched };
  const join = { ...member, memberEpoch: 0, subscribedTopicNames: [topicName] };
  const codes = [
    (await eve.ask(AlterShareGroupOffsetsClient, { groupId, topics })).responses[0]?.partitions[0]?.errorCode,
    (await eve.ask(DeleteShareGroupOffsetsClient, { groupId, topics: [{ topicName }] })).responses[0]?.errorCode,
    (await eve.ask(ShareGroupHeartbeatClient, join)).errorCode,
    (await eve.ask(ShareFetchClient, fetch)).responses[0]?.partitions[0]?.errorCode,
  ];
  assert.deepEqual(codes, Array(4).fill(ErrorCode.TOPIC_AUTHORIZATION_FAILED));
  assert.equal(await eve.configure("share.delivery.count.limit", "1"), "TOPIC_AUTHORIZATION_FAILED");
});
