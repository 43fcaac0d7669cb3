import assert from "node:assert/strict";
import { test } from "node:test";
import { MetadataCache } from "../../../src/client/connection/metadata-cache.ts";
import { FakeClock } from "../../support/fake-clock.ts";

test("a leader with a lower term never replaces one with a higher term", () => {
  const cache = new MetadataCache(new FakeClock());
  const report = (leaderNodeId: number, term: number, topicId = "id"): void =>
    cache.applyDelta({
      brokers: [1, 2, 3].map((nodeId) => ({ nodeId, address: `b${nodeId}`, rack: "", alive: true })),
      topics: [
        {
          name: "t",
          topicId,
          batchBytesMax: 0,
          growths: [],
          partitions: [{ partition: 0, leaderNodeId, term, replicaNodeIds: [1, 2, 3] }],
        },
      ],
      deletedTopics: [],
      controllerNodeId: 1,
      featureLevel: 11,
      partitions: [],
    });
  report(1, 5);
  report(2, 4);
  assert.equal(cache.leader("t", 0)?.address, "b1");
  report(0, 5);
  assert.equal(cache.leader("t", 0)?.address, "b1");
  assert.equal(cache.applyHint("t", 0, { nodeId: 3, term: 6, address: "b3", topicId: "id" }), true);
  assert.equal(cache.applyHint("t", 0, { nodeId: 3, term: 6, address: "b3", topicId: "id" }), false);
  report(1, 5);
  assert.equal(cache.leader("t", 0)?.address, "b3");
  report(0, 7);
  assert.equal(cache.leader("t", 0), undefined);
  // The terms of a new topic with the same name begin again.
  report(2, 1, "other");
  assert.equal(cache.leader("t", 0)?.address, "b2");
  // A broker that still has the former topic cannot hide the leaders of the new one.
  assert.equal(cache.applyHint("t", 0, { nodeId: 3, term: 6, address: "b3", topicId: "id" }), false);
  assert.equal(cache.leader("t", 0)?.address, "b2");
  // A hint may name no id.
  assert.equal(cache.applyHint("t", 0, { nodeId: 1, term: 2, address: "b1", topicId: "" }), true);
});

test("a delta changes only its own partitions, and none of another topic with the same name", () => {
  const cache = new MetadataCache(new FakeClock());
  const led = (partition: number, leaderNodeId: number, term: number) => ({
    partition,
    leaderNodeId,
    term,
    replicaNodeIds: [1, 2],
  });
  const brokers = [1, 2].map((nodeId) => ({ nodeId, address: `b${nodeId}`, rack: "", alive: true }));
  const topic = { name: "t", topicId: "id", batchBytesMax: 0, growths: [], partitions: [led(0, 1, 1), led(1, 1, 1)] };
  const unchanged = { brokers: [], topics: [], deletedTopics: [], controllerNodeId: 1, featureLevel: 11 };
  cache.applySnapshot({
    clusterId: "c",
    controllerNodeId: 1,
    featureLevel: 11,
    brokers,
    topics: [topic],
    limits: null,
    answeredByNodeId: 1,
    moreTopics: false,
  });
  cache.applyDelta({ ...unchanged, partitions: [{ topic: "t", topicId: "id", partitions: [led(1, 2, 2)] }] });
  cache.applyDelta({ ...unchanged, partitions: [{ topic: "t", topicId: "former", partitions: [led(0, 2, 9)] }] });
  cache.applyDelta({ ...unchanged, partitions: [{ topic: "unknown", topicId: "id", partitions: [led(0, 2, 9)] }] });
  assert.deepEqual([cache.leader("t", 0)?.address, cache.leader("t", 1)?.address], ["b1", "b2"]);
});

test("a snapshot without a topic removes it, unless it is only known from a lookup", () => {
  const cache = new MetadataCache(new FakeClock());
  const topic = { name: "t", topicId: "id", batchBytesMax: 0, growths: [], partitions: [] };
  const snapshot = (topics: (typeof topic)[]): void =>
    cache.applySnapshot({
      clusterId: "c",
      controllerNodeId: 1,
      featureLevel: 11,
      brokers: [],
      topics,
      limits: null,
      answeredByNodeId: 1,
      moreTopics: false,
    });
  cache.learn(topic);
  snapshot([]);
  assert.ok(cache.topic("t"));
  snapshot([topic]);
  snapshot([]);
  assert.equal(cache.topic("t"), undefined);
});

test("an incomplete snapshot removes no topics that sort after its last one", () => {
  const cache = new MetadataCache(new FakeClock());
  const topics = ["a", "b", "c"].map((name) => ({
    name,
    topicId: name,
    batchBytesMax: 0,
    growths: [],
    partitions: [],
  }));
  const snapshot = {
    clusterId: "c",
    controllerNodeId: 1,
    featureLevel: 11,
    brokers: [],
    limits: null,
    answeredByNodeId: 1,
  };
  cache.applySnapshot({ ...snapshot, topics, moreTopics: false });
  cache.applySnapshot({ ...snapshot, topics: topics.slice(1, 2), moreTopics: true });
  assert.deepEqual([cache.topic("a"), cache.topic("b")?.name, cache.topic("c")?.name], [undefined, "b", "c"]);
});

test("a snapshot removes a topic that was looked up long ago and has been in no snapshot since", () => {
  const clock = new FakeClock();
  const cache = new MetadataCache(clock);
  cache.learn({ name: "t", topicId: "id", batchBytesMax: 0, growths: [], partitions: [] });
  clock.advance(120_000);
  cache.applySnapshot({
    clusterId: "c",
    controllerNodeId: 1,
    featureLevel: 11,
    brokers: [],
    topics: [],
    limits: null,
    answeredByNodeId: 1,
    moreTopics: false,
  });
  assert.equal(cache.topic("t"), undefined);
});

test("a client chooses a connected follower in its rack, unless the leader is there", () => {
  const near = ({ leaderNodeId = 1, down = 0 }): string | undefined => {
    const cache = new MetadataCache(new FakeClock(), "b");
    const partitions = [{ partition: 0, leaderNodeId, term: 1, replicaNodeIds: [1, 3, 4] }];
    cache.applyDelta({
      brokers: ["a", "b", "b", "b"].map((rack, at) => ({
        nodeId: at + 1,
        address: `b${at + 1}`,
        rack,
        alive: at + 1 !== down,
      })),
      topics: [{ name: "t", topicId: "id", batchBytesMax: 0, growths: [], partitions }],
      deletedTopics: [],
      controllerNodeId: 1,
      featureLevel: 11,
      partitions: [],
    });
    return cache.nearFollower("t", 0);
  };
  assert.deepEqual([{}, { down: 3 }, { leaderNodeId: 4 }].map(near), ["b3", "b4", undefined]);
});
