/** The input and the result of the planner. */
import type { NodeId } from "../../../base/ids.ts";
import type { MoveRequest } from "../move-info.ts";
import type { TopicPartition } from "../view.ts";

export interface BalanceBroker {
  readonly nodeId: NodeId;
  /** A machine with an empty `rack` counts as a rack of its own. */
  readonly rack: string;
  readonly machine?: string;
  /** Whether the broker is connected and active. The other brokers neither receive nor lose anything. */
  readonly isAvailable: boolean;
  /** The bytes that the broker can receive before its disk is nearly full. */
  readonly roomBytes: number;
}

export interface BalancePartition extends TopicPartition {
  /** The size of one replica. */
  readonly bytes: number;
  /**
   * What a new replica copies, if it skips the records in the object store. It still needs room for `bytes`, to which
   * it grows.
   */
  readonly copyBytes?: number | undefined;
  /** The preferred leader comes first. For a partition that moves already, this is the target of its move. */
  readonly replicas: readonly NodeId[];
  /** A fixed partition counts in the load of its brokers, but is not changed. */
  readonly isFixed: boolean;
}

export interface BalanceInput {
  readonly brokers: readonly BalanceBroker[];
  /** The partitions of each topic are adjacent. */
  readonly partitions: readonly BalancePartition[];
}

export type BalanceGoal =
  /** An even load on all brokers. */
  | { readonly kind: "rebalance" }
  /** A fair share for some brokers. No other broker receives a replica. */
  | { readonly kind: "share"; readonly receivers: readonly NodeId[] }
  /** Less data on some brokers, by the given number of bytes. */
  | { readonly kind: "relieve"; readonly excessBytes: ReadonlyMap<NodeId, number> };

export interface PlannedMove extends MoveRequest {
  readonly present: readonly NodeId[];
  /** The bytes that the move copies. 0 if it only changes the preferred leader. */
  readonly bytes: number;
}

/** A long computation that yields after short steps, so that its caller can let other work run in between. */
export type Steps<Result = void> = Generator<void, Result, void>;
