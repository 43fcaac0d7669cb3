import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("cluster");

export const clusterMutants: readonly Mutant[] = [
  mutant("rule 1: W + R = N is accepted", ["base/topics/quorum-settings.ts", "if (w + r <= n)", "if (w + r < n)"]),
  mutant("rule 7: a wiped disk keeps its replica ids", [
    "core/cluster/metadata/partitions.ts",
    "replica.nodeId === nodeId ? { replicaId: ids.newReplicaId(), nodeId } : replica",
    "replica",
  ]),
  leftTo(
    "test/core/cluster/formation/formation.test.ts",
    mutant("a founder creates the cluster without waiting for the others", [
      "core/cluster/formation/formation-plan.ts",
      'if (missing.length > 0)\n        return { kind: "wait", why: `no answer',
      'if (missing.length > peers.length)\n        return { kind: "wait", why: `no answer',
    ]),
  ),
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
  leftTo(
    "test/core/cluster/metadata/feature-level.test.ts",
    mutant("the feature level rises above the level of a broker", [
      "core/cluster/controller/brokers-admin.ts",
      "supported >= featureLevel",
      "supported > 0",
    ]),
  ),
  leftTo(
    "test/core/cluster/metadata/feature-level.test.ts",
    mutant("a broker below the feature level of the cluster joins", [
      "core/cluster/controller/brokers-admin.ts",
      "if (featureLevel < view.featureLevel)",
      "if (featureLevel < 0)",
    ]),
  ),
  mutant("each founder creates a cluster", [
    "core/cluster/formation/formation-plan.ts",
    "if (self.nodeId !== lowest)",
    "if (false)",
  ]),
  leftTo(
    "test/core/cluster/own-leaderships.test.ts",
    mutant("a leader that ends before it serves tells nobody", [
      "core/cluster/own-leaderships.ts",
      " ?? this.#elected.get(replicaSetId)",
      "",
    ]),
  ),
  leftTo(
    "test/core/cluster/reconciler-order.test.ts",
    mutant("replicas start before the reconciler knows the disk", [
      "core/cluster/reconciler.ts",
      "if (this.#knowsDisk)",
      "if (true)",
    ]),
  ),
  leftTo(
    "test/core/cluster/reconciler.test.ts",
    mutant("a restarted broker ignores which replicas the others wait for", [
      "core/cluster/reconciler.ts",
      "this.#options.takeAwaited?.() ?? ",
      "",
    ]),
  ),
  leftTo(
    "test/core/cluster/leader-balancer.test.ts",
    mutant("leaderships return to a broker that still opens its replicas", [
      "core/cluster/leader-balancer.ts",
      " && !starting.has(preferred)",
      "",
    ]),
  ),
  leftTo(
    "test/core/cluster/local-view.test.ts",
    mutant("a leader counts as serving when a follower names it", [
      "core/cluster/leader-table.ts",
      "this.hint(replicaSetId, ",
      "this.claim(replicaSetId, ",
    ]),
  ),
  leftTo(
    "test/core/cluster/metadata/sliced-snapshots.test.ts",
    mutant("a snapshot of the metadata shows commands after its index", [
      "core/cluster/metadata/metadata-machine.ts",
      "runSliced(lane, slices)",
      "runSliced(lane, this.state.snapshotInSlices())",
    ]),
  ),
];
