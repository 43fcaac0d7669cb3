import { METADATA_REPLICA_SET, type ReplicaId, type ReplicaSetId, replicaId, replicaSetId } from "../../../base/ids.ts";
import type { FoundingRecord } from "../formation/cluster-membership.ts";
import type { MetadataSection } from "./metadata-section.ts";

/**
 * Counters for the ids of replicas and replica sets. They never decrease, so no id is used twice.
 *
 * The counter for replica sets also shows whether the replica set of a partition was deleted, even to a broker with old
 * metadata. If the id of the set is below the counter and belongs to no partition, the set was deleted permanently. If
 * the id is at or above the counter, newer metadata may contain the set. The counter for replicas shows in the same way
 * whether a replica has moved away.
 */
export class ReplicaIds implements MetadataSection {
  #nextReplicaId: number;
  #nextReplicaSetId = METADATA_REPLICA_SET + 1;

  constructor({ founders }: FoundingRecord) {
    this.#nextReplicaId = Math.max(...founders.map((founder) => founder.replicaId)) + 1;
  }

  readonly commands = {};

  newReplicaId(): ReplicaId {
    return replicaId(this.#nextReplicaId++);
  }

  newReplicaSetId(): ReplicaSetId {
    return replicaSetId(this.#nextReplicaSetId++);
  }

  wasAssigned(id: ReplicaSetId): boolean {
    return id < this.#nextReplicaSetId;
  }

  wasReplicaAssigned(id: ReplicaId): boolean {
    return id < this.#nextReplicaId;
  }

  save(): { readonly nextReplicaId: number; readonly nextReplicaSetId: number } {
    return { nextReplicaId: this.#nextReplicaId, nextReplicaSetId: this.#nextReplicaSetId };
  }

  restore({ nextReplicaId, nextReplicaSetId }: ReturnType<ReplicaIds["save"]>): void {
    this.#nextReplicaId = nextReplicaId;
    this.#nextReplicaSetId = nextReplicaSetId;
  }
}
