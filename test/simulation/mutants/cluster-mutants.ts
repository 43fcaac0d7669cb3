import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("cluster");

export const clusterMutants: readonly Mutant[] = [
  mutant("rule 1: W + R = N is accepted", ["base/topics/quorum-settings.ts", "if (w + r <= n)", "if (w + r < n)"]),
  mutant("rule 7: a wiped disk keeps its replica ids", [
    "core/cluster/metadata/partitions.ts",
    "replica.nodeId === nodeId ? { replicaId: ids.newReplicaId(), nodeId } : replica",
    "replica",
  ]),
  mutant("the status believes the first broker that answers", [
    "client/admin/cluster-status.ts",
    "let views = await askEverybody(parts, limits);",
    "let views = [];",
  ]),
  mutant("a broker uses its own clock as cluster time", [
    "core/cluster/cluster-time.ts",
    "majority: () => lowerMedian(known)",
    "majority: () => ownOffsetMs",
  ]),
  mutant("each founder creates a cluster", [
    "core/cluster/formation/formation-plan.ts",
    "if (self.nodeId !== lowest)",
    "if (false)",
  ]),
];
