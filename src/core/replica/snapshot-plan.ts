import { sumOf } from "../../base/algorithms/sum-of.ts";
import type { LogIndex } from "../../base/ids.ts";
import { MIB } from "../../base/limits.ts";
import type { Log } from "../storage/log.ts";
import type { Snapshot } from "../storage/replica-store.ts";

/**
 * The number of applied bytes after which a new snapshot is taken. A restart applies at most about this many bytes
 * again.
 */
const CHECKPOINT_BYTES = 16 * MIB;
/**
 * After a large snapshot, this many times its size is applied before the next one, so that snapshots remain a small
 * part of the writes.
 */
const BYTES_PER_SNAPSHOT_BYTE = 8;
/**
 * With the policy `state`, the end of a segment gets a snapshot only if the snapshot is at most this many times as
 * large as the entries since the last one. Otherwise each entry would cost more, the larger the state is.
 */
const SNAPSHOT_BYTES_PER_CUT_BYTE = 4;
/**
 * The log of a coordinator has no records, so no retention waits for its cuts, and its state can be larger than its
 * segments. The end of a segment gets a snapshot only after this many times the size of the last one.
 */
const BYTES_PER_COORDINATOR_SNAPSHOT_BYTE = 2;
/**
 * The maximum number of snapshots at the ends of segments. A log with more segments can be cut only at some of their
 * ends.
 */
const SEGMENT_END_SNAPSHOTS_MAX = 64;
/** This many of the newest ones always stay, because compaction and trims often cut a log close to its end. */
const NEWEST_END_SNAPSHOTS = 16;

/**
 * Where a log may be cut. A cut at a log index drops all entries through that index.
 *
 * - `records`: only at the log index of a snapshot. A follower that needs dropped entries gets this snapshot and every
 *   record after it.
 * - `state`: anywhere up to the newest snapshot, because the entries before it are no longer needed.
 */
export type CutPolicy = "records" | "state";

export type PlannedLog = Pick<Log, "logStart" | "lastIndex" | "syncedIndex" | "segments" | "termAt">;

/**
 * Decides which snapshots to take and which to keep. It does no IO: `AppliedState` takes the snapshots, and `Snapshots`
 * saves them. Five kinds are kept:
 *
 * - the one at the log start, for followers that need dropped entries;
 * - the newest one whose entries an object store has, which such followers get instead, and the marked ones that will
 *   succeed it;
 * - those at the ends of whole segments, where the log may be cut;
 * - the newest one, where a restart begins;
 * - the newest one within the synced part of the log, where a restart after a power loss begins.
 */
export class SnapshotPlan {
  readonly #log: PlannedLog;
  /** The log indexes of the snapshots on disk, lowest first. */
  #saved: LogIndex[];
  /** The log index of the newest snapshot, saved or not. */
  #newest: LogIndex;
  #storedAt = 0;
  #marked: readonly LogIndex[] | undefined;
  #bytesSince = 0;
  #snapshotBytes = 0;
  #bytesDue = CHECKPOINT_BYTES;

  /** @param snapshotBytes about the size of the kept snapshots */
  constructor(log: PlannedLog, kept: readonly LogIndex[], snapshotBytes = 0) {
    this.#log = log;
    this.#saved = [...kept].sort((a, b) => a - b);
    this.#newest = this.#saved.at(-1) ?? log.logStart.index;
    this.noteSize(snapshotBytes);
    // The snapshot of a clean stop leads to no cut, so the segments before it still count towards the next one.
    const lastEnd = this.#saved.findLast((at) => this.#endsSegment(at)) ?? 0;
    const uncut = log.segments().filter(({ last }) => last.index > lastEnd && last.index <= this.#newest);
    this.#bytesSince = sumOf(uncut, ({ bytes }) => bytes);
  }

  /**
   * Counts `bytes`, the size of the entries applied since the last call. Returns whether a snapshot is due after the
   * entry at `index`.
   */
  isDue(index: LogIndex, bytes: number, policy: CutPolicy = "records"): boolean {
    this.#bytesSince += bytes;
    if (!this.isNews(index)) return false;
    if (this.#bytesSince >= this.#bytesDue && index <= this.#log.syncedIndex) return true;
    return this.#endsSegment(index) && this.#isWorthCut(policy);
  }

  #isWorthCut(policy: CutPolicy): boolean {
    if (policy === "state") return this.#bytesSince * SNAPSHOT_BYTES_PER_CUT_BYTE >= this.#snapshotBytes;
    const hasRecords = this.#log.segments().at(-1)?.endOffset !== 0;
    return hasRecords || this.#bytesSince >= this.#snapshotBytes * BYTES_PER_COORDINATOR_SNAPSHOT_BYTE;
  }

  /** Whether a snapshot at `index` would be newer than all snapshots that were taken. */
  isNews(index: LogIndex): boolean {
    return index > this.#newest;
  }

  /** Whether a snapshot newer than the one at `index` was taken. */
  isOutdated(index: LogIndex): boolean {
    return index < this.#newest;
  }

  /** Whether a restart begins at or after `index`, also after a power loss. */
  covers(index: LogIndex): boolean {
    return this.#saved.some((at) => at >= index && at <= this.#log.syncedIndex);
  }

  /**
   * Notes that a snapshot at `index` was taken. The snapshot may not be saved yet. Until it is encoded, it is taken to
   * be as large as the last one.
   */
  taken(index: LogIndex, bytes = this.#snapshotBytes): void {
    this.#newest = index;
    this.#bytesSince = 0;
    this.noteSize(bytes);
  }

  /** Notes the size of a snapshot that was encoded after it was taken. */
  noteSize(bytes: number): void {
    this.#snapshotBytes = bytes;
    this.#bytesDue = Math.max(CHECKPOINT_BYTES, bytes * BYTES_PER_SNAPSHOT_BYTE);
  }

  /**
   * Returns the log indexes of the older snapshots to keep when the one at `index` is saved. Undefined if the one at
   * `index` must not be saved, because an installed snapshot is newer.
   */
  keptBeside(index: LogIndex): readonly LogIndex[] | undefined {
    const last = this.#saved.at(-1);
    if (last !== undefined && last >= index) return undefined;
    const { syncedIndex, logStart } = this.#log;
    const ends = new Map(this.#log.segments().map((segment, i) => [segment.last.index, i + 1]));
    const newestSynced = index > syncedIndex ? this.#saved.findLast((at) => at <= syncedIndex) : undefined;
    const isNeeded = (at: LogIndex): boolean =>
      at === logStart.index ||
      at === newestSynced ||
      (at > logStart.index && (at === this.#storedAt || this.#marked?.includes(at) === true));
    const places = this.#saved.flatMap((at) => ends.get(at) ?? []);
    const keptPlaces = new Set(thinnedEvenly(places));
    return this.#saved.filter((at) => isNeeded(at) || keptPlaces.has(ends.get(at) ?? 0));
  }

  /** Notes that the snapshots at `index` and `kept` are on disk, and no others. */
  saved(index: LogIndex, kept: readonly LogIndex[]): void {
    this.#saved = [...kept, index];
  }

  /** Keeps the snapshot at `index`. The mark before it stays too, because `noteStored` may come a little later. */
  mark(index: LogIndex): void {
    this.#marked = [...(this.#marked?.slice(-1) ?? []), index];
  }

  /** Returns the snapshot that followers would newly get if an object store had the entries through `index`. */
  newStoredAt(index: LogIndex): LogIndex | undefined {
    return this.#saved.findLast(
      (at) => at <= Math.min(index, this.#log.syncedIndex) && at > Math.max(this.#storedAt, this.#log.logStart.index),
    );
  }

  /** Returns whether followers get another snapshot from now on. */
  noteStored(index: LogIndex): boolean {
    const at = this.newStoredAt(index);
    this.#storedAt = at ?? this.#storedAt;
    return at !== undefined;
  }

  /** Notes that an installed snapshot at `index` has replaced all others. */
  replaced(index: LogIndex, bytes = 0): void {
    this.#saved = [index];
    this.taken(index, bytes);
  }

  /**
   * Returns the log index at which the log may be cut, if there is one. With `records`, this is the last snapshot at or
   * before `upTo` that lies at the end of a segment; with `state`, it is the newest snapshot. Snapshots beyond the
   * synced part of the log do not count, because a power loss may remove the entries there.
   */
  cutAt(policy: CutPolicy, upTo: LogIndex): LogIndex | undefined {
    const { syncedIndex, logStart } = this.#log;
    if (policy === "state") return this.#saved.findLast((at) => at > logStart.index && at <= syncedIndex);
    // `at < syncedIndex` shows that all entries through `at` are on disk. With `flush: interval`, `syncedIndex` also
    // counts entries that are written but not synced. Even then, the segment that ends at `at` was synced before the
    // next segment was written.
    return this.#saved.findLast((at) => at <= upTo && at > logStart.index && at < syncedIndex && this.#endsSegment(at));
  }

  /** Returns the log index of the snapshot for a follower that needs dropped entries. */
  forFollower(policy: CutPolicy): LogIndex | undefined {
    return policy === "state"
      ? this.#saved.at(-1)
      : this.#saved.find((at) => at === Math.max(this.#storedAt, this.#log.logStart.index));
  }

  /**
   * Whether a whole segment ends at `index`. Uses a binary search, because this runs for every entry and a log may have
   * many segments.
   */
  #endsSegment(index: LogIndex): boolean {
    const segments = this.#log.segments();
    let low = 0;
    let high = segments.length - 1;
    while (low <= high) {
      const middle = (low + high) >> 1;
      const last = segments[middle]?.last.index ?? index;
      if (last === index) return true;
      if (last < index) low = middle + 1;
      else high = middle - 1;
    }
    return false;
  }
}

/**
 * Reduces the places at which a log can be cut to `SEGMENT_END_SNAPSHOTS_MAX`. A place is the number of segments before
 * it. Each step removes the place that leaves the smallest gap, so no new gap exceeds a 24th of the log. Old places
 * must stay as dense as newer ones: retention cuts at the old end, and frees nothing if every place is removed before
 * its segment expires.
 */
function thinnedEvenly(places: readonly number[]): number[] {
  const kept = [...places];
  while (kept.length > SEGMENT_END_SNAPSHOTS_MAX) {
    const gaps = kept.slice(0, -NEWEST_END_SNAPSHOTS).map((place, i) => (kept[i + 1] ?? place) - (kept[i - 1] ?? 0));
    kept.splice(gaps.indexOf(Math.min(...gaps)), 1);
  }
  return kept;
}

/**
 * Returns the snapshots that match the log, newest first. A restart begins from the first one. A snapshot matches if
 * the log has the same term at the snapshot's log index. After a power loss, the log may end before a snapshot, or have
 * an entry of another term at the snapshot's log index. After a cut, the log may begin after a snapshot.
 */
export const usableSnapshots = (snapshots: readonly Snapshot[], log: PlannedLog): readonly Snapshot[] =>
  snapshots.filter(({ index, term }) => index <= log.lastIndex && log.termAt(index) === term);
