/** The offsets and configurations of Kafka's groups in backups. Each test has topics and a destination of its own. */

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, test } from "node:test";
import kafkajs from "kafkajs";
import { limits } from "../../src/base/limits.ts";
import { stateKinds } from "../../src/installed/state-kinds.ts";
import { ConsumerGroupHeartbeatClient } from "../../src/protocols/kafka/tools/wire-client/generated/consumer-group-heartbeat.ts";
import { DescribeConfigsClient } from "../../src/protocols/kafka/tools/wire-client/generated/describe-configs.ts";
import { FindCoordinatorClient } from "../../src/protocols/kafka/tools/wire-client/generated/find-coordinator.ts";
import { IncrementalAlterConfigsClient } from "../../src/protocols/kafka/tools/wire-client/generated/incremental-alter-configs.ts";
import { OffsetCommitClient } from "../../src/protocols/kafka/tools/wire-client/generated/offset-commit.ts";
import { OffsetFetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/offset-fetch.ts";
import { createBackup } from "../../src/tools/backup/create-backup.ts";
import { Destination } from "../../src/tools/backup/destination.ts";
import { forEachLimited } from "../../src/tools/backup/for-each-limited.ts";
import { planRestore } from "../../src/tools/backup/restore-plan.ts";
import { pointAt, pointOf, type RestorePoint } from "../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../core/object-store/memory-store.ts";
import { KafkaCluster } from "../support/kafka-cluster.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";

const ODD_ID = 'Pay/"it"\n\u001b[31m é';
const { signal } = new AbortController();
let source: KafkaCluster;
let target: KafkaCluster;

before(async () => {
  [source, target] = await Promise.all([KafkaCluster.start({ brokers: 1 }), KafkaCluster.start({ brokers: 1 })]);
});
after(() => Promise.all([source, target].map((cluster) => cluster[Symbol.asyncDispose]())));

async function fill(name: string, records: number): Promise<void> {
  const topic = source.quire.topic(name);
  await topic.create();
  await Promise.all(Array.from({ length: records }, (_, n) => topic.send(n)));
}

async function commit(groupId: string, name: string, committedOffset: number): Promise<void> {
  using connection = await source.connect();
  const request = {
    groupId,
    generationIdOrMemberEpoch: -1,
    topics: [{ name, partitions: [{ partitionIndex: 0, committedOffset }] }],
  };
  await until(async () => {
    await connection.send(FindCoordinatorClient, 4, { coordinatorKeys: [groupId] });
    return (await connection.send(OffsetCommitClient, 9, request)).topics[0]?.partitions[0]?.errorCode === 0;
  }, "the offset is committed");
}

/** Returns the offset that a Kafka consumer gets from the target, or -1. */
async function restoredOffset(groupId: string, name: string): Promise<number | undefined> {
  using connection = await target.connect();
  let offset: number | undefined;
  await until(async () => {
    await connection.send(FindCoordinatorClient, 4, { coordinatorKeys: [groupId] });
    const { errorCode, topics } = await connection.send(OffsetFetchClient, 7, {
      groupId,
      topics: [{ name, partitionIndexes: [0] }],
    });
    offset = topics[0]?.partitions[0]?.committedOffset;
    return errorCode === 0;
  }, "the coordinator answers");
  return offset;
}

const backUp = async (destination: Destination, topic: string) =>
  (await createBackup(source.quire, destination, { topics: [topic], full: false, stateKinds, signal })).manifest;

function plan(
  destination: Destination,
  point: RestorePoint,
  prefix: string,
  { groups = true, into = target.quire } = {},
) {
  const renames = new Map(point.topics.map(({ name }) => [name, prefix + name]));
  return planRestore(into, destination, point, {
    topics: [],
    renames,
    stateKinds,
    replicasMax: 1,
    groups,
    access: false,
  });
}

async function restore(...args: Parameters<typeof plan>): Promise<void> {
  await runRestore(target.quire, args[0], await plan(...args), { signal });
}

test("the command line restores the offsets of groups with any id under another topic name, within the records, and moves no group back", async () => {
  await Promise.all([fill("shop", 10), fill("other", 1)]);
  await source.quire.topic("shop").trim(0, 2);
  const committed = [ODD_ID, "", "__proto__", "beyond", "trimmed"].map(
    (group, at) => [group, [3, 4, 5, 99, 1][at] as number] as const,
  );
  for (const [group, offset] of committed) await commit(group, "shop", offset);
  await commit(ODD_ID, "other", 1);
  await source.quire.groups().reset("beyond", { topics: ["shop"], to: { offset: 6 } });
  const folder = path.join(source.brokers.folder, "backups");
  await using commands = new ReusedQuire();
  const quire = async ({ brokers }: KafkaCluster, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await commands.run([...args, folder, "--brokers", brokers.addresses.join()]);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  await quire(source, "backup", "create", "--topic=sh*", "--json");
  assert.match(await quire(target, "restore", "--rename=shop=store", "--yes"), /store \(was shop\) +create +1 +1 +6 /);
  const offsets = (topic = "store") => Promise.all(committed.map(([group]) => restoredOffset(group, topic)));
  assert.deepEqual(await offsets(), [3, 4, 5, 10, 2]);
  assert.equal((await target.quire.groups().describe("beyond")).partitions[0]?.committed, 6);
  await target.quire.groups().reset(ODD_ID, { topics: ["store"], to: { offset: 8 }, kafka: true });
  await target.quire.groups().delete("trimmed", { kafka: true });
  await quire(target, "restore", "--rename=shop=store", "--yes");
  assert.deepEqual(await offsets(), [8, 4, 5, 10, -1]);

  await quire(target, "restore", "--rename=shop=late", "--no-groups");
  await target.quire.groups().reset(ODD_ID, { topics: ["late"], to: { offset: 8 }, kafka: true });
  const { topics } = JSON.parse(await quire(target, "restore", "--rename=shop=late", "--json"));
  assert.deepEqual(topics[0].kafkaGroups, ["", ODD_ID, "__proto__", "beyond", "trimmed"]);
  assert.deepEqual(await offsets("late"), [8, 4, 5, 10, 2]);
});

test("a backup has the offsets of a transaction together with its records, and neither while it is open", async (t) => {
  await Promise.all([fill("copy.in", 5), fill("copy.out", 0)]);
  await commit("copier", "copy.in", 1);
  const retry = { initialRetryTime: 50, maxRetryTime: 300, retries: 400 };
  const kafka = new kafkajs.Kafka({
    brokers: source.addresses,
    connectionTimeout: WAIT_MS_MAX,
    retry,
    logLevel: kafkajs.logLevel.NOTHING,
  });
  const producer = kafka.producer({
    transactionalId: "copier",
    transactionTimeout: 600_000,
    retry,
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  });
  t.after(() => producer.disconnect());
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: "copy.out", messages: [{ value: "1" }] });
  await transaction.sendOffsets({
    consumerGroupId: "copier",
    topics: [{ topic: "copy.in", partitions: [{ partition: 0, offset: "2" }] }],
  });
  const destination = new Destination(new MemoryStore());
  const restored = async (prefix: string) => {
    await restore(destination, pointOf(await backUp(destination, "copy.*")), prefix);
    const values: unknown[] = [];
    for await (const { value } of target.quire.topic(`${prefix}copy.out`).read({ to: "latest" })) values.push(value);
    return [await restoredOffset("copier", `${prefix}copy.in`), values];
  };
  assert.deepEqual(await restored("open."), [1, []]);
  await transaction.commit();
  assert.deepEqual(await restored("committed."), [2, [1]]);
});

test("a point in time has the offsets of the backup before, and a group that is newer begins at the first record", async () => {
  await fill("time", 5);
  await commit("old", "time", 2);
  const destination = new Destination(new MemoryStore());
  const earlier = await backUp(destination, "time");
  await Promise.all(["old", "new"].map((group) => commit(group, "time", 5)));
  const calls = await source.quire.backupCalls();
  await until(
    async () => (await calls.capture([{ topic: "time", topicId: "", partition: 0 }])).timeMs > earlier.timeMs + 1,
    "the cluster time has passed",
  );
  await backUp(destination, "time");
  await restore(destination, await pointAt(destination, earlier.timeMs + 1), "between.");
  await restore(destination, await pointAt(destination, earlier.timeMs - 1), "first.");
  const offsetsIn = (topic: string) => Promise.all(["old", "new"].map((group) => restoredOffset(group, topic)));
  assert.deepEqual(
    [await offsetsIn("between.time"), await offsetsIn("first.time")],
    [
      [2, 0],
      [0, -1],
    ],
  );
});

test("a group with members stops the plan, unless groups are left out or the backup is too old to have them", async () => {
  const groupId = `${ODD_ID} busy`;
  await fill("busy", 1);
  await commit(groupId, "busy", 1);
  const destination = new Destination(new MemoryStore());
  const manifest = await backUp(destination, "busy");
  using connection = await target.connect();
  const join = {
    groupId,
    memberId: "a",
    memberEpoch: 0,
    rebalanceTimeoutMs: 600_000,
    subscribedTopicNames: ["busy"],
    topicPartitions: [],
  };
  await until(async () => {
    await connection.send(FindCoordinatorClient, 4, { coordinatorKeys: [groupId] });
    return (await connection.send(ConsumerGroupHeartbeatClient, 1, join)).errorCode === 0;
  });
  await assert.rejects(plan(destination, pointOf(manifest), ""), {
    reason: "GROUP_NOT_EMPTY",
    message: /^Kafka group "Pay\P{C}* busy" has members/u,
  });
  await restore(destination, pointOf(manifest), "bare.", { groups: false });
  await restore(
    destination,
    pointOf(JSON.parse(JSON.stringify(manifest, (key, value) => (key === "kafkaGroups" ? undefined : value)))),
    "older.",
  );
  assert.deepEqual([await restoredOffset(groupId, "bare.busy"), await restoredOffset(groupId, "older.busy")], [-1, -1]);
});

const LIMIT = "share.delivery.count.limit";

/** Null deletes the configuration. */
async function setLimit(cluster: KafkaCluster, resourceName: string, value: string | null): Promise<void> {
  using connection = await cluster.connect();
  const resources = [
    { resourceType: 32, resourceName, configs: [{ name: LIMIT, value, configOperation: Number(value === null) }] },
  ];
  assert.equal((await connection.send(IncrementalAlterConfigsClient, 1, { resources })).responses[0]?.errorCode, 0);
}

test("a restore adds the configurations of share groups, and changes neither present ones nor queue groups", async () => {
  const names = ["mailer", "present", "unused"];
  const restoredLimits = async (): Promise<string> => {
    using connection = await target.connect();
    const resources = names.map((resourceName) => ({ resourceType: 32, resourceName, configurationKeys: [LIMIT] }));
    return (await connection.send(DescribeConfigsClient, 4, { resources })).results
      .map(({ configs }) => configs[0]?.value)
      .join();
  };
  for (const name of names) await setLimit(source, name, "7");
  await setLimit(target, "present", "9");
  await fill("mails", 1);
  await (await source.quire.backupCalls()).configureQueue({
    topic: "mails",
    group: "mailer",
    settings: { failuresMax: 3 },
  });
  const destination = new Destination(new MemoryStore());
  const { id } = (await createBackup(source.quire, destination, { topics: [], full: false, stateKinds, signal }))
    .manifest;
  const whole = await destination.manifest(id);
  const manifest = { ...whole, topics: whole.topics.filter(({ name }) => name === "mails") };
  const { shareGroups: _, ...older } = manifest;

  await restore(destination, pointOf(older), "older.");
  await restore(destination, pointOf(manifest), "bare.", { groups: false });
  assert.equal(await restoredLimits(), "5,9,5");
  await restore(destination, pointOf(await backUp(destination, "mails")), "chosen.");
  assert.equal(await restoredLimits(), "7,9,5");
  await restore(destination, pointOf(manifest), "whole.");
  assert.equal(await restoredLimits(), "7,9,7");
  assert.equal(
    (await (await target.quire.backupCalls()).queues()).map(({ settings }) => settings.failuresMax).join(),
    "3,3,3",
  );
  await setLimit(target, "unused", null);
  await restore(destination, pointOf(manifest), "whole.");
  assert.equal(await restoredLimits(), "7,9,5");
  assert.equal((await pointAt(destination, whole.timeMs - 1)).shareGroups?.length, 3);
});

test("the configurations of share groups are checked, and listed beyond one page", async () => {
  const calls = await target.quire.backupCalls();
  const add = (group: string, name: string, value: string) =>
    calls.restoreShareConfigs({ group, configs: [{ name, value }] }, signal);
  await assert.rejects(add("many", LIMIT, "0"), { reason: "INVALID_FIELD" });
  await assert.rejects(add("many", "share.other", "1"), { reason: "INVALID_FIELD" });
  await assert.rejects(add("", LIMIT, "1"), { reason: "INVALID_NAME" });
  const names = Array.from({ length: limits.pageSize + 1 }, (_, n) => `many${n}`);
  await forEachLimited(names, 32, (name) => add(name, LIMIT, "2"));
  const listed = (await calls.shareConfigs()).map(({ group }) => group).filter((group) => group.startsWith("many"));
  assert.deepEqual(listed, names.sort());
});
