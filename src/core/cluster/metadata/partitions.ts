/**
 * Creates the partitions of a topic, replaces their replicas, and converts partitions to rows of a snapshot and back.
 */
import type { NodeId, ReplicaId, ReplicaSetId } from "../../../base/ids.ts";
import type { Member, QuorumSet } from "../../replica/replica-ports.ts";
import type { PartitionInfo } from "../view.ts";
import type { StoredMove } from "./partition-move.ts";
import type { ReplicaIds } from "./replica-ids.ts";

export interface StoredPartition extends PartitionInfo {
  /**
   * The configuration of the replica set before its first entry. It never changes, because replicas that are added
   * later begin with this configuration too.
   */
  readonly initial: QuorumSet;
  readonly move?: StoredMove;
}

export interface Quorums {
  readonly writeQuorum: number;
  readonly readQuorum: number;
}

export interface PartitionsRequest {
  /** The number of the first new partition. */
  readonly first: number;
  /** The brokers of each partition's replicas, starting with the preferred leader. */
  readonly placements: readonly (readonly NodeId[])[];
  readonly quorums: Quorums;
}

export const createPartitions = (
  { first, placements, quorums }: PartitionsRequest,
  ids: ReplicaIds,
): StoredPartition[] =>
  placements.map((nodes, index) => {
    const replicas = nodes.map((nodeId) => ({ replicaId: ids.newReplicaId(), nodeId }));
    return {
      partition: first + index,
      replicaSetId: ids.newReplicaSetId(),
      replicas,
      initial: { voters: replicas, w: quorums.writeQuorum, r: quorums.readQuorum },
    };
  });

/**
 * Replaces the replica of a broker that has a new disk. The new replica has a new id, because it may lack entries that
 * the former replica has acknowledged (safety rule 7 in `docs/reference/safety.md`).
 */
export function replaceReplica(partition: StoredPartition, nodeId: NodeId, ids: ReplicaIds): StoredPartition {
  const replaced = (list: readonly Member[]): Member[] =>
    list.map((replica) => (replica.nodeId === nodeId ? { replicaId: ids.newReplicaId(), nodeId } : replica));
  const { replicas, move } = partition;
  return {
    ...partition,
    replicas: replaced(replicas),
    ...(move && {
      move: {
        ...move,
        joining: replaced(move.joining),
        leaving: move.leaving.filter((replica) => replica.nodeId !== nodeId),
      },
    }),
  };
}

/** Two numbers for each member: replica id and node id. */
type MembersRow = readonly number[];
/**
 * A partition in a snapshot. It is an array, because a cluster has many partitions and snapshots should be small. W, R
 * and the members of the initial configuration are included only if that configuration differs from the present one.
 */
export type PartitionRow =
  readonly [ReplicaSetId, MembersRow] | readonly [ReplicaSetId, MembersRow, number, number, MembersRow];

export function rowOf(
  { replicaSetId, replicas, initial }: StoredPartition,
  { writeQuorum, readQuorum }: Quorums,
): PartitionRow {
  const now = membersRow(replicas);
  const first = membersRow(initial.voters);
  const isInitial =
    initial.w === writeQuorum &&
    initial.r === readQuorum &&
    now.length === first.length &&
    now.every((id, at) => id === first[at]);
  return isInitial ? [replicaSetId, now] : [replicaSetId, now, initial.w, initial.r, first];
}

export function partitionOf(
  row: PartitionRow,
  partition: number,
  { writeQuorum, readQuorum }: Quorums,
): StoredPartition {
  const replicas = members(row[1]);
  const initial: QuorumSet =
    row.length === 2
      ? { voters: replicas, w: writeQuorum, r: readQuorum }
      : { voters: members(row[4]), w: row[2], r: row[3] };
  return { partition, replicaSetId: row[0], replicas, initial };
}

const membersRow = (list: readonly Member[]): MembersRow =>
  list.flatMap(({ replicaId, nodeId }) => [replicaId, nodeId]);

function members(row: MembersRow): Member[] {
  const list: Member[] = [];
  for (let at = 0; at + 1 < row.length; at += 2)
    list.push({ replicaId: row[at] as ReplicaId, nodeId: row[at + 1] as NodeId });
  return list;
}
