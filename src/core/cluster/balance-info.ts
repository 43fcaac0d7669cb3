/**
 * The port for what the cluster remembers about its automatic moves, so that every controller continues where the last
 * one stopped.
 */
import type { NodeId, ReplicaSetId } from "../../base/ids.ts";

export interface BalanceNotes {
  /** The brokers that have joined, and still wait for their share of the partitions. */
  readonly newcomers: ReadonlySet<NodeId>;
  /**
   * The brokers off which an operator has cancelled moves. Their disks are not relieved until they have had room again.
   */
  readonly declinedReliefs: ReadonlySet<NodeId>;
  /** The partitions that an operator has placed. No automatic plan changes them. */
  readonly pinned: ReadonlySet<ReplicaSetId>;
}

export interface BalanceChange {
  /** Newcomers that no longer wait. */
  readonly served?: readonly NodeId[];
  readonly declineReliefs?: readonly NodeId[];
  readonly allowReliefs?: readonly NodeId[];
  readonly pin?: readonly ReplicaSetId[];
  readonly unpin?: readonly ReplicaSetId[];
}

export interface BalanceAdmin {
  /** Returns the notes as this broker knows them. */
  balanceNotes(): BalanceNotes;
  /**
   * Only the controller accepts this request, like those of `ClusterAdmin`. Idempotent.
   */
  changeBalanceNotes(change: BalanceChange): Promise<void>;
}
