/**
 * The interface with which the gRPC services commit and read the offsets of consumer groups, in partitions that this
 * broker leads.
 */
import type { Offset, Term } from "../../../base/ids.ts";
import type { TopicPartition } from "../../cluster/view.ts";

export interface OffsetCommit extends TopicPartition {
  readonly group: string;
  /**
   * Empty for a reset, which may move the offset back. Unless `ifNone` is true, a reset requires that the group has no
   * members, and that `generation` is the group's newest.
   */
  readonly memberId: string;
  readonly generation: number;
  readonly offset: Offset;
  /**
   * If true, a reset has an effect only if the group has no committed offset in this partition. Such a reset is also
   * allowed while the group has members, if none of them owns the partition.
   */
  readonly ifNone?: boolean;
  /**
   * Present if the protocol that coordinates the group commits, which the public API cannot do. Such a commit needs no
   * member in a partition without an owner, and `any` lets it move the offset back.
   */
  readonly direction?: "forward" | "any";
}

export interface CommittedOffsetQuery extends TopicPartition {
  readonly group: string;
  /** The member that owns the partition and begins to read it. Undefined for a query that only returns the offset. */
  readonly owner: { readonly memberId: string; readonly generation: number } | undefined;
  /**
   * For a group that stores its offsets elsewhere: returns the lag at this offset. Such a query is not linearizable,
   * and does not keep the partition from being parked.
   */
  readonly assumedOffset?: Offset;
}

export type ShownOffsetQuery = Omit<CommittedOffsetQuery, "owner">;

/** The position of a consumer group in a partition. */
export interface CommittedOffset {
  /** The committed offset; undefined if the group has committed none. */
  readonly offset: Offset | undefined;
  /** The newest generation that has claimed the partition or committed an offset; 0 if there is none. */
  readonly generation: number;
  readonly committedMs: number;
  readonly logStartOffset: Offset;
  readonly readableOffset: Offset;
  /**
   * The offset of the group's next record, which is neither trimmed, aborted nor removed by compaction. Has no meaning
   * for a group without a lag.
   */
  readonly nextOffset: Offset;
  /** The number of aborted records between the group's next record and `readableOffset`. */
  readonly abortedRecords: number;
  /** The age in milliseconds of the batch that contains the group's next record; 0 if there is no further record. */
  readonly lagMs: number;
  /** The number of records per second that the group has committed recently, as measured by this leader. */
  readonly recordsPerSecond: number;
  readonly term: Term;
}

export interface GroupOffsets {
  /**
   * Commits an offset. Resolves with the group's committed offset when W replicas have it on disk. A repeated commit
   * does no harm.
   *
   * @throws QuireError STALE_GENERATION, PARTITION_NOT_OWNED, OFFSET_OUT_OF_RANGE, GROUP_NOT_FOUND, GROUP_NOT_EMPTY (a
   *   reset), QUOTA_EXCEEDED, THROTTLED; NOT_READY (a generation that this broker does not know yet),
   *   QUORUM_UNAVAILABLE, WRITE_OUTCOME_UNKNOWN, and those of `ServedPartitions`
   */
  commitOffset(commit: OffsetCommit): Promise<{ readonly offset: Offset; readonly term: Term }>;
  /**
   * Returns the committed offset. The read is linearizable. If the query has an owner, W replicas have the owner's
   * generation on disk before the result is returned, and older generations can no longer commit.
   *
   * @throws QuireError as `commitOffset`, and LOG_CORRUPT
   */
  committedOffset(query: CommittedOffsetQuery): Promise<CommittedOffset>;
  /**
   * Like `committedOffset`, but from the row of a parked partition, and therefore not linearizable. Undefined if this
   * broker does not stand in for the leader, or the row lacks the age of the group's next record.
   */
  parkedOffset(query: ShownOffsetQuery): CommittedOffset | undefined;
}
