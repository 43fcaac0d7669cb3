import { leftTo, type Mutant, mutantsOf } from "./mutant.js";

const mutant = mutantsOf("cluster");

export const clusterMutants: readonly Mutant[] = [
  mutant("rule 1: W + R = N is accepted", ["base/topics/quorum-settings.js", "if (w + r <= n)", "if (w + r < n)"]),
  mutant("rule 7: a wiped disk keeps its replica ids", [
    "core/cluster/metadata/partitions.js",
    "replica.nodeId === nodeId ? { replicaId: ids.newReplicaId(), nodeId } : replica",
    "replica",
  ]),
  mutant("a founder creates the cluster without waiting for the others", [
    "core/cluster/formation/formation-plan.js",
    'if (missing.length > 0)\n        return { kind: "wait", why: `no answer',
    'if (missing.length > peers.length)\n        return { kind: "wait", why: `no answer',
  ]),
  mutant("a broker uses its own clock as cluster time", [
    "core/cluster/cluster-time.js",
    "majority: () => lowerMedian(known)",
    "majority: () => ownOffsetMs",
  ]),
  leftTo(
    "test/core/cluster/metadata/feature-level.test.ts",
    mutant("the feature level rises above the level of a broker", [
      "core/cluster/controller/brokers-admin.js",
      "supported >= featureLevel",
      "supported > 0",
    ]),
  ),
  leftTo(
    "test/core/cluster/metadata/feature-level.test.ts",
    mutant("a broker below the feature level of the cluster joins", [
      "core/cluster/controller/brokers-admin.js",
      "if (featureLevel < view.featureLevel)",
      "if (featureLevel < 0)",
    ]),
  ),
  mutant("each founder creates a cluster", [
    "core/cluster/formation/formation-plan.js",
    "if (self.nodeId !== lowest)",
    "if (false)",
  ]),
];
