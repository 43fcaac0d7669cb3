import { METADATA_REPLICA_SET, type ReplicaSetId } from "../../base/ids.ts";

/** The kind of data in the log of a replica set. It determines the state machine that applies the log. */
export type ReplicaSetKind = "metadata" | "partition";

/**
 * Returns the kind of a replica set. The id alone determines the kind, because a broker opens the replicas on its disk
 * while its cluster metadata may still be out of date. A new kind therefore needs its own range of ids.
 */
export const replicaSetKind = (id: ReplicaSetId): ReplicaSetKind =>
  id === METADATA_REPLICA_SET ? "metadata" : "partition";
