import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../src/base/call-context.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import { COORDINATOR_TOPIC } from "../../../src/base/topics/coordinator-topic.ts";
import { MetadataState } from "../../../src/core/cluster/metadata/metadata-state.ts";
import { JOINING_PER_BROKER_MAX } from "../../../src/core/cluster/moves/plan-steps.ts";
import type { TopicRequest } from "../../../src/core/cluster/view.ts";
import { defineControllerCalls } from "../../../src/server/routing/operations/controller-calls.ts";
import type { Routing } from "../../../src/server/routing/routing.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { localPeers } from "../../support/local-peers.ts";
import { broker, founding, id, node } from "./examples.ts";
import { clusterOfThree, type FakeBroker, type FakeCluster } from "./fake-cluster.ts";

/** A topic on brokers 1 to 3, whose partitions broker 1 leads if it can, and brokers 4 to 6 without replicas. */
async function sixBrokers(topic: Partial<TopicRequest> = {}) {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  const one = brokerOf(cluster, 1);
  await one.controller.raiseFeatureLevel();
  const { assignments } = await one.controller.createTopic({ name: "orders", ...topic });
  await cluster.clock.settle();
  for (const { replicaSetId, replicas } of assignments)
    await cluster.elect(replicaSetId, node(Math.min(...replicas.map(({ nodeId }) => nodeId))));
  for (const nodeId of [4, 5, 6]) {
    const { metadataReplicaId } = await one.controller.registerBroker(broker(nodeId), NEWEST_FEATURE_LEVEL);
    const added = await cluster.boot(broker(nodeId), metadataReplicaId);
    await cluster.clock.until(() => added.view.ready);
  }
  return { cluster, one };
}
function brokerOf(cluster: FakeCluster, nodeId: number): FakeBroker {
  const found = cluster.brokers.get(node(nodeId));
  assert.ok(found);
  return found;
}
const to = (...target: number[]) => [{ topic: "orders", partition: 0, target: target.map(node) }];
const voters = (cluster: FakeCluster): number[] =>
  cluster
    .set(id(1))
    .configuration.voters.map(({ nodeId }) => nodeId as number)
    .sort();
const holders = (cluster: FakeCluster): number[] =>
  [...cluster.brokers.values()]
    .filter(({ disk }) => disk.replicas.has(id(1)))
    .map(({ info }) => info.nodeId as number)
    .sort();
const settle = async (cluster: FakeCluster, at: FakeBroker): Promise<void> => {
  await cluster.clock.until(() => at.machine.state.sections.topics.moving.size === 0);
  await cluster.clock.advance(3_000);
};

/** The requests about moves and brokers use only these parts of a broker. */
const scheduler = { of: () => immediateLane } as unknown as Routing["scheduler"];
const callsOf = ({ view, controller }: { view: Routing["view"]; controller: Routing["operationsAdmin"] }) =>
  defineControllerCalls({ view, operationsAdmin: controller, peers: localPeers(), scheduler } as Routing);
const call = ownCall(() => 1_000);

test("a moved replica votes only after it has caught up, and the former one is deleted only after that", async () => {
  const { cluster, one } = await sixBrokers();
  cluster.set(id(1)).stalled.add(node(4));
  await one.controller.startMoves(to(1, 2, 4));
  await cluster.clock.advance(10_000);
  assert.deepEqual(
    { voters: voters(cluster), holders: holders(cluster) },
    { voters: [1, 2, 3], holders: [1, 2, 3, 4] },
  );
  const [progress] = (await one.controller.listMoves()).moves;
  assert.equal(progress?.phase, "copying");
  assert.ok(
    progress.bytes !== undefined && progress.bytes.missing > 0 && progress.bytes.missing === progress.bytes.total,
  );

  cluster.set(id(1)).stalled.clear();
  await settle(cluster, one);
  assert.deepEqual({ voters: voters(cluster), holders: holders(cluster) }, { voters: [1, 2, 4], holders: [1, 2, 4] });
  assert.deepEqual((await one.controller.listMoves()).moves, []);
  assert.equal(cluster.clock.timers, 0);
});

test("a leader that moves away hands over to the preferred broker, and no configuration lacks its leader", async () => {
  const { cluster, one } = await sixBrokers();
  await one.controller.startMoves(to(5, 4, 6));
  const set = cluster.set(id(1));
  await cluster.clock.until(() => {
    assert.ok(set.configuration.voters.some(({ replicaId }) => replicaId === set.leader?.replicaId));
    return one.machine.state.sections.topics.moving.size === 0;
  });
  await settle(cluster, one);
  assert.deepEqual({ leader: set.leader?.nodeId, holders: holders(cluster) }, { leader: 5, holders: [4, 5, 6] });
});

test("a cancelled move deletes its copy, and the next controller completes a move that was not cancelled", async () => {
  const { cluster, one } = await sixBrokers();
  cluster.set(id(1)).stalled.add(node(4));
  await one.controller.startMoves(to(1, 2, 4));
  await cluster.clock.until(() => holders(cluster).includes(4));
  assert.equal(await one.controller.cancelMoves("all"), 1);
  await settle(cluster, one);
  assert.deepEqual(
    { holders: holders(cluster), learners: cluster.set(id(1)).configuration.learners },
    { holders: [1, 2, 3], learners: [] },
  );

  await one.controller.startMoves(to(2, 3, 4));
  await cluster.clock.until(() => holders(cluster).includes(4));
  const disk = await cluster.stop(node(1));
  await cluster.elect(METADATA_REPLICA_SET, node(2));
  await cluster.elect(id(1), node(2));
  cluster.set(id(1)).stalled.clear();
  await settle(cluster, brokerOf(cluster, 2));
  assert.deepEqual(voters(cluster), [2, 3, 4]);

  await cluster.boot(one.info, one.metadataReplicaId, disk);
  await cluster.clock.until(() => !disk.replicas.has(id(1)));
});

test("a replica stays while the partition's leader has not applied the switch", async () => {
  const { cluster, one } = await sixBrokers();
  await cluster.elect(id(1), node(2));
  cluster.set(id(1)).stalled.add(node(4));
  await one.controller.startMoves(to(1, 2, 4));
  await cluster.clock.until(() => cluster.set(id(1)).configuration.learners.length === 1);
  cluster.set(METADATA_REPLICA_SET).stalled.add(node(2));
  cluster.set(id(1)).stalled.clear();
  await cluster.clock.advance(5_000);
  assert.equal((await one.controller.listMoves()).moves[0]?.phase, "switching");
  assert.equal(await one.controller.cancelMoves("all"), 0);

  // After a move back, the voters are those of the metadata again. But the leader has yet to apply the first switch,
  // and would then let replica 4 vote.
  await one.controller.startMoves(to(1, 2, 3));
  await cluster.clock.advance(5_000);
  assert.deepEqual(
    { voters: voters(cluster), holders: holders(cluster) },
    { voters: [1, 2, 3], holders: [1, 2, 3, 4] },
  );

  cluster.set(METADATA_REPLICA_SET).stalled.clear();
  cluster.deliver(cluster.set(METADATA_REPLICA_SET));
  await settle(cluster, one);
  assert.deepEqual({ voters: voters(cluster), holders: holders(cluster) }, { voters: [1, 2, 3], holders: [1, 2, 3] });
});

test("a move returns to its leaving replica after the new one has lost its disk and its broker", async () => {
  const { cluster, one } = await sixBrokers();
  await one.controller.startMoves(to(1, 2, 4));
  await cluster.clock.until(() => voters(cluster).includes(4));
  await cluster.stop(node(4));
  await one.controller.registerBroker({ ...broker(4), incarnation: "new disk" }, NEWEST_FEATURE_LEVEL);
  await cluster.clock.advance(5_000);
  assert.deepEqual([voters(cluster), (await one.controller.listMoves()).moves[0]?.phase], [[1, 2, 4], "switching"]);

  await one.controller.startMoves(to(1, 2, 3));
  await settle(cluster, one);
  assert.deepEqual({ voters: voters(cluster), holders: holders(cluster) }, { voters: [1, 2, 3], holders: [1, 2, 3] });
});

test("a topic gets more replicas and then fewer, and keeps its former quorums until each partition switches", async () => {
  const { cluster, one } = await sixBrokers({ replicas: 1 });
  const set = cluster.set(id(1));
  for (const nodeId of [1, 2, 3, 4, 5, 6]) if (nodeId !== set.leader?.nodeId) set.stalled.add(node(nodeId));
  const grown = await one.controller.updateTopic("orders", { replicas: 5 });
  assert.deepEqual([grown.replicas, grown.writeQuorum, grown.readQuorum], [5, 3, 3]);
  await cluster.clock.advance(5_000);
  assert.deepEqual([voters(cluster).length, set.configuration.w, set.configuration.learners.length], [1, 1, 4]);
  assert.equal(await one.controller.cancelMoves("all"), 0);

  const restored = new MetadataState(cluster.founding);
  restored.restore(one.machine.snapshot());
  assert.deepEqual(restored.targetOf(id(1)), one.machine.state.targetOf(id(1)));
  assert.deepEqual([...restored.sections.topics.moving], [1]);

  set.stalled.clear();
  await settle(cluster, one);
  assert.deepEqual([voters(cluster).length, set.configuration.w], [5, 3]);
  await one.controller.updateTopic("orders", { replicas: 2, writeQuorum: 1 });
  await settle(cluster, one);
  assert.deepEqual([holders(cluster).length, set.configuration.w, set.configuration.r], [2, 1, 2]);
  await assert.rejects(one.controller.updateTopic("orders", { replicas: 7 }), { reason: "NOT_ENOUGH_BROKERS" });
});

test("changing the number of replicas back ends the move, and keeps the present replicas", async () => {
  const { cluster, one } = await sixBrokers({ partitions: 4 });
  const { assignments } = await one.controller.updateTopic("orders", { replicas: 4 });
  await cluster.clock.settle();
  const back = await one.controller.updateTopic("orders", { replicas: 3 });
  assert.deepEqual(
    back.assignments.map(({ replicas, move }) => ({ replicas, move })),
    assignments.map(({ replicas }) => ({ replicas, move: undefined })),
  );
});

test("a move does not switch to brokers that cannot form a quorum, and says what it waits for", async () => {
  const { cluster, one } = await sixBrokers();
  await cluster.stop(node(5));
  cluster.full.add(node(4));
  await one.controller.startMoves(to(1, 2, 5));
  await cluster.clock.advance(2_000);
  assert.equal((await one.controller.listMoves()).moves[0]?.obstacle, "broker 5 is not connected");
  await one.controller.startMoves(to(1, 2, 4));
  await cluster.clock.advance(2_000);
  assert.equal((await one.controller.listMoves()).moves[0]?.obstacle, "the disk of broker 4 is full");
  assert.deepEqual(holders(cluster), [1, 2, 3]);
});

test("only some replicas are filled on a broker at the same time", async () => {
  const partitions = JOINING_PER_BROKER_MAX + 3;
  const { cluster, one } = await sixBrokers({ partitions });
  for (const set of cluster.sets.values()) if (set.id !== METADATA_REPLICA_SET) set.stalled.add(node(4));
  await one.controller.startMoves(
    Array.from({ length: partitions }, (_, partition) => ({ topic: "orders", partition, target: [1, 2, 4].map(node) })),
  );
  await cluster.clock.advance(2_000);
  assert.equal((await one.controller.listMoves()).moves.filter(({ phase }) => phase === "waiting").length, 3);
  for (const set of cluster.sets.values()) set.stalled.clear();
  await settle(cluster, one);
  assert.deepEqual(
    [brokerOf(cluster, 3).disk.replicas.size, brokerOf(cluster, 4).disk.replicas.size],
    [1, partitions + 1],
  );
});

test("partitions without a leader do not hold up the other moves to a broker", async () => {
  const { cluster, one } = await sixBrokers();
  const { assignments } = await one.controller.createTopic({
    name: "stranded",
    partitions: 2 * JOINING_PER_BROKER_MAX,
    replicas: 1,
  });
  await one.controller.startMoves(
    assignments.map(({ partition, replicas }) => ({
      topic: "stranded",
      partition,
      target: [node(replicas[0]?.nodeId === 4 ? 5 : 4)],
    })),
  );
  await cluster.clock.advance(2_000);
  await one.controller.startMoves(to(1, 2, 4));
  await cluster.clock.advance(10_000);
  assert.deepEqual(voters(cluster), [1, 2, 4]);
});

test("another preferred leader needs no move, and a wrong target is refused with its remedy", async () => {
  const { one } = await sixBrokers();
  await one.controller.startMoves(to(3, 2, 1));
  const partition = one.view.partition({ topic: "orders", partition: 0 });
  assert.deepEqual([partition?.replicas.map(({ nodeId }) => nodeId), partition?.move], [[3, 2, 1], undefined]);
  await assert.rejects(one.controller.startMoves(to(1, 2)), /name 3 different brokers/);
  await assert.rejects(one.controller.startMoves(to(1, 2, 2)), /name 3 different brokers/);
  await assert.rejects(one.controller.startMoves(to(1, 2, 9)), /has no broker 9/);
  await assert.rejects(one.controller.throttleMoves(5), /at least 65536/);
});

test("the topic of the coordinators gets three replicas when the cluster has three brokers", async () => {
  const { cluster, one } = await sixBrokers();
  const [partition] = (await one.controller.createTopic({ name: COORDINATOR_TOPIC, replicas: 1 })).assignments;
  assert.ok(partition);
  await cluster.clock.settle();
  await cluster.elect(partition.replicaSetId, node(partition.replicas[0]?.nodeId ?? 0));
  await cluster.clock.until(() => cluster.set(partition.replicaSetId).configuration.voters.length === 3);
});

test("a move that gets another target returns to the present replicas before it copies", async () => {
  const { cluster, one } = await sixBrokers();
  await one.controller.createTopic({ name: "load", placements: [[1, 2, 3].map(node)] });
  const partition = () => one.view.partition({ topic: "orders", partition: 0 });
  await one.controller.updateTopic("orders", { replicas: 2 });
  await one.controller.updateTopic("orders", { replicas: 3 });
  assert.equal(partition()?.move, undefined);

  cluster.set(id(1)).stalled.add(node(4));
  await one.controller.startMoves(to(1, 2, 4));
  await one.controller.setBrokerState(node(4), "leaving");
  await settle(cluster, one);
  assert.deepEqual(voters(cluster), [1, 2, 3]);
});

test("a removal names a topic that was created at the same moment and needs the broker, and continues after the remedy", async () => {
  const { cluster, one } = await sixBrokers();
  const { view, controller } = one;
  await Promise.all([
    controller.setBrokerState(node(6), "leaving"),
    controller.createTopic({ name: "wide", replicas: 6 }),
  ]);
  await cluster.clock.advance(2_000);
  await cluster.elect(id(2), node(1));
  const progress = await callsOf({ view, controller }).brokerProgress({ nodeId: node(6) }, call);
  assert.match(progress.moves.obstacles.join(), /quire topic update wide --replicas 5/);
  await controller.updateTopic("wide", { replicas: 5 });
  await cluster.clock.until(() => !brokerOf(cluster, 6).disk.replicas.has(id(2)));
});

test("moves that need a broker that is down for their quorum name it, and do not hold up the other moves", async () => {
  const { cluster, one } = await sixBrokers();
  const placements = Array(2 * JOINING_PER_BROKER_MAX).fill([1, 2, 3].map(node));
  const { assignments } = await one.controller.createTopic({
    name: "strict",
    partitions: placements.length,
    placements,
    writeQuorum: 1,
    readQuorum: 3,
  });
  await cluster.clock.settle();
  for (const { replicaSetId } of assignments) await cluster.elect(replicaSetId, node(1));
  await one.controller.startMoves(
    assignments.map(({ partition }) => ({ topic: "strict", partition, target: [1, 3, 4].map(node) })),
  );
  await cluster.clock.until(() => one.view.partition({ topic: "strict", partition: 0 })?.move?.joining.length === 1);
  const three = brokerOf(cluster, 3);
  await cluster.stop(node(3));
  await one.controller.startMoves(to(1, 2, 4));
  await cluster.clock.advance(10_000);
  const obstacles = new Set((await one.controller.listMoves()).moves.map(({ obstacle }) => obstacle));
  assert.deepEqual(
    { voters: voters(cluster), obstacles: [...obstacles] },
    { voters: [1, 2, 4], obstacles: ["broker 3 is not connected"] },
  );

  await cluster.boot(three.info, three.metadataReplicaId, three.disk);
  await settle(cluster, one);
});

test("a resumed broker keeps its replica of a partition that another leaving broker has too", async () => {
  const { cluster, one } = await sixBrokers();
  for (const nodeId of [4, 5]) cluster.set(id(1)).stalled.add(node(nodeId));
  await one.controller.setBrokerState(node(2), "leaving", { successor: node(4) });
  await one.controller.setBrokerState(node(3), "leaving", { successor: node(5) });
  await cluster.clock.until(() => holders(cluster).length === 5);
  await cluster.stop(node(4));
  const request = { nodeId: node(2), state: "active", successor: undefined } as const;
  await callsOf(one).setBrokerState(request, call);
  cluster.set(id(1)).stalled.clear();
  await cluster.clock.advance(10_000);
  assert.deepEqual(voters(cluster), [1, 2, 5]);
});

test("a resumed broker keeps its replicas even if the controller fails right after it has stored the state", async () => {
  const { cluster, one } = await sixBrokers();
  cluster.set(id(1)).stalled.add(node(4));
  await one.controller.setBrokerState(node(2), "leaving", { successor: node(4) });
  await cluster.clock.until(() => holders(cluster).length === 4);
  const metadata = one.host.get(METADATA_REPLICA_SET) ?? assert.fail();
  const propose = metadata.propose.bind(metadata);
  metadata.propose = (proposal, done, options) =>
    one.view.broker(node(2))?.state === "leaving"
      ? propose(proposal, done, options)
      : done(new Error("the controller has failed"));
  const request = { nodeId: node(2), state: "active", successor: undefined } as const;
  const resume = () => callsOf(one).setBrokerState(request, call);
  await Promise.allSettled([resume()]);
  metadata.propose = propose;
  await resume();
  cluster.set(id(1)).stalled.clear();
  await settle(cluster, one);
  assert.deepEqual(voters(cluster), [1, 2, 3]);
});

for (const slow of ["resumption", "evacuation"] as const) {
  test(`a resumed broker keeps its replicas if a round of the job runs during a slow ${slow}, and the controller then fails`, async () => {
    const { cluster, one } = await sixBrokers();
    cluster.set(id(1)).stalled.add(node(4));
    await one.controller.setBrokerState(node(2), "leaving", { successor: node(4) });
    if (slow === "resumption") await cluster.clock.until(() => holders(cluster).length === 4);
    const metadata = one.host.get(METADATA_REPLICA_SET) ?? assert.fail();
    const propose = metadata.propose.bind(metadata);
    // Each command takes longer than a round. The controller fails when the broker is active.
    metadata.propose = (proposal, done, options) => {
      if (one.view.broker(node(2))?.state === "leaving")
        cluster.clock.after(1_000, () => propose(proposal, done, options));
      else done(new Error("the controller has failed"));
    };
    await cluster.clock.advance(slow === "evacuation" ? 300 : 0);
    const resumed = Promise.allSettled([one.controller.setBrokerState(node(2), "active")]);
    for (let step = 0; step < 50; step++) await cluster.clock.advance(100);
    await resumed;
    metadata.propose = propose;
    await one.controller.setBrokerState(node(2), "active");
    cluster.set(id(1)).stalled.clear();
    await settle(cluster, one);
    assert.deepEqual(voters(cluster), [1, 2, 3]);
  });
}

test("moves that are filling one broker and then need another one too do not wait for each other", async () => {
  const partitions = 2 * JOINING_PER_BROKER_MAX;
  const { cluster, one } = await sixBrokers({ partitions });
  await cluster.stop(node(6));
  const sets = [...cluster.sets.values()].filter((set) => set.id !== METADATA_REPLICA_SET);
  for (const set of sets) for (const nodeId of [4, 5]) set.stalled.add(node(nodeId));
  for (const nodeId of [2, 3]) {
    await one.controller.setBrokerState(node(nodeId), "leaving");
    await cluster.clock.advance(2_000);
  }
  for (const set of sets) set.stalled.clear();
  await cluster.clock.advance(10_000);
  assert.deepEqual([(await one.controller.listMoves()).moves.length, voters(cluster)], [0, [1, 4, 5]]);
});

test("moves that are filling one broker and then need one that is down do not hold up the other moves", async () => {
  const { cluster, one } = await sixBrokers({ partitions: JOINING_PER_BROKER_MAX + 1 });
  const others = (...target: number[]) =>
    Array.from({ length: JOINING_PER_BROKER_MAX }, (_, at) => ({
      topic: "orders",
      partition: at + 1,
      target: target.map(node),
    }));
  await cluster.stop(node(5));
  await one.controller.startMoves(others(1, 2, 4));
  await cluster.clock.until(() => one.view.partition({ topic: "orders", partition: 1 })?.move?.joining.length === 1);
  await one.controller.startMoves([...others(1, 4, 5), ...to(1, 2, 4)]);
  await cluster.clock.advance(10_000);
  assert.deepEqual(voters(cluster), [1, 2, 4]);
});
