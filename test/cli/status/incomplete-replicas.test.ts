import assert from "node:assert/strict";
import { test } from "node:test";
import {
  isComplete,
  metadataNote,
  missingInCluster,
  missingInTopic,
} from "../../../src/cli/status/incomplete-replicas.ts";
import type { ClusterDescription, ReplicaCondition, TopicDescription } from "../../../src/client/index.ts";

type Broker = ClusterDescription["brokers"][number];

const clusterOf = (
  brokers: readonly Partial<Broker>[],
  change: Partial<ClusterDescription> = {},
): ClusterDescription => ({
  clusterId: "a-cluster",
  controllerNodeId: 1,
  topics: 1,
  partitions: 4,
  leaderlessPartitions: 0,
  movingPartitions: 0,
  underReplicatedPartitions: 0,
  featureLevel: 11,
  incompleteReplicas: brokers.reduce((sum, { incompleteReplicas = 0 }) => sum + incompleteReplicas, 0),
  incomplete: [],
  brokers: brokers.map((broker, at) => ({
    ...{
      nodeId: at + 1,
      address: "",
      peerAddress: "",
      rack: "",
      alive: true,
      state: "active" as const,
      incarnation: "",
      replicas: 4,
      leaders: 1,
      incompleteReplicas: 0,
      conditions: [],
    },
    ...broker,
  })),
  ...change,
});

test("a cluster is complete only if every replica is known to be complete", () => {
  assert.deepEqual(missingInCluster(clusterOf([{}, {}])), []);
  assert.equal(isComplete(clusterOf([{}, {}])), true);
  assert.equal(isComplete(clusterOf([{}, { incompleteReplicas: 1, conditions: ["unknown"] }])), false);
  assert.equal(isComplete(clusterOf([{}], { controllerNodeId: 0 })), false);
});

test("each broker with incomplete replicas has one line, with the remaining time if it is known", () => {
  const filling = {
    incompleteReplicas: 5,
    missingRecords: 40_000,
    missingBytes: 200 * 1024 ** 2,
    remainingMs: 170_000,
    conditions: ["joining"] as const,
  };
  assert.deepEqual(missingInCluster(clusterOf([{}, filling])), [
    "Broker 2: 5 replicas incomplete, 210 MB missing, about 3 min left (new, without a vote yet)",
  ]);
  const behind = { incompleteReplicas: 1, missingRecords: 3, missingBytes: 300, conditions: ["behind"] as const };
  const where = [{ topic: "orders", partition: 2, nodeId: 1, condition: "behind" as const }];
  assert.deepEqual(missingInCluster(clusterOf([behind], { incomplete: where })), [
    "Broker 1: 1 replica incomplete, 3 records missing (behind): orders/2",
  ]);
  const internal = where.map((replica) => ({ ...replica, topic: "$transactions" }));
  assert.match(missingInCluster(clusterOf([behind], { incomplete: internal })).join(), /: transaction coordinator 2$/);
});

test("more incomplete replicas than partitions are explained by the cluster metadata", () => {
  assert.match(metadataNote(clusterOf([{}, { incompleteReplicas: 5 }])).join(), /replica of the cluster metadata/);
  assert.deepEqual(metadataNote(clusterOf([{}, { incompleteReplicas: 4 }])), []);
});

test("the incomplete replicas of a topic are added up for each broker, and unknown ones are not called incomplete", () => {
  const at = (...conditions: ReplicaCondition[]) => ({
    ...{ partition: 0, replicas: [1, 2], leader: 1, term: 1 },
    replicaStates: conditions.map((condition, index) => ({
      nodeId: index + 1,
      condition,
      missingRecords: 2,
      missingBytes: 20,
    })),
  });
  const topic = {
    partitionStates: [at("complete", "behind"), at("complete", "joining"), at("unknown", "complete")],
  } as unknown as TopicDescription;
  assert.deepEqual(missingInTopic(topic), [
    "Broker 1: 1 replica, 2 records missing (unknown: a broker did not answer)",
    "Broker 2: 2 replicas incomplete, 4 records missing (behind; new, without a vote yet)",
  ]);
});
