import type { NodeId, ReplicaSetId, Term } from "../../base/ids.ts";
import type { LocalReplica } from "./replica.ts";

/** A broker's report on whether it leads a replica set. */
export interface LeadershipClaim {
  readonly replicaSetId: ReplicaSetId;
  readonly term: Term;
  readonly leads: boolean;
}

export interface ClaimsOf {
  readonly broker: NodeId;
  readonly claims: readonly LeadershipClaim[];
  /** Whether `claims` contains every replica set that the broker leads. If not, it contains only the changes. */
  readonly isComplete: boolean;
}

/**
 * Returns the sleeping followers whose leader was on the given broker, but has resigned according to that broker's
 * report. A sleeping follower gets no heartbeats, so it cannot notice the resignation by itself. Followers that get
 * ticks notice it when the heartbeats stop.
 */
export function orphansOf(
  replicas: ReadonlyMap<ReplicaSetId, LocalReplica>,
  { broker, claims, isComplete }: ClaimsOf,
): Set<LocalReplica> {
  const orphans = new Set<LocalReplica>();
  if (isComplete)
    for (const replica of replicas.values()) if (isSleepingFollowerOf(replica, broker)) orphans.add(replica);
  for (const { replicaSetId, leads } of claims) {
    const replica = replicas.get(replicaSetId);
    if (replica === undefined) continue;
    if (leads) orphans.delete(replica);
    else if (isSleepingFollowerOf(replica, broker)) orphans.add(replica);
  }
  return orphans;
}

const isSleepingFollowerOf = (replica: LocalReplica, leader: NodeId): boolean =>
  !replica.ticking && replica.role !== "leader" && replica.leader?.nodeId === leader;
