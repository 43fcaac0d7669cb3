import type { Tolerance } from "../../base/topics/tolerance.ts";
import type { ReplicaCondition } from "../../client/index.ts";

export interface PartitionReplicas {
  readonly partition: number;
  readonly replicas: readonly { readonly nodeId: number; readonly condition: ReplicaCondition }[];
  /** The node id of the leader; 0 if the partition has no known leader. */
  readonly leader: number;
}

/** The failures that a partition survives in its present state. */
export interface CurrentTolerance {
  readonly partition: number;
  /** The brokers that have a replica of the partition and are down. */
  readonly down: readonly number[];
  /** The brokers that are not `down`, but whose replica is not known to be complete. Such a replica counts as down. */
  readonly incomplete: readonly number[];
  /** `unknown` if a broker does not report whether its replica is complete. */
  readonly state: "whole" | "degraded" | "stopped" | "unknown";
  /**
   * The number of further brokers, possibly including the leader, that may fail without stopping writes for longer than
   * an election. 0 if `state` is `stopped` or `unknown`.
   */
  readonly mayStillFail: number;
}

export function currentTolerance(partitions: readonly PartitionReplicas[], survives: Tolerance): CurrentTolerance[] {
  return partitions.map(({ partition, replicas, leader }) => {
    const nodesWhere = (holds: (condition: ReplicaCondition) => boolean): number[] =>
      replicas.filter(({ condition }) => holds(condition)).map(({ nodeId }) => nodeId);
    const down = nodesWhere((condition) => condition === "down");
    const incomplete = nodesWhere((condition) => condition !== "down" && condition !== "complete");
    const missing = down.length + incomplete.length;
    const isKnown = replicas.every(({ condition }) => condition !== "unknown");
    const isWritable = leader !== 0 && missing <= survives.downForWrites;
    return {
      partition,
      down,
      incomplete,
      state: !isKnown ? "unknown" : !isWritable ? "stopped" : missing > 0 ? "degraded" : "whole",
      mayStillFail: isKnown && isWritable ? Math.max(0, survives.downForElections - missing) : 0,
    };
  });
}
