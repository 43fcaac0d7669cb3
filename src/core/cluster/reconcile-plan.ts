/**
 * Decides whether a broker starts or removes a replica, and how the configuration of a replica set changes. The
 * functions are pure. `reconciler.ts` carries out their decisions.
 */
import type { NodeId, ReplicaId } from "../../base/ids.ts";
import { limits } from "../../base/limits.ts";
import type { Configuration, Member } from "../replica/replica-ports.ts";
import type { TargetConfiguration } from "./metadata/metadata-state.ts";

export interface ReplicaSituation {
  /** The replica that the metadata assigns to this broker; undefined if there is none. */
  readonly assigned: ReplicaId | undefined;
  /** The replica on this broker's disk; undefined if there is none. */
  readonly stored: ReplicaId | undefined;
  readonly running: boolean;
  /**
   * Whether the metadata proves that the replica set was deleted, or that the stored replica has moved away. A set that
   * is only missing may be new, because the metadata may be old.
   */
  readonly deleted: boolean;
  /** Whether this broker's replica of the cluster metadata has caught up. */
  readonly fresh: boolean;
}

export type ReplicaAction = "none" | "start" | "remove" | "wait";

/**
 * Returns the next action for this broker's replica. The action is `remove` only if the metadata proves that it is not
 * needed, and a blank replica is created only if the metadata is fresh. After a restart, the metadata is old for a
 * while: it may lack the broker's newest replicas and still contain former ones. If a replica were deleted or created
 * again because of old metadata, it would forget its votes.
 */
export function planReplica({ assigned, stored, running, deleted, fresh }: ReplicaSituation): ReplicaAction {
  if (deleted) return stored === undefined ? "none" : "remove";
  if (assigned === undefined) return "none";
  if (stored === assigned) return running ? "none" : "start";
  // Replica ids are assigned in ascending order, so the replica on disk is newer than this metadata.
  if (stored !== undefined && stored > assigned) return "none";
  return fresh ? "start" : "wait";
}

export type ConfigurationPlan =
  | { readonly kind: "done" }
  /** Nothing can be done yet, because a new replica has not caught up or another change is in progress. */
  | { readonly kind: "wait" }
  | { readonly kind: "reconfigure"; readonly target: TargetConfiguration };

/**
 * Plans the next step from the present configuration to the target. A new replica that will vote is a learner until it
 * has caught up. Then it replaces the former replica of its broker. Until then, the former replica stays a voter, even
 * if its disk is lost. If the new replica voted before it had the committed entries, a candidate without them could win
 * an election. The consensus core changes the voters through a joint configuration.
 *
 * After a recovery, a set does not wait for brokers that are still lost (`lost-broker.ts`) once the other replicas are
 * enough for its quorums. Their replicas then count like those of any broker that is down.
 */
export function planConfiguration(
  current: Configuration,
  goal: TargetConfiguration,
  isCaughtUp: (replica: ReplicaId) => boolean,
  isLost: (broker: NodeId) => boolean = () => false,
): ConfigurationPlan {
  if (current.incoming !== undefined) return { kind: "wait" };
  // Each replica is checked only once, because a check that ends a round of `LearnerCatchUp` begins the next one.
  const ready = goal.voters.filter((member) => includes(current.voters, member) || isCaughtUp(member.replicaId));
  const isEnoughReady = ready.length >= Math.max(goal.w, goal.r);
  const next = nextVoters(
    current,
    goal,
    (member) => includes(ready, member) || (isLost(member.nodeId) && isEnoughReady),
  );
  // A former replica may be on a lost disk. Quorums that need it would stop the set for good.
  const hasQuorums = next.filter((member) => includes(goal.voters, member)).length >= Math.max(goal.w, goal.r);
  const voters = hasQuorums || next.length === current.voters.length ? next : current.voters;
  const late = goal.voters.filter((member) => !includes(voters, member));
  const learners = [...late, ...goal.learners.filter((member) => !includes(voters, member))];
  // W and R are chosen for a certain number of voters. With another number, they could be unsafe or invalid.
  const quorums = hasQuorums && voters.length === goal.voters.length ? goal : current;
  const target = { voters, w: quorums.w, r: quorums.r, learners };
  if (!equal(current, target) || (current.basis ?? 0) < (goal.basis ?? 0)) return { kind: "reconfigure", target };
  return late.length === 0 ? { kind: "done" } : { kind: "wait" };
}

/**
 * Adapts a plan that takes the vote from the leader. A leader that removes itself leaves its followers waiting for an
 * election. It therefore first adds the new voters beside itself, and then hands its leadership to one of them, which
 * removes it. With one more voter, R rises by one, so that the quorums stay valid.
 */
export function planExit(
  plan: ConfigurationPlan,
  current: Configuration,
  leader: ReplicaId,
): ConfigurationPlan | { readonly kind: "hand-over"; readonly candidates: readonly Member[] } {
  const self = current.voters.find(({ replicaId }) => replicaId === leader);
  if (plan.kind !== "reconfigure" || self === undefined || includes(plan.target.voters, self)) return plan;
  const { voters, learners, w, r } = plan.target;
  const candidates = voters.filter((member) => includes(current.voters, member));
  if (candidates.length === voters.length) return { kind: "hand-over", candidates };
  if (voters.length === limits.replicasPerPartition)
    return candidates.length > 0 ? { kind: "hand-over", candidates } : plan;
  return {
    kind: "reconfigure",
    target: {
      voters: [...voters, self],
      w,
      r: r + 1,
      learners: learners.filter(({ replicaId }) => replicaId !== leader),
    },
  };
}

/** Returns the voters for the next step. A broker's former replica stays a voter until the new replica may vote. */
function nextVoters(current: Configuration, goal: TargetConfiguration, mayVote: (member: Member) => boolean): Member[] {
  const voters: Member[] = [];
  for (const member of goal.voters) {
    const voter = mayVote(member) ? member : current.voters.find((present) => present.nodeId === member.nodeId);
    // If the broker has no former replica, there would be one voter too few. All present voters therefore stay until
    // the new replica has caught up.
    if (voter === undefined) return [...current.voters];
    voters.push(voter);
  }
  return voters;
}

const equal = (a: TargetConfiguration, b: TargetConfiguration): boolean =>
  a.w === b.w && a.r === b.r && sameMembers(a.voters, b.voters) && sameMembers(a.learners, b.learners);

const sameMembers = (a: readonly Member[], b: readonly Member[]): boolean =>
  a.length === b.length && a.every((member) => includes(b, member));

const includes = (members: readonly Member[], { replicaId }: Member): boolean =>
  members.some((member) => member.replicaId === replicaId);
