/**
 * A moment by both clocks. The monotonic one stands still while the machine is suspended, and the wall clock can be set
 * back.
 *
 * @internal
 */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

const elapsedMs = (from: Moment, to: Moment): number =>
  Math.max(to.monotonicMs - from.monotonicMs, to.wallMs - from.wallMs);

/** The offsets of a received batch, and the partition as its leader saw it. */
interface ReadRange {
  readonly from: number;
  readonly to: number;
  readonly highWatermark: number;
  readonly leaderTerm: number;
}

/**
 * How far a table has read a partition, and whether gaps in the offsets can hide something from it. Performs no IO.
 *
 * A gap may have contained the tombstone of a key that the table has. That is impossible for `tombstoneRetentionMs`
 * after two moments:
 * - the moment before which the table has read all committed records, because later tombstones are younger;
 * - the beginning of a pass from the earliest offset, because a tombstone stays that long after the earlier records of
 *   its key were removed. This holds only while the leader stays the same. A former leader may have sent records that
 *   its successor had removed long ago.
 *
 * The child of a growth has the tombstones of rows from its ancestors, so it begins with their moments.
 *
 * After any other gap, the table makes a new pass over the partition, and then removes the keys that this pass has not
 * seen.
 *
 * @internal
 */
export class PartitionProgress {
  /** The number of the present pass, from 0. */
  pass = 0;
  /** The records before this offset were already read in an earlier pass. */
  repeatsBefore = 0;
  #position = 0;
  /**
   * A record in a gap was replaced by a later one before this offset. Until the table is there, it can lack a key that
   * was never deleted.
   */
  #completeAt = 0;
  #safeSince: Moment;
  /**
   * The topic's `tombstoneRetentionMs` at `#safeSince`, if known. A later increase does not bring back the tombstones
   * that were removed before it.
   */
  #safeForMs = Number.POSITIVE_INFINITY;
  /** The time of the latest gap since `confirm`. */
  #gap: Moment | undefined;
  #isPassConfirmed = false;
  /** The term of the leader that sent the first batch of this pass. */
  #leaderTerm: number | undefined;
  #hasGapOfOtherLeader = false;
  readonly #isChild: boolean;

  constructor(now: Moment, ancestors: readonly PartitionProgress[] = []) {
    this.#safeSince = now;
    this.#isChild = ancestors.length > 0;
    for (const ancestor of ancestors) {
      if (elapsedMs(ancestor.#safeSince, now) > elapsedMs(this.#safeSince, now)) this.#safeSince = ancestor.#safeSince;
      this.#safeForMs = Math.min(this.#safeForMs, ancestor.#safeForMs);
    }
  }

  /** Whether `confirm` is needed to rule out deleted keys. */
  get isInDoubt(): boolean {
    return this.#gap !== undefined || (this.pass > 0 && !this.#isPassConfirmed);
  }

  /**
   * Until this is true, the records must come from the leader. Like a former leader, a follower may have records that
   * were removed long ago.
   */
  get isPassConfirmed(): boolean {
    return this.#isPassConfirmed;
  }

  get hasGap(): boolean {
    return this.#gap !== undefined;
  }

  /** Whether another leader than the present one has begun this pass, and may have sent long removed records. */
  isFromFormerLeader(leaderTerm: number | undefined): boolean {
    return !this.#isPassConfirmed && this.#leaderTerm !== undefined && this.#leaderTerm !== leaderTerm;
  }

  /** Whether the table has the records before `offset`, or later records of their keys. */
  hasReached(offset: number): boolean {
    return this.#position >= Math.max(offset, this.#completeAt, this.repeatsBefore);
  }

  /** Notes the earliest offset, at which the pass begins. For a child, the deleted records before it are a gap. */
  started(offset: number, now: Moment): void {
    if (this.#isChild && offset > 0) this.#gap = now;
    this.#position = offset;
  }

  advance({ from, to, highWatermark, leaderTerm }: ReadRange, now: Moment): void {
    this.#leaderTerm ??= leaderTerm;
    if (from > this.#position) {
      this.#gap = now;
      this.#completeAt = Math.max(this.#completeAt, highWatermark);
      if (!this.#isPassConfirmed && leaderTerm !== this.#leaderTerm) this.#hasGapOfOtherLeader = true;
    }
    this.#position = to;
  }

  /** Half of the time is a margin for the difference between the clocks of the brokers and this one. */
  mayHaveMissedTombstone(tombstoneRetentionMs: number): boolean {
    const safeForMs = Math.min(this.#safeForMs, tombstoneRetentionMs);
    return (
      this.#gap !== undefined && (this.#hasGapOfOtherLeader || elapsedMs(this.#safeSince, this.#gap) > safeForMs / 2)
    );
  }

  /**
   * Notes that the table has all records that were committed before `asked`, and has missed no tombstone. Returns
   * whether this completes a repeated pass, so that the rows it has not seen must be removed.
   */
  confirm(asked: Moment, tombstoneRetentionMs: number): boolean {
    const completesRepetition = this.pass > 0 && !this.#isPassConfirmed;
    if (!this.#isPassConfirmed || asked.monotonicMs > this.#safeSince.monotonicMs) {
      this.#safeSince = asked;
      this.#safeForMs = tombstoneRetentionMs;
    }
    this.#isPassConfirmed = true;
    this.#gap = undefined;
    return completesRepetition;
  }

  /**
   * @param keepsOffsets false if the former position is outside the partition, so that the offsets of the rows say
   *   nothing about the present records
   */
  beginPass(now: Moment, keepsOffsets: boolean): void {
    this.pass += 1;
    this.repeatsBefore = keepsOffsets ? Math.max(this.repeatsBefore, this.#position) : 0;
    this.#position = 0;
    this.#completeAt = 0;
    this.#safeSince = now;
    this.#safeForMs = Number.POSITIVE_INFINITY;
    this.#gap = undefined;
    this.#isPassConfirmed = false;
    this.#leaderTerm = undefined;
    this.#hasGapOfOtherLeader = false;
  }
}
