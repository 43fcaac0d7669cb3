/**
 * The states of a partition that moves, and the pure functions that lead from one to the next.
 *
 * | Phase | `replicas` | Ends when |
 * | --- | --- | --- |
 * | waiting | the present ones | the controller creates the joining replicas |
 * | copying | the present ones; the joining ones are learners, like leaving ones that the target names again | the joining replicas have caught up |
 * | switching | those of the target; the leaving ones may still vote | a configuration without the leaving replicas is committed |
 *
 * A replica is deleted as soon as no list names it. A joining replica was never meant to vote, so it can be dropped at
 * any time. A leaving replica is dropped only by `finished`.
 */
import type { NodeId } from "../../../base/ids.ts";
import type { MoveProgress } from "../move-info.ts";
import type { PartitionInfo, PartitionMove, ReplicaAssignment } from "../view.ts";
import type { Quorums, StoredPartition } from "./partitions.ts";
import type { ReplicaIds } from "./replica-ids.ts";

export interface StoredMove extends PartitionMove {
  /**
   * The log index of the metadata at which the move last changed. A step of the controller names it, and is ignored if
   * the move has changed since.
   */
  readonly changedAt: number;
  /**
   * The log index of the metadata at which `replicas` last got other members. Absent if the configuration of the
   * replica set is known to have them.
   */
  readonly switchedAt?: number;
  /** W and R for the present replicas, while their number differs from that of the topic. */
  readonly quorums?: Quorums;
}

/** Returns all replicas of a partition that exist or are about to exist, at most one on each broker. */
export const everyReplica = ({ replicas, move }: PartitionInfo): readonly ReplicaAssignment[] =>
  move === undefined ? replicas : [...replicas, ...move.joining, ...move.leaving];

/** Returns the brokers that have the replicas of a partition when its move, if any, is complete. */
export const finalBrokers = ({ replicas, move }: PartitionInfo): readonly NodeId[] =>
  move?.target ?? replicas.map(({ nodeId }) => nodeId);

/** Returns the brokers of the target that have no replica yet. */
export function emptyBrokers(partition: PartitionInfo): NodeId[] {
  const present = everyReplica(partition);
  return finalBrokers(partition).filter((nodeId) => !present.some((replica) => replica.nodeId === nodeId));
}

/** Returns the brokers that have a replica, and will have none when the move is complete. */
export const replacedBrokers = (partition: PartitionInfo): NodeId[] =>
  partition.replicas.flatMap(({ nodeId }) => (finalBrokers(partition).includes(nodeId) ? [] : nodeId));

export const isRebuilding = ({ move }: PartitionInfo): boolean => move?.isRebuild === true;

export const asRebuild = (partition: StoredPartition): StoredPartition =>
  partition.move === undefined ? partition : { ...partition, move: { ...partition.move, isRebuild: true } };

export function phaseOf(partition: PartitionInfo): MoveProgress["phase"] {
  if (isAtTarget(partition)) return "switching";
  return emptyBrokers(partition).length > 0 ? "waiting" : "copying";
}

function isAtTarget(partition: PartitionInfo): boolean {
  const target = finalBrokers(partition);
  return (
    target.length === partition.replicas.length &&
    partition.replicas.every(({ nodeId }, place) => nodeId === target[place])
  );
}

/** Returns W and R for the present replicas of a partition. */
export const quorumsOf = (
  topic: Quorums & { readonly replicas: number },
  { replicas, move }: StoredPartition,
): Quorums => (replicas.length === topic.replicas ? topic : (move?.quorums ?? topic));

/** Gives a partition a new target. Joining replicas that the target needs keep what they have copied. */
export function retargeted(partition: StoredPartition, target: readonly NodeId[], index: number): StoredPartition {
  const { replicas } = partition;
  const { isRebuild: _, ...move }: Partial<StoredMove> = partition.move ?? {};
  const joining = move.joining?.filter(({ nodeId }) => target.includes(nodeId)) ?? [];
  const reordered = target.flatMap((nodeId) => replicas.filter((replica) => replica.nodeId === nodeId));
  // Another order of the same replicas changes only the preferred leader, so it takes effect immediately.
  const hasSameMembers = reordered.length === target.length && reordered.length === replicas.length;
  return withMove(
    { ...partition, replicas: hasSameMembers ? reordered : replicas },
    { leaving: [], ...move, target, joining, changedAt: index },
  );
}

/** Gives a partition a target with another number of replicas. `quorums` stay in force until the switch. */
export function resized(
  partition: StoredPartition,
  target: readonly NodeId[],
  { writeQuorum, readQuorum }: Quorums,
  index: number,
): StoredPartition {
  const changed = retargeted(partition, target, index);
  return changed.move === undefined
    ? changed
    : { ...changed, move: { ...changed.move, quorums: { writeQuorum, readQuorum } } };
}

export function withJoining(
  partition: StoredPartition,
  move: StoredMove,
  index: number,
  ids: ReplicaIds,
): StoredPartition {
  const added = emptyBrokers(partition).map((nodeId) => ({ replicaId: ids.newReplicaId(), nodeId }));
  return withMove(partition, { ...move, joining: [...move.joining, ...added], changedAt: index });
}

/**
 * Makes the replicas on the brokers of the target the partition's replicas. A leaving replica may return in this way,
 * because it has lost nothing.
 */
export function switched(partition: StoredPartition, { target }: StoredMove, index: number): StoredPartition {
  const all = everyReplica(partition);
  const replicas = target.flatMap((nodeId) => all.filter((replica) => replica.nodeId === nodeId));
  const leaving = all.filter((replica) => !replicas.includes(replica));
  return { ...partition, replicas, move: { target, joining: [], leaving, changedAt: index, switchedAt: index } };
}

/** Drops the leaving replicas. The move is complete, unless it has got another target meanwhile. */
export function finished(
  partition: StoredPartition,
  { switchedAt: _, ...move }: StoredMove,
  index: number,
): StoredPartition {
  return withMove(partition, { ...move, leaving: [], changedAt: index });
}

function withMove({ move: _, ...partition }: StoredPartition, move: StoredMove): StoredPartition {
  const moving = { ...partition, move };
  return move.switchedAt === undefined && isAtTarget(moving) ? partition : moving;
}
