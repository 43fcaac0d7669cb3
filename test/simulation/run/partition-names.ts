import { METADATA_REPLICA_SET, type ReplicaSetId } from "../../../src/base/ids.ts";
import type { MetadataMachine } from "../../../src/core/cluster/metadata/metadata-machine.ts";

/** The names of all partitions that ever existed. A topic that is created again has new replica sets. */
export class PartitionNames {
  readonly #names = new Map<ReplicaSetId, string>();

  /** Learns the names from the metadata of a broker whenever it changes. */
  watch(machine: MetadataMachine): void {
    machine.watch(() => {
      for (const { name, assignments } of machine.state.sections.topics.all.values()) {
        for (const { replicaSetId, partition } of assignments) this.#names.set(replicaSetId, `${name}/${partition}`);
      }
    });
  }

  /** Returns `topic/partition`, if it is known. */
  get(id: ReplicaSetId): string | undefined {
    return this.#names.get(id);
  }

  /** Describes a replica set in reports. */
  describe(id: ReplicaSetId): string {
    const name = id === METADATA_REPLICA_SET ? "cluster metadata" : this.#names.get(id);
    return name === undefined ? `replica set ${id}` : `${name} (replica set ${id})`;
  }
}
