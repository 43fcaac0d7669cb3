import assert from "node:assert/strict";
import { test } from "node:test";
import { METADATA_REPLICA_SET, nodeId } from "../../src/base/ids.ts";
import { clusterService } from "../../src/wire/services.ts";
import { refusal } from "../support/refusals.ts";
import { type Message, until } from "../support/stubs.ts";
import { grpcFrame, openUnreadStream } from "../support/unread-stream.ts";
import { startEdge } from "./edge-fixture.ts";

const names = (topics: readonly Message[]): string[] => topics.map(({ name }) => name);

test("metadata contains brokers, topics, leaders and limits", async (context) => {
  const { view, stubs, lead, server } = await startEdge(context);
  view.addTopic("orders", 2);
  view.addTopic("bills");
  lead("orders", 1);
  view.setAlive(3, false);
  const { metadata } = await stubs.ask("ClusterService.GetMetadata", {});
  assert.equal(metadata.clusterId, "a-cluster");
  assert.deepEqual([metadata.controllerNodeId, metadata.answeredByNodeId], [1, 1]);
  assert.deepEqual(
    metadata.brokers.map(({ nodeId, alive }: Message) => [nodeId, alive]),
    [
      [1, true],
      [2, true],
      [3, false],
    ],
  );
  assert.equal(metadata.brokers[0].address, server.address);
  assert.deepEqual(names(metadata.topics), ["bills", "orders"]);
  assert.deepEqual(
    metadata.topics[1].partitions.map(({ leaderNodeId, term, replicaNodeIds }: Message) => [
      leaderNodeId,
      term,
      replicaNodeIds,
    ]),
    [
      [0, 0, [1, 2, 3]],
      [1, 3, [1, 2, 3]],
    ],
  );
  assert.deepEqual(metadata.limits, { recordBytesMax: 65_536, batchBytesMax: 2_097_152, requestBytesMax: 3_145_728 });
  assert.deepEqual(
    names((await stubs.ask("ClusterService.GetMetadata", { topics: ["orders", "nothing"] })).metadata.topics),
    ["orders"],
  );
});

test("a broker without metadata refuses to describe the cluster", async (context) => {
  const { view, stubs } = await startEdge(context);
  view.ready = false;
  await refusal("NOT_READY", () => stubs.ask("ClusterService.GetMetadata", {}));
  await refusal("NOT_READY", () => stubs.ask("ClusterService.DescribeCluster", {}));
  await stubs.open("ClusterService.WatchMetadata", {}).endsWith("NOT_READY");
});

test("invalid topic names are refused", async (context) => {
  const { stubs } = await startEdge(context);
  const error = await refusal("INVALID_NAME", () =>
    stubs.ask("ClusterService.GetMetadata", { topics: ["good", "bad!"] }),
  );
  assert.equal(error.fields[0]?.field, "topics[1]");
  await refusal("INVALID_FIELD", () => stubs.ask("ClusterService.GetMetadata", { topics: Array(10_001).fill("a") }));
  await stubs.open("ClusterService.WatchMetadata", { topics: [""] }).endsWith("INVALID_NAME");
});

test("a watcher receives a snapshot, and then only changes", async (context) => {
  const { view, stubs, lead } = await startEdge(context);
  view.addTopic("orders");
  const stream = stubs.open("ClusterService.WatchMetadata", {});
  context.after(() => stream.call.cancel());
  const { snapshot } = await stream.next();
  assert.deepEqual(names(snapshot.topics), ["orders"]);

  lead("orders", 0);
  const leader = (await stream.next()).delta;
  assert.deepEqual(
    [names(leader.topics), leader.topics[0].partitions[0].leaderNodeId, leader.brokers, leader.deletedTopics],
    [["orders"], 1, [], []],
  );

  view.addTopic("bills");
  assert.deepEqual(names((await stream.next()).delta.topics), ["bills"]);

  view.removeTopic("orders");
  assert.deepEqual((await stream.next()).delta.deletedTopics, ["orders"]);

  view.setAlive(2, false);
  assert.deepEqual(
    (await stream.next()).delta.brokers.map(({ alive }: Message) => alive),
    [true, false, true],
  );

  view.controller = undefined;
  view.changed();
  assert.equal((await stream.next()).delta.controllerNodeId, 0);
});

test("a watcher of some topics receives only changes of these topics, also of those that are created later", async (context) => {
  const { view, stubs } = await startEdge(context);
  const stream = stubs.open("ClusterService.WatchMetadata", { topics: ["orders"] });
  context.after(() => stream.call.cancel());
  assert.deepEqual((await stream.next()).snapshot.topics, []);
  view.addTopic("bills");
  view.addTopic("orders");
  assert.deepEqual(names((await stream.next()).delta.topics), ["orders"]);
});

test("a new leader is reported as a change of its partition, and only to watchers of its topic", async (context) => {
  const { view, stubs } = await startEdge(context);
  view.addTopic("orders", 10);
  view.addTopic("bills", 10);
  const all = stubs.open("ClusterService.WatchMetadata", {});
  const some = stubs.open("ClusterService.WatchMetadata", { topics: ["orders"] });
  for (const stream of [all, some]) {
    context.after(() => stream.call.cancel());
    await stream.next();
  }
  view.setLeader({ topic: "bills", partition: 1 }, 2, 4);
  assert.equal((await all.next()).delta.partitions[0].topic, "bills");
  view.setLeader({ topic: "orders", partition: 7 }, 2, 5);
  for (const stream of [all, some]) {
    const { topics, partitions } = (await stream.next()).delta;
    assert.deepEqual(
      [topics, partitions.length, partitions[0].topic, partitions[0].topicId === ""],
      [[], 1, "orders", false],
    );
    assert.deepEqual(
      partitions[0].partitions.map(({ partition, leaderNodeId }: Message) => [partition, leaderNodeId]),
      [[7, 2]],
    );
  }
});

test("frequent changes are reported together, with the last state of each part", async (context) => {
  const { view, stubs, lead } = await startEdge(context);
  view.addTopic("orders");
  lead("orders", 0);
  const stream = stubs.open("ClusterService.WatchMetadata", {});
  context.after(() => stream.call.cancel());
  await stream.next();
  for (let term = 4; term < 200; term++) view.setLeader({ topic: "orders", partition: 0 }, 1 + (term % 3), term);
  let last: Message;
  let deltas = 0;
  do {
    last = (await stream.next()).delta.topics[0].partitions[0];
    deltas += 1;
  } while (last.term < 199);
  assert.ok(deltas <= 3, `${deltas} deltas`);
  assert.equal(last.leaderNodeId, 1 + (199 % 3));
});

test("no history of changes is kept for a watcher that does not read", async (context) => {
  const { view, server } = await startEdge(context);
  view.addTopic("orders", 5_000);
  const request = clusterService.WatchMetadata.requestSerialize({ topics: [] });
  const stream = openUnreadStream(context, server.address, "/quire.v1.ClusterService/WatchMetadata");
  stream.end(grpcFrame(request));
  await until(() => view.watchers.size > 0);
  const before = process.memoryUsage().arrayBuffers;
  for (let i = 1; i < 60; i++) {
    for (let partition = 0; partition < 5_000; partition++) view.setLeader({ topic: "orders", partition }, 2, i);
    await new Promise((resolve) => setTimeout(resolve, 11));
  }
  assert.ok(
    process.memoryUsage().arrayBuffers - before < 4_000_000,
    "the broker keeps old changes of 5,000 partitions in memory",
  );
});

test("a silent watch carries heartbeats", async (context) => {
  const { stubs } = await startEdge(context, { limits: { streamHeartbeatMs: 40 } });
  const stream = stubs.open("ClusterService.WatchMetadata", {});
  context.after(() => stream.call.cancel());
  await stream.until(() => stream.received.filter(({ change }) => change === "heartbeat").length >= 2);
});

test("the number of watchers is limited, and a closed stream frees its resources", async (context) => {
  const { view, stubs } = await startEdge(context, { limits: { streamsMax: 1 } });
  const stream = stubs.open("ClusterService.WatchMetadata", {});
  await stream.next();
  await stubs.open("ClusterService.WatchMetadata", {}).endsWith("TOO_MANY_STREAMS");
  const watching = view.watchers.size;
  stream.call.cancel();
  await until(() => view.watchers.size === watching - 1);
});

test("the description of the cluster counts replicas, leaders and missing records of each broker", async (context) => {
  const { view, stubs, lead, completeness } = await startEdge(context);
  const { assignments } = view.addTopic("orders", 3);
  lead("orders", 0);
  view.setLeader({ topic: "orders", partition: 1 }, 2, 4);
  const lacks = (partition: number, records: number) => ({
    replicaSetId: assignments[partition]?.replicaSetId ?? METADATA_REPLICA_SET,
    nodeId: nodeId(3),
    condition: "joining" as const,
    missing: { records, bytes: 1_000 * records },
  });
  completeness.answer = {
    incomplete: [lacks(9, 0), lacks(0, 7), lacks(2, 5)],
    remainingMs: new Map([[nodeId(3), 4_000]]),
  };
  const cluster = await stubs.ask("ClusterService.DescribeCluster", {});
  assert.deepEqual([cluster.topics, cluster.partitions, cluster.leaderlessPartitions], [1, 3, 1]);
  assert.deepEqual([cluster.underReplicatedPartitions, cluster.incompleteReplicas], [3, 3]);
  assert.deepEqual(
    cluster.brokers.map(({ nodeId, replicas, leaders, alive, incarnation }: Message) => [
      nodeId,
      replicas,
      leaders,
      alive,
      incarnation,
    ]),
    [
      [1, 3, 1, true, "disk-1"],
      [2, 3, 1, true, "disk-2"],
      [3, 3, 0, true, "disk-3"],
    ],
  );
  const [, second, third] = cluster.brokers;
  assert.deepEqual([second.incompleteReplicas, second.missingRecords, second.remainingMs], [0, 0, undefined]);
  assert.deepEqual(
    [third.incompleteReplicas, third.missingRecords, third.missingBytes, third.remainingMs],
    [3, 12, 12_000, 4_000],
  );
  assert.deepEqual(
    cluster.incomplete.map(({ topic, partition, replica }: Message) => [
      topic,
      partition,
      replica.nodeId,
      replica.condition,
      replica.missingRecords,
    ]),
    [
      ["", 0, 3, 4, 0],
      ["orders", 0, 3, 4, 7],
      ["orders", 2, 3, 4, 5],
    ],
  );

  const { topic } = await stubs.ask("AdminService.GetTopic", { name: "orders", replicaStates: true });
  assert.deepEqual(
    topic.partitionStates.map(({ replicaStates }: Message) => replicaStates.map(({ condition }: Message) => condition)),
    [
      [1, 1, 4],
      [1, 1, 1],
      [1, 1, 4],
    ],
  );
});
