/** What a crash does to the disks of the simulation. */
import { logIndex } from "../../../src/base/ids.ts";
import type { ModelCluster } from "./model-cluster.ts";
import type { ModelNode } from "./model-node.ts";
import type { SeededRandom } from "./seeded-random.ts";

/** Keeps any prefix of the unsynced entries. An unsynced truncation may be undone. */
export function loseUnsynced(random: SeededRandom, node: ModelNode): void {
  const { disk } = node;
  if (node.saves.length > 0 && random.oneIn(2))
    disk.hardState = node.saves[random.below(node.saves.length)] ?? disk.hardState;
  let common = 0;
  while (common < node.entries.length && disk.entries[common] === node.entries[common]) common++;
  // A checkpoint never goes beyond the synced log: above it, the entries from before a truncation may return.
  disk.checkpoint = logIndex(random.oneIn(2) ? disk.start.index : Math.min(node.applied, disk.start.index + common));
  if (node.installing !== undefined || random.oneIn(2)) return;
  disk.entries = node.entries.slice(0, common + random.below(node.entries.length - common + 1));
}

const quorumSetsOf = (cluster: ModelCluster) =>
  cluster.nodes.flatMap(({ core }) =>
    core ? [core.configuration, ...(core.configuration.incoming ? [core.configuration.incoming] : [])] : [],
  );

/** Whether fewer than W logs are damaged if this node's is. */
export function mayLose(cluster: ModelCluster, node: ModelNode): boolean {
  const covered = Math.min(...quorumSetsOf(cluster).map(({ w }) => w), 5) - 1;
  return cluster.damaged.has(node.id) || cluster.damaged.size < covered;
}

/** Whether a damaged replica votes in a set that cannot elect a leader without it. */
export const needsDoubtingVoter = (cluster: ModelCluster): boolean =>
  quorumSetsOf(cluster).some(
    ({ voters, w, r }) =>
      Math.max(w, r) === voters.length && voters.some(({ replicaId }) => cluster.damaged.has(replicaId)),
  );

/**
 * Tears the unacknowledged end of the log, or removes acknowledged entries if fewer than W logs are damaged already.
 */
export function damage(random: SeededRandom, cluster: ModelCluster, node: ModelNode): void {
  const { disk } = node;
  if (mayLose(cluster, node) && disk.entries.length > 0 && random.oneIn(2)) {
    const kept = random.below(disk.entries.length);
    cluster.damaged.set(node.id, [...(cluster.damaged.get(node.id) ?? []), ...disk.entries.slice(kept)]);
    disk.entries = disk.entries.slice(0, kept);
  }
  const end = disk.start.index + disk.entries.length;
  const from = logIndex(Math.min(end + 1, disk.doubt?.from ?? end + 1));
  disk.checkpoint = logIndex(Math.min(disk.checkpoint, end));
  const kind = disk.doubt?.kind === "damaged" || (cluster.damaged.has(node.id) && random.oneIn(2)) ? "damaged" : "torn";
  disk.doubt = { kind, from };
}
