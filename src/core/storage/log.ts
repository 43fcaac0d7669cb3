/**
 * The log port: the entries of one replica in log order. `segments/segmented-log.ts` stores them in files, a log of the
 * tests in memory. Both pass the contract suite in `test/core/storage/log-contract.ts`.
 */

import { QuireError } from "../../base/errors.ts";
import type { LogIndex, Offset, Term } from "../../base/ids.ts";
import { KIB } from "../../base/limits.ts";
import { ownBuffer } from "../../base/own-buffer.ts";
import type { Moment } from "../../base/ports.ts";
import type { Frame } from "../../base/records/frame.ts";
import type { Doubt, LogPosition, TermRun } from "../consensus/types.ts";
import type { LogVerifier } from "./log-verifier.ts";

export type { Frame } from "../../base/records/frame.ts";

export interface Log {
  /** The position of the entry before the first one that is kept; (0, 0) if the log begins with entry 1. */
  readonly logStart: LogPosition;
  /** The log index of the last appended entry, synced or not. Equals `logStart.index` if the log is empty. */
  readonly lastIndex: LogIndex;
  /** The log index of the last synced entry. With `flush: interval`, that of the last written entry. */
  readonly syncedIndex: LogIndex;
  /** The offset of the first record that is kept. In a log without records, the next offset. */
  readonly startOffset: Offset;
  /** The offset after the last appended record. */
  readonly endOffset: Offset;
  /** The size of all segments. */
  readonly bytes: number;
  readonly termRuns: readonly TermRun[];
  /** The number of syncs of the log's segments since the log was opened. */
  readonly syncs: number;
  /** The acknowledged entries that the log may have lost; undefined if there are none. */
  readonly doubt: Doubt | undefined;

  /**
   * Appends frames, which must continue the log: their log indexes and offsets have no gap, and their terms do not
   * decrease. The frames are readable immediately, and are reported to `onSynced` later (see `LogSettings.flush`). Only
   * one write group is written and synced at a time, and frames that are appended in the meantime wait. Frames stay in
   * memory until they are written, so the caller must limit the bytes that are not synced yet.
   *
   * @throws QuireError REPLICA_FAILED after `onFailed`, SHUTTING_DOWN after `close`
   */
  append(frames: readonly Frame[]): void;

  /**
   * Removes entry `from` and all later entries. Entries that are appended afterwards are written only when the removal
   * is on disk. In the rare case that the removed entries are no longer in memory, the call may block on reads from
   * disk.
   *
   * @throws InvariantError if `from` is not after `logStart`; QuireError LOG_CORRUPT if the position of entry `from` in
   *   its segment cannot be read; also the errors of `append`
   */
  truncate(from: LogIndex): void;

  /**
   * Returns the frames in memory from `from` through `through` that fit into `bytesMax`, but at least the first.
   * Returns undefined if `from` is not in memory, and an empty array if `from` is after `through` or after the last
   * entry. An outline saves copies; here, omitted bodies count towards `bytesMax`.
   *
   * @throws QuireError OFFSET_OUT_OF_RANGE if `from` was dropped
   */
  readCached(from: LogIndex, through: LogIndex, bytesMax: number, detail?: ReadDetail): Frame[] | undefined;

  /**
   * Reads frames from memory or disk, beginning with `from` and ending with `through` at the latest. Their size is at
   * most `bytesMax`, unless the first frame alone is larger. Verifies the checksums of frames from disk. Bodies may be
   * slices of one large buffer: copy a body that is kept for long.
   *
   * @param memory the log may read into it instead of a new buffer, so the frames are valid only until it is used
   *   again; see `memoryForReads`
   * @throws QuireError LOG_CORRUPT or the error of `onDamaged`; OFFSET_OUT_OF_RANGE, SHUTTING_DOWN
   */
  read(from: LogIndex, through: LogIndex, bytesMax: number, detail?: ReadDetail, memory?: Buffer): Promise<Frame[]>;

  /**
   * Like `read`, but damage is not reported to `onDamaged`. For a replica that repairs its own log: its request must
   * not stop this replica too. Absent, like `verifier`, if the log has no files.
   */
  readForRepair?(from: LogIndex, through: LogIndex, bytesMax: number): Promise<Frame[]>;

  /** Returns the verifier of the log's files. Returns undefined for a small log, which its database verifies. */
  verifier?(): LogVerifier | undefined;

  /**
   * Allows the log to remove the frames through this log index from memory as soon as they are in its segments. Called
   * for frames that are unlikely to be read soon.
   */
  release(through: LogIndex): void;

  /** Like `release`, for frames of which only the outlines are likely to be read soon. */
  releaseBodies(through: LogIndex): void;

  /**
   * Returns the log index of the frame that contains `offset`, which must be below `endOffset`.
   *
   * @throws QuireError OFFSET_OUT_OF_RANGE if the record was dropped, possibly during the call; LOG_CORRUPT;
   *   SHUTTING_DOWN
   */
  indexOfOffset(offset: Offset): Promise<LogIndex>;

  /**
   * Returns the log index and base offset of the first record batch from entry `from` on whose max timestamp is at or
   * after `timestampMs`, or undefined if there is none. `from` may be outside the log. If an earlier batch in the
   * segment of `from` has such a timestamp, the offset index cannot narrow the search, which may then read the rest of
   * that segment.
   */
  findTimestamp(timestampMs: number, from: LogIndex): Promise<{ index: LogIndex; baseOffset: Offset } | undefined>;

  /** Returns the term of a kept entry or of `logStart`, and undefined for other log indexes. */
  termAt(index: LogIndex): Term | undefined;

  /**
   * Returns the complete segments, oldest first, from which retention chooses the ones to drop. A segment is complete
   * as soon as the next one has an entry, committed or not. The array is cached, because it is needed for every applied
   * entry.
   */
  segments(): readonly SegmentInfo[];

  /** Whether the newest segment has reached `segmentAgeMs`, so that the next entry completes it. */
  isHeadOld(now: Moment): boolean;

  /**
   * Corrects the dates of segments, which are the cluster times at which the segments began. A segment without a date
   * gets `latestMs`. A segment with a later date also gets `latestMs`, but only if `isCertain` is true. Otherwise, the
   * date may be correct, and the clock of this broker slow. Does nothing while the cluster time is unknown. Must be
   * called regularly.
   */
  date(now: Moment): void;

  /**
   * Drops the segments whose entries are all synced and that end at or before entry `through`, but never the newest
   * segment. With `flush: interval`, syncs all entries first. Drops nothing if a truncation during the call leaves the
   * last of these segments incomplete. Resolves with the new `logStart`.
   */
  dropThrough(through: LogIndex): Promise<LogPosition>;

  /**
   * Removes all entries, and lets the log begin after `start`, the position of a snapshot. Resolves when the change is
   * on disk.
   */
  reset(start: LogPosition, startOffset: Offset): Promise<void>;

  /** Ends the doubt and accepts the current entries as the whole log. Resolves when the change is on disk. */
  clearDoubt(): Promise<void>;

  /** Replaces the settings. Existing segments do not change. */
  configure(settings: LogSettings): void;

  /** Syncs all entries and closes the log. After `onFailed`, only closes the log. Idempotent. */
  close(): Promise<void>;
  /** After `close`, the error of a failed write or sync, also of its own. It does not throw that error. */
  readonly failureAtClose?: Error | undefined;
}

/**
 * `outline`: the bodies of record batches may be omitted (see `Frame.omittedBytes`). Omitted bodies are not checked,
 * and do not count towards `bytesMax`.
 */
export type ReadDetail = "whole" | "outline";

/**
 * The number of bytes that are read in addition to the requested ones. They are needed because a read begins at a place
 * from the offset index, often before the first requested frame.
 */
export const READ_SLACK_BYTES = 32 * KIB;

/** Returns memory that is large enough for a `Log.read` with this `bytesMax`. */
export const memoryForReads = (bytesMax: number): Buffer => ownBuffer(bytesMax + READ_SLACK_BYTES);

export interface SegmentInfo {
  readonly last: LogPosition;
  /** The offset after the segment's last record. */
  readonly endOffset: Offset;
  readonly bytes: number;
  /**
   * The cluster time at which the next segment began on this replica. All entries of this segment were accepted before
   * that time, whatever timestamps their records have. On replicas that received the entries later, this time is later.
   */
  readonly endedMs: number;
}

export interface LogCallbacks {
  /**
   * Called after entries are synced, with the position of the last one. With `flush: interval`, called after they are
   * written. Entries that were truncated in the meantime are not reported.
   */
  onSynced(last: LogPosition): void;
  /**
   * Called when the log fails, for example after a failed write or sync. The log then accepts no more entries and is
   * never synced again (safety rule 11).
   */
  onFailed(error: Error): void;
  /**
   * Called when damage prevents a read or the opening of the log. The caller of that operation gets the same
   * LOG_CORRUPT error, unless it reads and this returns another one.
   */
  onDamaged?(error: QuireError): QuireError | undefined;
}

export interface LogSettings {
  readonly segmentBytes: number;
  /**
   * The maximum age of a segment, by cluster time; 0 for no maximum. If the newest segment is older, the next append
   * begins a new one. Timestamps of records do not count, because otherwise each old record would begin a new segment.
   */
  readonly segmentAgeMs: number;
  /**
   * When entries are reported to `onSynced`. `batch`: after their sync. `interval`: after their write. Written entries
   * are synced every `flushIntervalMs`.
   *
   * With `interval`, a crash of the process loses no reported entry. A power failure loses at most the entries since
   * the last sync. The log then opens with a doubt of kind `torn`, so that its replica does not vote as if its log were
   * complete.
   */
  readonly flush: "batch" | "interval";
  readonly flushIntervalMs: number;
}

/** Returns the error for a read of `what`, which was dropped from a log that now begins at `start`. */
export const dropped = (what: string, start: number): QuireError =>
  new QuireError("OFFSET_OUT_OF_RANGE", `${what} was dropped; the log begins at ${start}`, { details: { start } });

export const isDamage = (error: unknown): error is QuireError =>
  error instanceof QuireError && error.reason === "LOG_CORRUPT";
