/** What waits for what in the reconciler. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { metadataInitial } from "../../../src/core/cluster/formation/cluster-membership.ts";
import { founding, id, node, settings } from "./examples.ts";
import { clusterOfThree, FakeBroker } from "./fake-cluster.ts";

async function withTopic(partitions: number) {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  const one = cluster.brokers.get(node(1)) ?? assert.fail();
  await one.controller.createTopic({ name: "orders", partitions });
  await cluster.clock.settle();
  return { cluster, clock: cluster.clock, one };
}

test("the replica of a new topic starts while the data of 300 deleted ones still waits for its removal", async () => {
  const { clock, one } = await withTopic(300);
  const { promise: disk, resolve: release } = Promise.withResolvers<void>();
  let removing = 0;
  one.host.beforeRemoval = () => {
    removing += 1;
    return disk;
  };
  await one.controller.deleteTopic("orders");
  await one.controller.createTopic({ name: "new" });
  await clock.settle();
  assert.deepEqual(
    [...one.host.all()].map(({ replicaSetId }) => replicaSetId),
    [0, 301],
    "the deleted replicas have stopped, and the new one runs",
  );
  const batches = (): number => new Map(one.scheduler.loads().background).get("deletion")?.work ?? 0;
  assert.deepEqual([batches(), removing <= 16], [1, true]);

  release();
  await clock.settle();
  assert.deepEqual([[...one.disk.replicas.keys()], one.reconciler.pending, clock.timers], [[0, 301], 0, 0]);
  assert.ok(batches() <= 21, `${batches()} batches`);
});

test("a removal that fails is tried again, and blocks no other", async () => {
  const { clock, one } = await withTopic(40);
  one.host.beforeRemoval = (set) => (set <= 16 ? Promise.reject(new QuireError("DISK_FULL", "no room")) : undefined);
  await one.controller.deleteTopic("orders");
  await clock.advance(1_000);
  assert.equal(one.disk.replicas.size, 1 + 16);
  one.host.beforeRemoval = () => undefined;
  await clock.advance(1_000);
  assert.deepEqual([one.disk.replicas.size, one.reconciler.pending], [1, 0]);
});

test("a broker that stops before its removals have ended continues them after its next start", async () => {
  const { cluster, clock, one } = await withTopic(40);
  const two = cluster.brokers.get(node(2)) ?? assert.fail();
  two.host.beforeRemoval = () => Promise.reject(new QuireError("DISK_FULL", "no room"));
  await one.controller.deleteTopic("orders");
  await clock.settle();
  const restarted = await cluster.boot(two.info, two.metadataReplicaId, await cluster.stop(node(2)));
  assert.deepEqual([...restarted.disk.replicas.keys()], [0]);
});

test("the start of a small topic does not wait for all partitions of a large one", async () => {
  const { clock, one } = await withTopic(1);
  await Promise.all([
    one.controller.createTopic({ name: "large", partitions: 1_000 }),
    one.controller.createTopic({ name: "small" }),
  ]);
  await clock.settle();
  const place = one.host.calls.findIndex((call) => call.startsWith("create 1002/"));
  assert.ok(place > 0 && place < 300, `it is start number ${place}`);
  assert.equal(one.disk.replicas.size, 1_003);
});

test("changes of configurations that do not end delay no start", async () => {
  const { cluster, clock, one } = await withTopic(100);
  for (let set = 1; set <= 100; set++) {
    await cluster.elect(id(set), node(1));
    (one.host.get(id(set)) ?? assert.fail()).reconfigure = () => new Promise(() => {});
  }
  await one.controller.updateTopic("orders", { writeQuorum: 3 });
  await clock.settle();
  await one.controller.createTopic({ name: "new" });
  await clock.settle();
  assert.ok(one.host.get(id(101)));
});

test("metadata that catches up early starts no replica before the reconciler knows the disk", async () => {
  const { cluster, clock } = await withTopic(2);
  const two = cluster.brokers.get(node(2)) ?? assert.fail();
  const restarted = new FakeBroker(cluster, two.info, two.metadataReplicaId, await cluster.stop(node(2)));
  const initial = { ...metadataInitial(cluster.founding), learners: [] };
  await restarted.host.start({ replicaSetId: id(0), replicaId: two.metadataReplicaId, initial, logSettings: settings });
  restarted.leadershipChanged(id(0));
  await clock.settle();
  assert.equal([...restarted.host.all()].length, 1);
  await restarted.reconciler.start();
  assert.equal([...restarted.host.all()].length, 3);
});

test("a restarted broker opens few replicas eight at a time, and thousands 64 at a time", async () => {
  const { cluster } = await withTopic(1);
  const { info, metadataReplicaId } = cluster.brokers.get(node(2)) ?? assert.fail();
  const disk = await cluster.stop(node(2));
  const concurrent = async (count: number): Promise<number> => {
    const replicas = new Map(Array.from({ length: count }, (_, at) => [id(at + 1), metadataReplicaId]));
    const restarted = new FakeBroker(cluster, info, metadataReplicaId, { ...disk, replicas });
    let starts = 0;
    restarted.host.start = () => new Promise(() => (starts += 1));
    void restarted.reconciler.start();
    await cluster.clock.settle();
    return starts;
  };
  assert.deepEqual([await concurrent(100), await concurrent(20_000)], [8, 64]);
});
