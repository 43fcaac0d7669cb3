import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { METADATA_REPLICA_SET, type ReplicaId } from "../../../src/base/ids.ts";
import { broker, founding, id, node } from "./examples.ts";
import { clusterOfThree, type Disk, type FakeBroker, FakeCluster } from "./fake-cluster.ts";

async function withTopic(partitions = 1): Promise<{ cluster: FakeCluster; one: FakeBroker }> {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  const one = cluster.brokers.get(node(1));
  assert.ok(one);
  await one.controller.createTopic({ name: "orders", partitions });
  await cluster.clock.settle();
  for (let set = 1; set <= partitions; set++) await cluster.elect(id(set), node(1));
  return { cluster, one };
}
const voters = (cluster: FakeCluster, set: number): number[] =>
  cluster
    .set(id(set))
    .configuration.voters.map((voter) => voter.replicaId as number)
    .sort((a, b) => a - b);

test("a cluster without work sets no timer", async () => {
  const { cluster, one } = await withTopic(20);
  await cluster.clock.advance(10_000);
  assert.equal(one.reconciler.pending, 0);
  assert.equal(cluster.clock.timers, 0);
});

test("a new broker becomes a learner of the metadata and gets replicas of new partitions", async () => {
  const { cluster, one } = await withTopic();
  const { metadataReplicaId } = await one.controller.registerBroker(broker(4), NEWEST_FEATURE_LEVEL);
  const four = await cluster.boot(broker(4), metadataReplicaId);
  await cluster.clock.until(() => four.view.ready);
  assert.deepEqual(cluster.set(METADATA_REPLICA_SET).configuration.learners, [
    { replicaId: metadataReplicaId, nodeId: 4 },
  ]);
  assert.deepEqual(four.view.topic("orders"), one.view.topic("orders"));
  await one.controller.createTopic({ name: "more", partitions: 4 });
  await cluster.clock.settle();
  assert.ok([...four.host.all()].length > 1);
  await cluster.clock.advance(5_000);
  assert.equal(cluster.clock.timers, 0);
});

test("after one of three disks was replaced, each replica is replaced once its successor has caught up", async () => {
  const { cluster, one } = await withTopic(5);
  const before = voters(cluster, 1);
  await cluster.stop(node(2));
  const { metadataReplicaId } = await one.controller.registerBroker(broker(2, "new-disk"), NEWEST_FEATURE_LEVEL);
  await cluster.clock.advance(5_000);
  assert.deepEqual(voters(cluster, 1), before, "the former voter stays until its successor runs");
  for (const set of cluster.sets.values()) set.stalled.add(node(2));
  cluster.set(METADATA_REPLICA_SET).stalled.clear();
  await cluster.boot(broker(2, "new-disk"), metadataReplicaId);
  await cluster.clock.advance(5_000);
  assert.deepEqual(voters(cluster, 1), before, "the former voter stays until its successor has caught up");
  await one.controller.createTopic({ name: "meanwhile" });
  for (const set of cluster.sets.values()) set.stalled.clear();
  await cluster.clock.until(() => one.reconciler.pending === 0);
  for (const set of cluster.sets.values()) {
    const { configuration, history } = set;
    assert.deepEqual(configuration.learners, [], `set ${set.id} has no learner left`);
    assert.equal(configuration.voters.length, 3);
    assert.ok(
      history.every((entry) => entry.voters.length === 3),
      "there are never fewer voters",
    );
  }
  assert.deepEqual(
    new Set(cluster.set(METADATA_REPLICA_SET).configuration.voters.map((voter) => voter.replicaId)),
    new Set([1, metadataReplicaId, 3]),
  );
  await cluster.clock.advance(5_000);
  assert.equal(cluster.clock.timers, 0);
});

test("no learner becomes a voter without a quorum of the replicas that have the records", async () => {
  const { cluster, one } = await withTopic();
  const before = voters(cluster, 1);
  await cluster.stop(node(2));
  const { metadataReplicaId } = await one.controller.registerBroker(broker(2, "new-disk"), NEWEST_FEATURE_LEVEL);
  await cluster.stop(node(3));
  await cluster.boot(broker(2, "new-disk"), metadataReplicaId);
  await cluster.clock.advance(10_000);
  assert.deepEqual(voters(cluster, 1), before);
});

test("a broker that starts with a replaced disk is told to stop", async () => {
  const { cluster, one } = await withTopic();
  const disk = await cluster.stop(node(2));
  await one.controller.registerBroker(broker(2, "new-disk"), NEWEST_FEATURE_LEVEL);
  cluster.set(METADATA_REPLICA_SET).force({ ...cluster.set(METADATA_REPLICA_SET).configuration });
  const former = await cluster.boot(broker(2), 2 as ReplicaId, disk);
  await cluster.clock.settle();
  assert.equal(former.replaced.length, 1);
  assert.equal(former.replaced[0]?.reason, "CLUSTER_MISMATCH");
});

test("a change of W is applied to every partition through a joint configuration", async () => {
  const { cluster, one } = await withTopic(3);
  await one.controller.updateTopic("orders", { writeQuorum: 3 });
  await cluster.clock.until(() => one.reconciler.pending === 0);
  for (let set = 1; set <= 3; set++) {
    assert.equal(cluster.set(id(set)).configuration.w, 3);
    assert.ok(
      cluster.set(id(set)).history.some((entry) => entry.incoming !== undefined),
      "through a joint configuration",
    );
  }
});

test("a leader with old metadata does not undo a change of the configuration", async () => {
  const { cluster, one } = await withTopic();
  const metadata = cluster.set(METADATA_REPLICA_SET);
  const set = cluster.set(id(1));
  metadata.stalled.add(node(3));
  await one.controller.updateTopic("orders", { writeQuorum: 3 });
  await cluster.clock.until(() => set.configuration.w === 3 && set.configuration.incoming === undefined);
  const changes = set.history.length;
  await cluster.elect(id(1), node(3));
  await cluster.clock.advance(5_000);
  assert.deepEqual([set.configuration.w, set.history.length], [3, changes]);
  metadata.stalled.clear();
  cluster.deliver(metadata);
  await cluster.clock.advance(5_000);
  assert.deepEqual([set.configuration.w, set.history.length], [3, changes]);
  assert.equal(cluster.clock.timers, 0);
});

test("the next leader completes a change of the configuration", async () => {
  const { cluster, one } = await withTopic();
  await cluster.stop(node(2));
  await cluster.stop(node(3));
  const set = cluster.set(id(1));
  set.leader = null;
  const topic = one.machine.state.sections.topics.all.get("orders");
  assert.ok(topic);
  one.machine.state.apply({
    kind: "update-topic",
    name: "orders",
    topicId: topic.topicId,
    partitionsBefore: 1,
    added: [],
    writeQuorum: 3,
  });
  await cluster.clock.advance(1_000);
  assert.equal(set.configuration.w, 2);
  await cluster.boot(broker(2), 2 as ReplicaId, {
    incarnation: "disk-2",
    replicas: new Map([
      [id(1), set.configuration.voters.find((v) => v.nodeId === node(2))?.replicaId ?? assert.fail()],
    ]),
  });
  await cluster.boot(broker(3), 3 as ReplicaId, {
    incarnation: "disk-3",
    replicas: new Map([
      [id(1), set.configuration.voters.find((v) => v.nodeId === node(3))?.replicaId ?? assert.fail()],
    ]),
  });
  await cluster.elect(id(1), node(1));
  await cluster.clock.until(() => set.configuration.w === 3);
});

test("a restarted broker opens the replicas on its disk without metadata, and creates or deletes none", async () => {
  const { cluster } = await withTopic(2);
  const disk = await cluster.stop(node(3));
  const alone = new FakeCluster(founding(1, 2, 3));
  const stored: Disk = { incarnation: "disk-3", replicas: new Map(disk.replicas) };
  const three = await alone
    .boot(broker(3), 3 as ReplicaId, stored)
    .catch((error: unknown) => assert.fail(String(error)));
  await alone.clock.advance(5_000);
  assert.deepEqual([...three.host.all()].map((replica) => replica.replicaSetId as number).sort(), [0, 1, 2]);
  assert.ok(three.host.calls.every((call) => call.startsWith("open")));
  assert.equal(stored.replicas.size, 3);
});

test("a restarted broker first opens the replicas for which other brokers wait, and each only once", async () => {
  const { cluster } = await withTopic(4);
  const disk = await cluster.stop(node(3));
  const alone = new FakeCluster(founding(1, 2, 3));
  alone.awaited.push(id(2), id(99), id(1), id(2));
  const three = await alone.boot(broker(3), 3 as ReplicaId, {
    incarnation: "disk-3",
    replicas: new Map(disk.replicas),
  });
  const opened = three.host.calls.map((call) => Number(call.match(/\d+/)?.[0])).filter((set) => set !== 0);
  assert.deepEqual([opened.slice(0, 2), opened.length], [[2, 1], 4]);
});

test("a broker with a new disk never starts a replica of its former disk", async () => {
  const { cluster, one } = await withTopic(3);
  await cluster.stop(node(2));
  const { metadataReplicaId } = await one.controller.registerBroker(broker(2, "new-disk"), NEWEST_FEATURE_LEVEL);
  cluster.set(METADATA_REPLICA_SET).stalled.add(node(2));
  const two = await cluster.boot(broker(2, "new-disk"), metadataReplicaId);
  cluster.set(METADATA_REPLICA_SET).stalled.clear();
  cluster.deliver(cluster.set(METADATA_REPLICA_SET));
  await cluster.clock.until(() => [...two.host.all()].length === 4);
  const former = [1, 2, 3].flatMap(
    (set) => cluster.set(id(set)).history[0]?.voters.map((voter) => `${set}/${voter.replicaId}`) ?? [],
  );
  for (const name of former)
    assert.ok(!two.host.calls.some((call) => call.includes(` ${name} `)), `replica ${name} was never begun again`);
});

test("a replica that fails to start is tried again", async () => {
  const { cluster, one } = await withTopic();
  one.host.failStarts = 3;
  await one.controller.createTopic({ name: "more" });
  await cluster.clock.until(() => one.host.get(id(2)) !== undefined);
  await cluster.clock.until(() => one.reconciler.pending === 0);
  assert.equal(cluster.clock.timers, 0);
});

test("a configuration change without an end does not keep a broker from stopping", async () => {
  const { cluster, one } = await withTopic();
  const replica = one.host.get(id(1));
  assert.ok(replica);
  let calls = 0;
  replica.reconfigure = () => {
    calls += 1;
    return new Promise(() => undefined);
  };
  await one.controller.updateTopic("orders", { writeQuorum: 3 });
  await cluster.clock.settle();
  assert.equal(calls, 1);
  await one.reconciler.stop();
  assert.equal(cluster.clock.timers, 0);
});

test("a stopped reconciler does no more work and leaves no timer", async () => {
  const { cluster, one } = await withTopic();
  one.host.failStarts = 100;
  await one.controller.createTopic({ name: "more" });
  await cluster.clock.settle();
  await one.reconciler.stop();
  const calls = one.host.calls.length;
  await one.controller.createTopic({ name: "even-more" });
  await cluster.clock.advance(5_000);
  assert.equal(one.host.calls.length, calls);
  assert.equal(cluster.clock.timers, 0);
});

test("a restarted broker syncs every batch until it has caught up with the metadata, because a topic's flush may have changed", async () => {
  const { cluster, one } = await withTopic();
  await one.controller.updateTopic("orders", { settings: { flush: "interval" } });
  const metadata = cluster.set(METADATA_REPLICA_SET);
  const disk = await cluster.stop(node(3));
  metadata.leader = null;
  const three = await cluster.boot(broker(3), 3 as ReplicaId, disk);
  assert.match(three.host.calls.at(-1) ?? "", /^open 1\/\d+ batch$/);
  await cluster.elect(METADATA_REPLICA_SET, node(1));
  assert.equal(three.host.calls.at(-1), "update 1 interval");
});
