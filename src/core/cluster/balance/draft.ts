import type { NodeId } from "../../../base/ids.ts";
import { closeness, machineOf, rackKeyOf } from "../failure-domains.ts";
import type { BalanceInput, BalancePartition, PlannedMove, Steps } from "./balance-types.ts";

/** A broker with the load that it has in a draft. */
export interface Holder {
  readonly nodeId: NodeId;
  /** The same number for all brokers of a rack. */
  readonly rack: number;
  /** The same number for all brokers of a machine. */
  readonly machine: number;
  readonly isAvailable: boolean;
  roomBytes: number;
  replicas: number;
  bytes: number;
  leaders: number;
}

/** A partition with the brokers that it has in a draft. */
export interface Row {
  readonly partition: BalancePartition;
  /** The preferred leader comes first. */
  readonly holders: Holder[];
  /** The brokers before the plan. */
  readonly original: readonly Holder[];
}

/** The number of parts into which each topic is divided for `Draft.rows`. */
const TOPIC_PARTS = 64;
/** A partition with more than this part of a broker's mean bytes is too large to be placed by chance. */
const LARGE_PART = 0.02;
/** The number of size classes for each doubling of the size. */
const CLASSES_PER_DOUBLING = 4;

/**
 * The placement that the planner changes step by step. A plan is the difference between the input and the final draft,
 * so a step that is undone costs nothing.
 */
export class Draft {
  /** The available brokers. */
  readonly holders: readonly Holder[];
  /** All partitions whose brokers are available, including fixed ones. */
  readonly placed: Row[] = [];
  /**
   * The partitions that may change, in the order in which the planner tries them. Large partitions come first, so that
   * small ones even out the rest. The others take turns by topic, so that each topic contributes its part of the moves.
   */
  readonly rows: Row[] = [];

  private constructor(holders: readonly Holder[]) {
    this.holders = holders;
  }

  static *of({ brokers, partitions }: BalanceInput): Steps<Draft> {
    const racks = new Map<string, number>();
    const machines = new Map<string, number>();
    const all = new Map<NodeId, Holder>();
    const numberOf = (numbers: Map<string, number>, name: string): number => {
      return numbers.getOrInsertComputed(name, () => all.size);
    };
    for (const broker of brokers) {
      const { nodeId, isAvailable, roomBytes } = broker;
      const rack = numberOf(racks, rackKeyOf(broker));
      const machine = numberOf(machines, machineOf(broker));
      all.set(nodeId, { nodeId, rack, machine, isAvailable, roomBytes, replicas: 0, bytes: 0, leaders: 0 });
    }
    const draft = new Draft([...all.values()].filter(({ isAvailable }) => isAvailable));
    for (const partition of partitions) {
      const holders = partition.replicas.flatMap((nodeId) => all.get(nodeId) ?? []);
      for (const holder of holders) {
        holder.replicas += 1;
        holder.bytes += partition.bytes;
        if (holder.nodeId === partition.replicas[0]) holder.leaders += 1;
      }
      if (holders.length === partition.replicas.length && holders.every(({ isAvailable }) => isAvailable))
        draft.placed.push({ partition, holders, original: [...holders] });
      yield;
    }
    yield* draft.#orderRows();
    return draft;
  }

  /** Whether `to` lacks a replica of the row, and has room for one. */
  canReceive(row: Row, to: Holder): boolean {
    return (
      !row.holders.includes(to) && (hadReplica(row, to) || (to.roomBytes > 0 && to.roomBytes >= row.partition.bytes))
    );
  }

  /**
   * Gives the place of `from` to `to`. The space that `from` gains does not count as room, because it is free only
   * after the move.
   */
  move(row: Row, from: Holder, to: Holder): void {
    const { bytes } = row.partition;
    const place = row.holders.indexOf(from);
    row.holders[place] = to;
    for (const [holder, sign] of [[from, -1] as const, [to, 1] as const]) {
      holder.replicas += sign;
      holder.bytes += sign * bytes;
      if (place === 0) holder.leaders += sign;
      if (!hadReplica(row, holder)) holder.roomBytes -= sign * bytes;
    }
  }

  /** Makes another broker of the row its preferred leader. */
  prefer({ holders }: Row, leader: Holder): void {
    (holders[0] as Holder).leaders -= 1;
    leader.leaders += 1;
    holders.splice(holders.indexOf(leader), 1);
    holders.unshift(leader);
  }

  /** Returns the changed partitions, in the order of `rows`. */
  *moves(): Steps<PlannedMove[]> {
    const moves: PlannedMove[] = [];
    for (const row of this.rows) {
      const { topic, partition, replicas: present, bytes, copyBytes = bytes } = row.partition;
      if (isChanged(row)) {
        const copies = row.holders.filter((holder) => !hadReplica(row, holder)).length;
        moves.push({
          topic,
          partition,
          present,
          target: row.holders.map(({ nodeId }) => nodeId),
          bytes: copies * copyBytes,
        });
      }
      yield;
    }
    return moves;
  }

  /** Sorts into classes, because a sort by comparison could not yield. */
  *#orderRows(): Steps {
    const largeBytes = (LARGE_PART * this.holders.reduce((sum, { bytes }) => sum + bytes, 0)) / this.holders.length;
    const partitionCounts = new Map<string, number>();
    for (const { partition } of this.placed) {
      partitionCounts.set(
        partition.topic,
        Math.max(partitionCounts.get(partition.topic) ?? 0, partition.partition + 1),
      );
      yield;
    }
    const classes = new Map<number, Row[]>();
    for (const row of this.placed) {
      const { topic, partition, bytes, isFixed } = row.partition;
      if (isFixed) continue;
      const part = Math.floor((TOPIC_PARTS * (partition + 0.5)) / (partitionCounts.get(topic) ?? 1));
      const key = bytes > largeBytes ? -1 - sizeClass(bytes) : part;
      const rows = classes.getOrInsert(key, []);
      rows.push(row);
      yield;
    }
    for (const [, rows] of [...classes].sort(([a], [b]) => a - b)) for (const row of rows) this.rows.push(row);
  }
}

/** A number from 0 that rises with the size. Sizes of the same class differ by less than a fifth. */
export const sizeClass = (bytes: number): number => Math.floor(CLASSES_PER_DOUBLING * Math.log2(1 + bytes));

/** Whether the broker has a replica of the row before the plan. */
export const hadReplica = (row: Row, holder: Holder): boolean => row.original.includes(holder);

export const isChanged = (row: Row): boolean =>
  row.holders[0] !== row.original[0] || row.holders.some((holder) => !hadReplica(row, holder));

/**
 * Returns by how much a move changes the sum of the `closeness` of all pairs of the row's replicas. No step of the
 * planner raises this sum.
 */
export function crowdingChange({ holders }: Row, from: Holder, to: Holder): number {
  let change = 0;
  for (const other of holders) if (other !== from) change += closeness(other, to) - closeness(other, from);
  return change;
}
