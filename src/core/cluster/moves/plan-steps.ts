/** Decides which moves take their next step. The functions are pure; `move-job.ts` proposes the steps. */
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import type { MoveStep } from "../metadata/moves.ts";
import { emptyBrokers, everyReplica, phaseOf, type StoredMove } from "../metadata/partition-move.ts";
import type { Quorums, StoredPartition } from "../metadata/partitions.ts";
import type { MoveReport } from "./move-report.ts";

/**
 * The maximum number of replicas that are filled on one broker at the same time. The memory for replication limits the
 * bytes in flight, so more would not be faster for large partitions. Small ones would move sooner, but dozens of
 * transfers of leadership at once delay each other beyond the election timeout.
 */
export const JOINING_PER_BROKER_MAX = 8;

export interface MovingPartition {
  readonly partition: StoredPartition;
  readonly move: StoredMove;
  /** W and R after the move. */
  readonly quorums: Quorums;
}

export interface MoveEvidence {
  readonly reports: ReadonlyMap<ReplicaSetId, MoveReport>;
  readonly hasLeader: (id: ReplicaSetId) => boolean;
  readonly isAlive: (broker: NodeId) => boolean;
  readonly hasRoom: (broker: NodeId) => boolean;
  /** Whether a waiting move may not begin to copy. Default: none is paused. */
  readonly isPaused?: (partition: StoredPartition) => boolean;
}

/** Whether the next step of a move depends on the report of the partition's leader. */
export const needsReport = ({ partition, move }: MovingPartition): boolean =>
  move.switchedAt !== undefined || phaseOf(partition) !== "waiting";

/** Whether enough brokers of a target are connected to commit and to elect. A move does not switch before that. */
export const hasQuorums = (
  target: readonly NodeId[],
  { writeQuorum, readQuorum }: Quorums,
  isAlive: (broker: NodeId) => boolean,
): boolean => target.filter(isAlive).length >= Math.max(writeQuorum, readQuorum);

export function planSteps(moving: readonly MovingPartition[], evidence: MoveEvidence): MoveStep[] {
  const joining = new Map<NodeId, number>();
  const count = (nodeId: NodeId): void => void joining.set(nodeId, (joining.get(nodeId) ?? 0) + 1);
  const canFill = (nodeId: NodeId): boolean => evidence.isAlive(nodeId) && evidence.hasRoom(nodeId);
  // A move that waits for a leader, or for a broker that is down or full, may wait forever. It must not hold up the
  // other moves.
  const canProceed = ({ partition, move, quorums }: MovingPartition): boolean =>
    evidence.hasLeader(partition.replicaSetId) &&
    hasQuorums(move.target, quorums, evidence.isAlive) &&
    [...move.joining.map(({ nodeId }) => nodeId), ...emptyBrokers(partition)].every(canFill);
  for (const { move } of moving.filter(canProceed)) for (const { nodeId } of move.joining) count(nodeId);
  // A move that got another target while it was copying exceeds the limit. Otherwise the moves to two brokers could
  // wait for each other's places forever.
  const hasTurn = ({ partition, move }: MovingPartition): boolean =>
    move.joining.length > 0 ||
    emptyBrokers(partition).every((nodeId) => (joining.get(nodeId) ?? 0) < JOINING_PER_BROKER_MAX);
  const steps: MoveStep[] = [];
  for (const one of moving) {
    const { partition, move } = one;
    const { replicaSetId } = partition;
    const report = evidence.reports.get(replicaSetId);
    const phase = phaseOf(partition);
    if (report !== undefined && isSwitched(one, report)) {
      steps.push({ replicaSetId, step: "finish", changedAt: move.changedAt });
    } else if (phase === "copying" && report !== undefined && maySwitch(one, report, evidence)) {
      steps.push({ replicaSetId, step: "switch", changedAt: move.changedAt });
    } else if (phase === "waiting" && hasTurn(one) && canProceed(one) && evidence.isPaused?.(partition) !== true) {
      for (const nodeId of emptyBrokers(partition)) count(nodeId);
      steps.push({ replicaSetId, step: "copy", changedAt: move.changedAt });
    }
  }
  return steps;
}

/**
 * Whether the leaving replicas count for nothing. A configuration without them must be committed, and must be based on
 * the metadata of the switch or on later metadata. Leaders never return to a configuration from older metadata, so none
 * of them makes a leaving replica a voter again. This holds even if the reporting leader has been replaced.
 */
function isSwitched(
  { partition: { replicas }, move: { switchedAt } }: MovingPartition,
  { committedBasis, members }: MoveReport,
): boolean {
  if (switchedAt === undefined || committedBasis < switchedAt) return false;
  const voters = members.filter(({ isVoter }) => isVoter);
  return (
    voters.length === replicas.length &&
    replicas.every(({ replicaId }) => voters.some((voter) => voter.replicaId === replicaId))
  );
}

/**
 * Whether all new replicas have caught up, and enough replicas of the target to commit and to elect. Otherwise the
 * switch could stop the partition.
 */
function maySwitch(
  { partition, move, quorums }: MovingPartition,
  { members }: MoveReport,
  { isAlive }: MoveEvidence,
): boolean {
  const ready = everyReplica(partition).filter(({ nodeId, replicaId }) => {
    if (!move.target.includes(nodeId) || !isAlive(nodeId)) return false;
    return members.some((member) => member.replicaId === replicaId && member.isCaughtUp);
  });
  const isReady = (nodeId: NodeId): boolean => ready.some((replica) => replica.nodeId === nodeId);
  const isPresent = (nodeId: NodeId): boolean => partition.replicas.some((replica) => replica.nodeId === nodeId);
  return (
    move.target.every((nodeId) => isPresent(nodeId) || isReady(nodeId)) &&
    ready.length >= Math.max(quorums.writeQuorum, quorums.readQuorum)
  );
}
