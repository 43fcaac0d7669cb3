/** The types of `Quire.admin`, and their conversion from messages. */
import { type BrokerStateName, brokerStateOfNumber } from "../../base/cluster/broker-state.ts";
import type { DisplayName } from "../../base/topics/display-name.ts";
import type {
  GetBrokerStateResponse,
  ListMovesResponse,
  PartitionTargetMessage,
  PlanMovesResponse,
} from "../../wire/generated/messages.ts";
import { MOVE_PHASES } from "../../wire/messages/operations-messages.ts";

/** The brokers on which a partition is to be. */
export interface PartitionTarget {
  readonly topic: string;
  /** Set in the moves of a plan. `startMoves` then refuses a later topic of the same name with TOPIC_NOT_FOUND. */
  readonly topicId?: string;
  readonly partition: number;
  /** One node id for each replica of the topic, starting with the preferred leader. */
  readonly target: readonly number[];
}

export interface PlannedMove extends PartitionTarget {
  /** The node ids of the brokers that have the replicas now. */
  readonly present: readonly number[];
  /** The approximate number of bytes to copy. 0 if only the preferred leader changes. */
  readonly bytes: number;
  /** Present in the first 100 moves if Quire or a protocol has named the topic. */
  readonly display?: DisplayName;
}

export interface BrokerLoad {
  readonly replicas: number;
  /** The number of partitions of which the broker is the preferred leader. */
  readonly leaders: number;
  readonly bytes: number;
}

export interface MovePlan {
  /**
   * The moves to pass to `startMoves`. Empty in a plan for a removal or for another number of replicas, because the
   * controller chooses those moves itself.
   */
  readonly moves: readonly PlannedMove[];
  /** The number of partitions that the plan changes. */
  readonly partitions: number;
  /** Whether the goal needs more than the 5,000 moves of one plan. The next plan contains the rest. */
  readonly partial: boolean;
  /** The approximate number of bytes to copy. */
  readonly bytes: number;
  readonly estimatedMs: number;
  /** The throttle for which the time is estimated. 0 means none. */
  readonly bytesPerSecond: number;
  /** In a plan to rebalance, the load of each broker without and with the plan. */
  readonly brokers: readonly { readonly nodeId: number; readonly before: BrokerLoad; readonly after: BrokerLoad }[];
  /** Circumstances that limit the plan, as sentences for people. */
  readonly notes: readonly string[];
}

export interface MoveDescription extends PartitionTarget {
  /** The node ids of the brokers that have the replicas now. */
  readonly present: readonly number[];
  /**
   * `waiting` for its turn, `copying` records to the new replicas, or `switching` to them. A move that is switching
   * cannot be cancelled.
   */
  readonly phase: "waiting" | "copying" | "switching";
  /** The number of bytes that the new replicas need together. Missing if it is unknown. */
  readonly totalBytes?: number;
  /** The part of `totalBytes` that is not copied yet. Missing if it is unknown. */
  readonly missingBytes?: number;
  /** Why the move makes no progress. Missing if nothing prevents it. */
  readonly obstacle?: string;
  /** Present if Quire or a protocol has named the topic. */
  readonly display?: DisplayName;
}

/** A summary of moves that are not complete. */
export interface MoveTotals {
  readonly moves: number;
  /** The number of bytes that are not copied yet, as far as they are known. */
  readonly missingBytes: number;
  /** Up to five different reasons why moves make no progress. */
  readonly obstacles: readonly string[];
}

export interface MoveList {
  /** The first moves, sorted by topic and partition. */
  readonly moves: readonly MoveDescription[];
  /** All selected moves together, including those beyond the limit. */
  readonly totals: MoveTotals;
  /** The throttle of moves. 0 means none. */
  readonly bytesPerSecond: number;
}

/** A broker and the progress of its drain or removal, as the controller sees them. */
export interface BrokerProgress {
  readonly nodeId: number;
  /** `removed` if the cluster has no broker with this node id. */
  readonly state: BrokerStateName;
  /** The node id of the broker that receives the replicas of this leaving broker. Missing if they are spread. */
  readonly successor?: number;
  readonly alive: boolean;
  /** Whether the broker is the controller. */
  readonly controller: boolean;
  /** The number of partitions of which the broker has a replica. */
  readonly replicas: number;
  /** The number of partitions that the broker leads. */
  readonly leaders: number;
  /**
   * The number of these partitions that no other broker can lead, because none with a replica is connected and active.
   */
  readonly keptLeaders: number;
  /** The first 100 of the partitions that `keptLeaders` counts. */
  readonly kept: readonly { readonly topic: string; readonly partition: number }[];
  /** The moves that take replicas from the broker. */
  readonly moves: MoveTotals;
}

const targetOf = (move: PartitionTargetMessage | null): PartitionTarget => ({
  topic: move?.topic ?? "",
  ...(move?.topicId ? { topicId: move.topicId } : {}),
  partition: move?.partition ?? 0,
  target: move?.targetNodeIds ?? [],
});

const loadOf = (load: BrokerLoad | null): BrokerLoad => ({
  replicas: load?.replicas ?? 0,
  leaders: load?.leaders ?? 0,
  bytes: load?.bytes ?? 0,
});

/** @internal */
export const moveTotals = (totals: MoveTotals | null): MoveTotals => ({
  moves: totals?.moves ?? 0,
  missingBytes: totals?.missingBytes ?? 0,
  obstacles: totals?.obstacles ?? [],
});

/** @internal */
export const movePlan = ({ moves, brokers, ...rest }: PlanMovesResponse): MovePlan => ({
  ...rest,
  brokers: brokers.map(({ nodeId, before, after }) => ({ nodeId, before: loadOf(before), after: loadOf(after) })),
  moves: moves.map(({ move, presentNodeIds, bytes, display }) => ({
    ...targetOf(move),
    present: presentNodeIds,
    bytes,
    ...(display && { display }),
  })),
});

/** @internal */
export const moveDescription = ({
  move,
  presentNodeIds,
  phase,
  totalBytes,
  missingBytes,
  obstacle,
  display,
}: ListMovesResponse["moves"][number]): MoveDescription => ({
  ...targetOf(move),
  present: presentNodeIds,
  phase: MOVE_PHASES[phase - 1] ?? "waiting",
  ...(totalBytes !== undefined && { totalBytes }),
  ...(missingBytes !== undefined && { missingBytes }),
  ...(obstacle !== "" && { obstacle }),
  ...(display && { display }),
});

/** @internal */
export const brokerProgress = (
  nodeId: number,
  { state, successorNodeId, moves, ...rest }: GetBrokerStateResponse,
): BrokerProgress => ({
  nodeId,
  state: brokerStateOfNumber(state) ?? "active",
  ...(successorNodeId !== 0 && { successor: successorNodeId }),
  ...rest,
  moves: moveTotals(moves),
});
