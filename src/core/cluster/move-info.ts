/** The port through which partitions are moved to other brokers. */
import type { NodeId } from "../../base/ids.ts";
import type { TopicPartition } from "./view.ts";

export interface MoveRequest extends TopicPartition {
  /** If set, the move is refused for a later topic of the same name. */
  readonly topicId?: string | undefined;
  /** One broker for each replica of the topic, starting with the preferred leader. */
  readonly target: readonly NodeId[];
}

export interface MoveProgress extends MoveRequest {
  /** The brokers that have the replicas now. */
  readonly present: readonly NodeId[];
  /**
   * `waiting` for its turn; `copying` records to the new replicas; `switching` the voters, which cannot be cancelled.
   */
  readonly phase: "waiting" | "copying" | "switching";
  /**
   * The bytes that the new replicas need together, and the part of them that is missing. Undefined if the leader of the
   * partition has not answered.
   */
  readonly bytes: { readonly total: number; readonly missing: number } | undefined;
  /** Why the move makes no progress, such as "broker 4 is not connected". Undefined if nothing prevents it. */
  readonly obstacle: string | undefined;
}

/** Only the controller accepts these requests, like those of `ClusterAdmin`. */
export interface MovesAdmin {
  /**
   * Stores moves in the metadata, where every later controller finds them. A move replaces the earlier move of its
   * partition. Idempotent.
   * @throws QuireError TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, INVALID_FIELD
   */
  startMoves(moves: readonly MoveRequest[]): Promise<void>;
  /**
   * Cancels the moves of the partitions, or all moves, and returns their number. Moves that are switching, that take a
   * replica from a leaving broker, or that change the number of replicas continue.
   */
  cancelMoves(partitions: readonly TopicPartition[] | "all"): Promise<number>;
  /** Returns all moves that are not complete, sorted by topic and partition. */
  listMoves(): Promise<{ readonly moves: readonly MoveProgress[]; readonly bytesPerSecond: number }>;
  /** Returns why a replica of a leaving broker gets no move, with the remedy. Undefined if nothing prevents that. */
  evacuationObstacle(leaving: NodeId): Promise<string | undefined>;
  /**
   * Limits the bytes per second with which each broker fills new replicas, besides the records that producers write
   * meanwhile. 0 means no throttle.
   */
  throttleMoves(bytesPerSecond: number): Promise<void>;
}
