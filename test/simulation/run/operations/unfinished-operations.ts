import { METADATA_REPLICA_SET } from "../../../../src/base/ids.ts";
import { MetadataMachine } from "../../../../src/core/cluster/metadata/metadata-machine.ts";
import type { MetadataSections } from "../../../../src/core/cluster/metadata/metadata-sections.ts";
import type { SimBroker } from "../sim-broker.ts";

/** Returns the newest metadata that a running broker has applied. */
export function newestMetadata(brokers: readonly SimBroker[]): MetadataSections | undefined {
  const replicas = brokers.flatMap(({ replicas }) => replicas?.get(METADATA_REPLICA_SET) ?? []);
  const [newest] = replicas.sort((a, b) => b.appliedIndex - a.appliedIndex);
  return newest?.machine instanceof MetadataMachine ? newest.machine.state.sections : undefined;
}

/**
 * Returns why the changes to the cluster are not complete; undefined if nothing moves, no broker leaves, and each
 * broker has exactly its replicas, open or parked.
 */
export function whyOperationsUnfinished(brokers: readonly SimBroker[]): string | undefined {
  const metadata = newestMetadata(brokers);
  if (metadata === undefined) return "no broker has the metadata";
  for (const id of metadata.topics.moving)
    return `replica set ${id} moves: ${JSON.stringify(metadata.topics.partitionOf(id)?.partition)}`;
  const partitions = [...metadata.topics.all.values()].flatMap(({ assignments }) => assignments);
  for (const { nodeId, state } of metadata.brokers.all.values())
    if (state === "leaving") return `broker ${nodeId} is still leaving`;
  for (const { nodeId, isOff, replicas } of brokers) {
    if (isOff) continue;
    if (!metadata.brokers.all.keys().some((member) => member === nodeId))
      return `broker ${nodeId} runs and is no member`;
    const assigned = partitions.flatMap((partition) =>
      partition.replicas.filter((replica) => replica.nodeId === nodeId),
    );
    const held = [...(replicas?.all() ?? []), ...(replicas?.parked.all() ?? [])].filter(
      ({ replicaSetId }) => replicaSetId !== METADATA_REPLICA_SET,
    );
    const [expected, actual] = [assigned, held].map((list) => String(list.map(({ replicaId }) => replicaId).sort()));
    if (expected !== actual) return `broker ${nodeId} has replicas ${actual}, and the metadata assigns it ${expected}`;
  }
  return undefined;
}
