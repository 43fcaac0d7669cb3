/** A change of the metadata costs what it changes, and not what exists. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import type { Sliced } from "../../../src/base/scheduler/sliced.ts";
import { everyReplica, finalBrokers } from "../../../src/core/cluster/metadata/partition-move.ts";
import { currentPlan } from "../../../src/core/cluster/moves/current-plan.ts";
import { broker, founding, id, node } from "./examples.ts";
import { clusterOfThree } from "./fake-cluster.ts";

async function withTopics(...names: string[]) {
  const cluster = await clusterOfThree(founding(1, 2, 3));
  const one = cluster.brokers.get(node(1)) ?? assert.fail();
  await one.controller.raiseFeatureLevel();
  for (const name of names) await one.controller.createTopic({ name });
  await cluster.clock.settle();
  return { cluster, one };
}

test("the watcher of a topic is called for its changes and for those of the cluster, and for no others", async () => {
  const { cluster, one } = await withTopics("a", "b");
  const called: string[] = [];
  for (const name of ["a", "b", "c"]) one.view.watch(() => called.push(name), name);
  const after = async (change: Promise<unknown>): Promise<string> => {
    await change;
    await cluster.clock.settle();
    return [...new Set(called.splice(0))].sort().join("");
  };
  const queue = { kind: "configure-queue", topic: "b", name: "q", create: "earliest", settings: {} } as const;
  assert.equal(await after(one.controller.createTopic({ name: "c" })), "c");
  assert.equal(await after(cluster.elect(id(1), node(2))), "a");
  assert.equal(await after(one.controller.changeQueues(queue)), "b");
  assert.equal(await after(one.controller.changeQueues({ kind: "delete-queue", topic: "b", name: "q" })), "b");
  assert.equal(await after(one.controller.deleteTopic("a")), "a");
  assert.equal(await after(one.controller.reserveProducerIds(1)), "");
  assert.equal(await after(cluster.stop(node(3))), "abc");
  assert.equal(await after(cluster.elect(id(0), node(2))), "abc");
});

test("creating and deleting a topic reads no other topic", async () => {
  const { cluster, one } = await withTopics("a");
  const topic = one.view.topic("a") ?? assert.fail();
  const { name, assignments } = topic;
  let reads = 0;
  one.view.topics();
  for (const [field, value] of Object.entries({ name, assignments }))
    Object.defineProperty(topic, field, {
      get() {
        reads += 1;
        return value;
      },
    });
  await one.controller.createTopic({ name: "b" });
  await cluster.clock.settle();
  await one.controller.deleteTopic("b");
  await cluster.clock.settle();
  assert.equal(reads, 0);
});

test("the counts of each broker equal a recount after creations, moves, deletions and a snapshot", async () => {
  const { cluster, one } = await withTopics("a", "b");
  const check = (): void => {
    const partitions = one.view.topics().flatMap(({ assignments }) => assignments);
    const targets = partitions.map(finalBrokers);
    for (const { nodeId } of one.view.brokers()) {
      assert.deepEqual(one.view.loadOf(nodeId), {
        replicas: targets.filter((target) => target.includes(nodeId)).length,
        preferredLeaders: targets.filter(([first]) => first === nodeId).length,
      });
      assert.equal(
        one.machine.state.sections.topics.counts.hasPartitionsOn(nodeId),
        targets.flat().includes(nodeId) || partitions.flatMap(everyReplica).some((each) => each.nodeId === nodeId),
      );
    }
  };
  await one.controller.updateTopic("a", { partitions: 3 });
  const { metadataReplicaId } = await one.controller.registerBroker(broker(4), NEWEST_FEATURE_LEVEL);
  await cluster.boot(broker(4), metadataReplicaId);
  check();
  await one.controller.updateTopic("b", { replicas: 4 });
  check();
  await cluster.elect(id(2), node(1));
  for (let round = 0; round < 10; round++) await cluster.clock.advance(200).then(check);
  assert.equal(one.view.topic("b")?.assignments[0]?.replicas.length, 4);
  one.machine.restore(one.machine.snapshot());
  check();
  const { topicId } = one.view.topic("b") ?? assert.fail();
  assert.equal(one.view.topicWithId(topicId)?.name, "b");
  await one.controller.deleteTopic("b");
  check();
  assert.equal(one.view.topicWithId(topicId), undefined);
});

test("a long plan of moves yields, and skips the partitions that were deleted or moved meanwhile", async () => {
  const { cluster, one } = await withTopics("deleted", "moved", "recreated", "unchanged");
  const target = (one.view.topic("moved")?.assignments.flatMap(finalBrokers) ?? []).toReversed();
  const planned = one.view.topics().map(({ name }) => ({ topic: name, partition: 0, target }));
  function* plan(): Sliced<typeof planned> {
    for (let step = 0; step < 20_000; step++) yield;
    return planned;
  }
  const moves = currentPlan({ ...one, hasRoom: () => true }, plan());
  await one.controller.deleteTopic("deleted");
  await one.controller.deleteTopic("recreated");
  await one.controller.createTopic({ name: "recreated" });
  await one.controller.startMoves([{ topic: "moved", partition: 0, target }]);
  await cluster.clock.settle();
  assert.deepEqual(await moves, planned.slice(-1));
});
