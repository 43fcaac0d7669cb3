import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { COORDINATOR_TOPIC } from "../../../src/base/topics/coordinator-topic.ts";
import { BrokerChanges } from "../../../src/core/cluster/broker-changes.ts";
import { LeaderBalancer } from "../../../src/core/cluster/leader-balancer.ts";
import { LeadershipDrain } from "../../../src/core/cluster/leadership-drain.ts";
import { MetadataState } from "../../../src/core/cluster/metadata/metadata-state.ts";
import { broker, founding, node, spec } from "./examples.ts";
import { clusterOfThree, type FakeBroker } from "./fake-cluster.ts";

/** A cluster at the newest feature level whose brokers run the jobs that act on the states of brokers. */
async function setUp(...founders: number[]) {
  const cluster = await clusterOfThree({ ...founding(...founders), featureLevel: NEWEST_FEATURE_LEVEL });
  const { clock } = cluster;
  const at = (nodeId: number): FakeBroker => cluster.brokers.get(node(nodeId)) ?? assert.fail(`broker ${nodeId} runs`);
  const metadata = cluster.set(METADATA_REPLICA_SET);
  const controller = (): FakeBroker => at(metadata.leader?.nodeId ?? 0);
  const startJobs = ({ view, machine, host }: FakeBroker): void => {
    const shared = { view, host, clock, logger: silentLogger };
    new BrokerChanges({ ...shared, machine });
    new LeadershipDrain(shared);
    new LeaderBalancer({
      ...shared,
      transfer: (leader, partition, to) => at(leader).controller.transferLeader(partition, to),
    });
  };
  for (const founder of cluster.brokers.values()) startJobs(founder);
  const join = async (nodeId: number, incarnation?: string): Promise<void> => {
    const info = broker(nodeId, incarnation);
    startJobs(
      await cluster.boot(
        info,
        (await controller().controller.registerBroker(info, NEWEST_FEATURE_LEVEL)).metadataReplicaId,
      ),
    );
    await clock.advance(2_000);
  };
  const setState = async (
    nodeId: number,
    state: "active" | "drained" | "leaving",
    successor?: number,
  ): Promise<void> => {
    await controller().controller.setBrokerState(node(nodeId), state, {
      successor: successor === undefined ? undefined : node(successor),
    });
    await clock.advance(30_000);
  };
  const voters = (): number[] => metadata.configuration.voters.map(({ nodeId }) => nodeId).sort();
  const brokers = (): number[] => Array.from(controller().view.brokers(), ({ nodeId }) => nodeId);
  return { cluster, clock, at, metadata, controller, join, setState, voters, brokers };
}

test("a drained broker spreads all its leaderships over the others, and gets them back only when it is active again", async () => {
  const { cluster, clock, controller, at, setState } = await setUp(1, 2, 3);
  const { assignments } = await controller().controller.createTopic({ name: "orders", partitions: 12 });
  await clock.settle();
  for (const { replicaSetId, replicas } of assignments)
    await cluster.elect(replicaSetId, replicas[0]?.nodeId ?? node(0));
  const led = (): number[] =>
    [1, 2, 3].map(
      (nodeId) => assignments.filter((one) => cluster.set(one.replicaSetId).leader?.nodeId === nodeId).length,
    );
  await setState(1, "drained");
  assert.notEqual(controller().info.nodeId, 1);
  assert.deepEqual(led(), [0, 6, 6]);
  assert.equal(clock.timers, 0);

  const first = assignments[0] ?? assert.fail();
  await cluster.elect(first.replicaSetId, node(1));
  await clock.settle();
  assert.equal(led()[0], 0, "it hands over a leadership that it wins later");
  const leader = at(cluster.set(first.replicaSetId).leader?.nodeId ?? 0);
  await assert.rejects(
    leader.controller.transferLeader({ topic: "orders", partition: 0 }, node(1)),
    /broker 1 is drained/,
  );

  await setState(1, "active");
  await clock.until(() => led().every((count) => count === 4));
});

test("a drained broker keeps a leadership that no other broker can take", async () => {
  const { clock, controller, setState } = await setUp(1, 2, 3);
  for (const nodeId of [2, 3, 1]) await setState(nodeId, "drained");
  assert.deepEqual(
    [controller().info.nodeId, controller().host.get(METADATA_REPLICA_SET)?.transfers, clock.timers],
    [1, [], 0],
  );
});

test("a cluster of one founder gets three voters, and the founder can then leave", async () => {
  const { clock, join, setState, voters, brokers, metadata } = await setUp(1);
  await join(2);
  assert.deepEqual(voters(), [1]);
  await join(3);
  assert.deepEqual([voters(), metadata.configuration.w, metadata.configuration.r], [[1, 2, 3], 2, 2]);
  await join(4);
  await setState(1, "leaving");
  assert.deepEqual([voters(), brokers(), metadata.configuration.learners, clock.timers], [[2, 3, 4], [2, 3, 4], [], 0]);
});

test("a dead voter is removed only when its successor votes, and only its node id can return", async () => {
  const { cluster, clock, controller, join, setState, voters, brokers, metadata } = await setUp(1, 2, 3);
  await join(4);
  await cluster.stop(node(3));
  metadata.stalled.add(node(4));
  await setState(3, "leaving", 4);
  assert.deepEqual(voters(), [1, 2, 3]);
  assert.deepEqual(brokers(), [1, 2, 3, 4]);
  metadata.stalled.clear();
  await clock.advance(2_000);
  assert.deepEqual(voters(), [1, 2, 4]);
  assert.deepEqual(brokers(), [1, 2, 4]);

  const restored = new MetadataState(cluster.founding);
  restored.restore(controller().machine.snapshot());
  assert.deepEqual(restored.targetOf(METADATA_REPLICA_SET), controller().machine.state.targetOf(METADATA_REPLICA_SET));
  assert.throws(
    () => restored.apply({ kind: "register-broker", broker: broker(3), featureLevel: NEWEST_FEATURE_LEVEL }),
    { reason: "BROKER_REMOVED" },
  );
  await join(3, "empty folder");
  assert.deepEqual([voters(), controller().view.broker(node(3))?.state], [[1, 2, 4], undefined]);
});

test("a state survives new addresses and a new disk, and a drain does not cancel a removal", () => {
  const state = new MetadataState({ ...founding(1, 2, 3), featureLevel: NEWEST_FEATURE_LEVEL });
  const three = (): unknown[] => [
    state.sections.brokers.all.get(node(3))?.state,
    state.sections.brokers.all.get(node(3))?.successor,
  ];
  state.apply({ kind: "set-broker-state", nodeId: node(3), state: "leaving", successor: node(2) });
  state.apply({
    kind: "register-broker",
    broker: { ...broker(3), address: "moved:1" },
    featureLevel: NEWEST_FEATURE_LEVEL,
  });
  state.apply({ kind: "register-broker", broker: broker(3, "new disk"), featureLevel: NEWEST_FEATURE_LEVEL });
  state.apply({ kind: "set-broker-state", nodeId: node(3), state: "drained" });
  assert.deepEqual(three(), ["leaving", 2]);
  state.apply({ kind: "set-broker-state", nodeId: node(2), state: "leaving" });
  assert.deepEqual(three(), ["leaving", undefined], "a leaving broker is no successor");
  state.apply({ kind: "set-broker-state", nodeId: node(3), state: "active" });
  assert.deepEqual(three(), [undefined, undefined]);
});

test("a leaving broker is not removed while it votes or has a replica", () => {
  const state = new MetadataState({ ...founding(1, 2, 3), featureLevel: NEWEST_FEATURE_LEVEL });
  const remove = (): unknown => state.apply({ kind: "remove-broker", nodeId: node(3) });
  state.apply({ kind: "set-broker-state", nodeId: node(3), state: "leaving" });
  assert.throws(remove, { reason: "CONFLICT" });
  state.apply({ kind: "set-broker-state", nodeId: node(3), state: "active" });
  state.apply({
    kind: "create-topic",
    topicId: "t",
    createdMs: 0,
    spec: spec("orders", 1, 2),
    placements: [[2, 3].map(node)],
  });
  state.apply({ kind: "set-broker-state", nodeId: node(3), state: "leaving" });
  state.apply({ kind: "set-metadata-voters", voters: [1, 2].map(node) });
  assert.throws(remove, { reason: "CONFLICT" });
  state.apply({ kind: "delete-topic", name: "orders" });
  remove();
  assert.equal(state.sections.brokers.all.has(node(3)), false);
});

test("a removal is refused with the reason and the remedy", async () => {
  const { cluster, controller, join, setState } = await setUp(1, 2, 3);
  await assert.rejects(setState(9, "drained"), { reason: "BROKER_NOT_FOUND" });
  await controller().controller.createTopic({ name: "orders" });
  await assert.rejects(setState(3, "leaving"), {
    reason: "NOT_ENOUGH_BROKERS",
    message: /topic orders has 3 replicas, and only 2 .* --replicas 2/,
  });
  await controller().controller.createTopic({ name: COORDINATOR_TOPIC });
  await assert.rejects(setState(3, "leaving"), /the coordinators of transactions have 3 replicas/);
  await assert.rejects(setState(3, "leaving", 4), {
    reason: "INVALID_FIELD",
    message: /broker 4 cannot replace broker 3: it does not belong/,
  });
  await assert.rejects(setState(3, "leaving", 3), /it is the same broker/);
  await join(4);
  await cluster.stop(node(4));
  await assert.rejects(setState(3, "leaving", 4), /it is not connected/);
  await assert.rejects((await setUp(1)).setState(1, "leaving"), /no broker would remain/);
});
