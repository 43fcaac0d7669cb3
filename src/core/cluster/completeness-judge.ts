/** Decides from the brokers' reports which replicas are complete. */

import type { ReplicaCondition } from "../../base/cluster/replica-condition.ts";
import type { LogIndex, NodeId, ReplicaSetId, Term } from "../../base/ids.ts";
import { type Sliced, scan } from "../../base/scheduler/sliced.ts";
import type { CompletenessReport, IncompleteReplica, OwnReplica, Quorums } from "./completeness.ts";

export interface ReplicaSetMembers {
  readonly replicaSetId: ReplicaSetId;
  readonly nodeIds: readonly NodeId[];
}

/**
 * The term and the commit index that a leader had when it first reported in a survey. A complete replica is in this
 * term and has all entries up to this log index.
 */
interface Goal {
  readonly term: Term;
  readonly committed: LogIndex;
}
export type Goals = Map<ReplicaSetId, Goal>;

interface Reported {
  readonly nodeId: NodeId;
  readonly replica: OwnReplica;
}

/** The reports of the brokers in one round of a survey, grouped by replica set. */
export class Reports {
  readonly #from = new Set<NodeId>();
  readonly #own = new Map<ReplicaSetId, Reported[]>();
  readonly #lagging = new Map<ReplicaSetId, IncompleteReplica[]>();

  *add(nodeId: NodeId, { own, lagging }: CompletenessReport): Sliced<void> {
    this.#from.add(nodeId);
    yield* scan(own, (replica) => this.#own.getOrInsert(replica.replicaSetId, []).push({ nodeId, replica }));
    yield* scan(lagging, (replica) => this.#lagging.getOrInsert(replica.replicaSetId, []).push(replica));
  }

  has(from: NodeId): boolean {
    return this.#from.has(from);
  }
  own(id: ReplicaSetId): readonly Reported[] {
    return this.#own.get(id) ?? [];
  }
  lagging(id: ReplicaSetId): readonly IncompleteReplica[] {
    return this.#lagging.get(id) ?? [];
  }
}

export interface Evidence {
  readonly reports: Reports;
  /**
   * The goal of each replica set in this survey. A goal does not change within a term. If it followed the commit index,
   * replicas might never reach it under load.
   */
  readonly goals: Goals;
  readonly isAlive: (nodeId: NodeId) => boolean;
}

/**
 * Returns the replicas of the given replica sets that are not known to be complete. Adds the goals of new terms to
 * `evidence.goals`.
 */
export function* judge(sets: readonly ReplicaSetMembers[], evidence: Evidence): Sliced<IncompleteReplica[]> {
  const { reports, goals } = evidence;
  const incomplete: IncompleteReplica[] = [];
  yield* scan(sets, ({ replicaSetId, nodeIds }) => {
    const replicas = reports.own(replicaSetId);
    const goal = goalOf(replicaSetId, replicas, goals);
    for (const nodeId of nodeIds) {
      const replica = replicas.find((reported) => reported.nodeId === nodeId)?.replica;
      const lag = reports.lagging(replicaSetId).find((other) => other.nodeId === nodeId);
      const condition =
        ownCondition(nodeId, replica, evidence) ??
        conditionInSet(replica, lag, goal) ??
        (isFullyReported(nodeIds, evidence) ? "leaderless" : "unknown");
      if (condition !== "complete")
        incomplete.push({ replicaSetId, nodeId, condition, missing: condition === "down" ? undefined : lag?.missing });
    }
  });
  return incomplete;
}

/** Returns the replica's problem if it can be seen without the leader's report, otherwise undefined. */
function ownCondition(
  nodeId: NodeId,
  replica: OwnReplica | undefined,
  { reports, isAlive }: Evidence,
): ReplicaCondition | undefined {
  if (!isAlive(nodeId)) return "down";
  if (!reports.has(nodeId)) return "unknown";
  return replica === undefined || replica.condition === "complete" ? undefined : replica.condition;
}

function conditionInSet(
  replica: OwnReplica | undefined,
  lag: IncompleteReplica | undefined,
  goal: Goal | undefined,
): ReplicaCondition | undefined {
  if (goal === undefined) return undefined;
  // Only the leader's report can contain these two conditions.
  if (lag?.condition === "joining" || lag?.condition === "snapshot") return lag.condition;
  if (replica === undefined) return "absent";
  return replica.term === goal.term && replica.match >= goal.committed ? "complete" : "behind";
}

/** Whether every live broker of a replica set has reported. If not, the missing report may be that of the leader. */
const isFullyReported = (nodeIds: readonly NodeId[], { reports, isAlive }: Evidence): boolean =>
  nodeIds.every((nodeId) => !isAlive(nodeId) || reports.has(nodeId));

/**
 * Returns the goal of a replica set. Adds it to `goals` first if the leader has a new term. Returns undefined if the
 * reports do not prove which replica is the newest leader.
 */
function goalOf(replicaSetId: ReplicaSetId, replicas: readonly Reported[], goals: Goals): Goal | undefined {
  // A leader may have gone on since its followers were parked.
  const [leader] = replicas
    .flatMap(({ replica }) => (isNewest(replica, replicas) ? replica : []))
    .sort((a, b) => (b.leading?.committed ?? 0) - (a.leading?.committed ?? 0));
  if (leader?.leading === undefined) return undefined;
  const { term, leading } = leader;
  const known = goals.get(replicaSetId);
  if (known?.term === term) return known;
  const goal = { term, committed: leading.committed };
  goals.set(replicaSetId, goal);
  return goal;
}

/**
 * Whether the replica is a leader, and the reports prove that no later term has a leader. A leader of a later term
 * would need the votes of R voters, which would then be in that term. This is impossible if more than N − R voters are
 * still in this replica's term.
 */
function isNewest({ leading, term }: OwnReplica, replicas: readonly Reported[]): boolean {
  if (leading === undefined) return false;
  const { voters, readQuorum } = leading;
  return (
    replicas.filter(({ replica }) => replica.term === term && voters.includes(replica.replicaId)).length >
    voters.length - readQuorum
  );
}

/**
 * Returns the quorums of the leader of a set or, without a leader, those of the newest configuration of its replicas.
 * Undefined if none reports its quorums.
 */
export function quorumsInEffect(replicas: readonly Pick<Reported, "replica">[]): Quorums | undefined {
  const leaders = replicas.filter(({ replica }) => replica.leading !== undefined && replica.quorums !== undefined);
  const [newest] = (leaders.length > 0 ? leaders : replicas)
    .flatMap(({ replica }) => replica.quorums ?? [])
    // A replica that is still empty has no voters.
    .filter((quorums) => quorums.replicas > 0)
    .sort((a, b) => b.basis - a.basis || Number(a.isChanging) - Number(b.isChanging));
  return newest && { replicas: newest.replicas, writeQuorum: newest.writeQuorum, readQuorum: newest.readQuorum };
}
