/**
 * The conditions of a replica: `complete`, or the reason why the replica may not be complete. The position in this
 * list, counted from 1, is the number in `quire.v1.ReplicaCondition`.
 */
export const replicaConditions = [
  /**
   * The replica has everything that was committed when its condition was requested, and takes part in votes if it is a
   * voter.
   */
  "complete",
  /** The replica lacks committed entries, or has not confirmed yet that it has all of them. */
  "behind",
  /** The replica needs entries that its leader's log no longer contains, and receives a snapshot first. */
  "snapshot",
  /**
   * The replica is new in its replica set and has no vote yet. Until it has a vote, it does not replace a lost replica.
   */
  "joining",
  /** The broker has not opened the replica yet, or cannot open it. */
  "absent",
  /**
   * The end of the replica's log may be lost through damage or a power failure, and the other replicas have not shown
   * yet what is missing.
   */
  "doubt",
  /** The replica stopped because of an error. It starts again at the latest when its broker restarts. */
  "failed",
  /** The replica's broker is not running or cannot be reached. */
  "down",
  /** The replica set has no leader, or a leader that no quorum confirms. */
  "leaderless",
  /** The condition is unknown, for example because a broker did not answer. */
  "unknown",
] as const;
export type ReplicaCondition = (typeof replicaConditions)[number];

export const conditionNumber = (condition: ReplicaCondition): number => replicaConditions.indexOf(condition) + 1;

/** Returns the condition with this number, or `unknown` if `replicaConditions` has none. */
export const conditionOfNumber = (number: number): ReplicaCondition => replicaConditions[number - 1] ?? "unknown";
