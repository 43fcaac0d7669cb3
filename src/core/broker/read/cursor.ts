import { QuireError } from "../../../base/errors.ts";
import type { RecordMatcher } from "../../../base/filters/compile-filter.ts";
import { indexPlus, type LogIndex, type Offset, offset } from "../../../base/ids.ts";
import { KIB, MIB } from "../../../base/limits.ts";
import { endOffsetOf, type Frame, isHiddenBatch } from "../../../base/records/frame.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import { servedBytesMaxOf } from "../../../base/topics/size-limits.ts";
import { EntryKind, type Replica } from "../../replica/replica-ports.ts";
import type { ChunkCache } from "../compaction/chunk-cache.ts";
import { ChunkDirectory } from "../compaction/chunk-directory.ts";
import { CopyState } from "../copies/state/copy-state.ts";
import type { ReadTarget } from "../data-plane-port.ts";
import type { Deadlines } from "../partition/deadlines.ts";
import { findState } from "../partition/partition-state.ts";
import type { TrafficCounters } from "../partition/partition-traffic.ts";
import type { ServedPartitions } from "../partition/served-partitions.ts";
import { abortedOffsets, checkInRange, compactedOffset, earliestOffset, readableOffset } from "../readable-range.ts";
import { historyOf } from "../tiers/state/history-of.ts";
import { localStartOf } from "../tiers/state/needs.ts";
import { OpenTransactions } from "../transactions/participant/open-transactions.ts";
import type { DiskTurn, ReadOptions, Step } from "./cursor-step.ts";
import { followedAt } from "./follower-reads.ts";
import { type KafkaConversions, needsConversion } from "./kafka-conversions.ts";
import type { ReadMetrics } from "./read-metrics.ts";
import type { ReadPace } from "./read-pace.ts";
import type { RecordSelector } from "./record-selector.ts";
import { STORE_PENDING, type StoreWait } from "./store-wait.ts";
import { whileServed } from "./while-served.ts";

/**
 * If a read returns at least this many entries but none of the wanted records, the cursor looks up the log index of the
 * next record instead of reading on. Between two record batches, there may be a million commits of consumer groups.
 */
const SKIPPED_MAX = 100;
/**
 * The growth of converted batches does not shorten a read below this size, which has room for `SKIPPED_MAX` small
 * entries.
 */
const SHORTENED_READ_BYTES_MIN = 32 * KIB;
/** The stored bytes that one read passes to a filter. */
const SCAN_BYTES_MAX = MIB;

export interface CursorOptions {
  readonly partitions: ServedPartitions;
  readonly deadlines: Deadlines;
  readonly pace: ReadPace;
  readonly reads: ReadMetrics;
  readonly traffic: TrafficCounters;
  readonly chunks: ChunkCache;
  readonly conversions: KafkaConversions;
  readonly selector: RecordSelector;
}

/**
 * Reads the committed batches of a partition in order, beginning at an offset. Each read checks again whether this
 * broker may serve the partition, so a cursor can be used across elections. Recent batches are read from memory without
 * waiting, older ones from disk.
 */
export class Cursor {
  /** If set, a read returns nothing while its entries come from the object store. */
  storeWait: StoreWait | undefined;
  readonly #partitions: ServedPartitions;
  readonly #deadlines: Deadlines;
  readonly #at: ReadTarget;
  readonly #pace: ReadPace;
  readonly #reads: ReadMetrics;
  readonly #traffic: TrafficCounters;
  readonly #chunks: ChunkCache;
  readonly #conversions: KafkaConversions;
  readonly #selector: RecordSelector;
  #replica: Replica | undefined;
  /** The log index at which the next read begins, if known. */
  #index: LogIndex | undefined;
  /** The last result of a lookup. */
  #foundIndex: LogIndex | undefined;
  #position: Offset;
  #seeks = 0;
  /** Set by `check`. */
  #recordBytesMax = 0;
  /** Whether the last read has found that all readable records were read already. */
  #wasCaughtUp = false;
  /**
   * The factor by which conversion has enlarged the last batches. The next read from disk is shorter by it, because
   * batches that do not fit are read again.
   */
  #growth = 1;
  /**
   * The size of the last selection of a filter, relative to the stored batches. The next read is sized so that its
   * selection is likely to fit.
   */
  #selectedShare = 1;

  constructor(
    { partitions, deadlines, pace, reads, traffic, chunks, conversions, selector }: CursorOptions,
    at: ReadTarget,
    position: Offset,
  ) {
    this.#partitions = partitions;
    this.#deadlines = deadlines;
    this.#pace = pace;
    this.#reads = reads;
    this.#traffic = traffic;
    this.#chunks = chunks;
    this.#conversions = conversions;
    this.#selector = selector;
    this.#at = at;
    this.#position = position;
  }

  get position(): Offset {
    return this.#position;
  }

  /** Returns the offset at which this cursor must wait. */
  end(replica: Replica): Offset {
    return this.#at.uncommitted === true ? replica.highWatermark : readableOffset(replica);
  }

  seek(position: Offset): void {
    this.#position = position;
    this.#index = undefined;
    this.#seeks += 1;
    this.storeWait?.reset();
    this.#wasCaughtUp = false;
  }

  /**
   * Returns the partition's replica.
   *
   * @throws QuireError if this broker may not serve the partition, or if `position` is out of range
   */
  check(): Replica {
    const followed = followedAt(this.#partitions, this.#at, this.#position);
    const { topic, replica } = followed ?? this.#partitions.serving(this.#at);
    this.#recordBytesMax = servedBytesMaxOf(topic.settings);
    if (followed === undefined) checkInRange(this.#at, replica, this.#position);
    return replica;
  }

  /**
   * Whether the cursor has passed all readable records, and this broker still serves the partition. With this check,
   * readers ignore changes that add no records to the partition, for example commits of consumer groups.
   */
  isCaughtUp(replica: Replica): boolean {
    return (
      (replica.serving || followedAt(this.#partitions, this.#at, this.#position)?.replica === replica) &&
      this.#position >= this.end(replica) &&
      earliestOffset(replica) <= this.#position &&
      this.#partitions.runs(replica)
    );
  }

  /**
   * Returns the next record batches, up to `bytesMax` including their headers, and advances `position` beyond them.
   * With `atLeastOne`, the first batch is returned even if it is larger. The result is empty if there is no further
   * readable batch, if the next one is too large, or if `isWanted` returned false after a wait for the disk. With a
   * filter, it is also empty if a limited scan has found no match; `position` has then advanced.
   *
   * @throws QuireError as `check` and `KafkaConversions.partsOf`, LOG_CORRUPT, and the error of a batch that a filter
   *   cannot read
   */
  async read(bytesMax: number, atLeastOne: boolean, isWanted: () => boolean): Promise<Frame[]> {
    const disk: DiskTurn = { turn: undefined, bytes: 0 };
    const beganMs = this.#reads.begin();
    try {
      const frames = await this.#read({ bytesMax, atLeastOne, isWanted }, disk);
      this.#measure(frames, beganMs);
      return frames;
    } catch (thrown) {
      if (thrown === STORE_PENDING) return [];
      // A follower's disk or its access to the store may fail alone, so it refers the reader to the leader.
      if (this.#at.rack !== undefined && thrown instanceof QuireError) this.#partitions.leading(this.#at);
      throw thrown;
    } finally {
      if (disk.turn !== undefined) this.#pace.done(disk.turn, disk.bytes);
    }
  }

  #measure([first]: readonly Frame[], beganMs: number): void {
    const replica = this.#replica;
    if (first === undefined || replica === undefined) return;
    this.#reads.read(beganMs);
    if (this.#wasCaughtUp) this.#reads.delivered(first, replica);
    this.#wasCaughtUp = this.#position >= this.end(replica);
  }

  async #read(options: ReadOptions, disk: DiskTurn): Promise<Frame[]> {
    for (;;) {
      const replica = this.check();
      this.#passAborted(replica);
      if (this.#position >= this.end(replica)) {
        this.#wasCaughtUp = true;
        return [];
      }
      const from = this.#position;
      const isCompacted = from < compactedOffset(replica);
      const { filter } = this.#at;
      const scan = filter === undefined ? options : this.#scanFor(options);
      const step = isCompacted ? this.#readChunk(replica, scan, disk) : this.#readBatches(replica, scan, disk);
      let taken = step instanceof Promise ? await step : step;
      if (filter !== undefined && taken !== undefined)
        taken = await this.#select(filter, taken, from, replica, options);
      else if (taken?.some(this.#needsConversion)) taken = await this.#convert(taken, from, replica, options);
      else if (taken !== undefined && taken.length > 0) this.#growth = 1;
      if (taken === undefined) continue;
      if (taken.length === 0) return taken;
      this.#traffic.read(replica.replicaSetId, taken);
      this.#reads.sent(taken, replica, this.#at.rack);
      return taken;
    }
  }

  #scanFor({ bytesMax, isWanted }: ReadOptions): ReadOptions {
    const fittingBytes = Math.ceil(Math.max(1, bytesMax) / this.#selectedShare);
    return {
      bytesMax: Math.min(SCAN_BYTES_MAX, Math.max(SHORTENED_READ_BYTES_MIN, fittingBytes)),
      atLeastOne: true,
      isWanted,
    };
  }

  /**
   * Returns the matching records from the offset `from` on, and moves back to the first record that the selection has
   * not reached.
   */
  async #select(
    matcher: RecordMatcher,
    frames: Frame[],
    from: Offset,
    { replicaSetId }: Replica,
    { bytesMax, atLeastOne }: ReadOptions,
  ): Promise<Step> {
    if (frames.length === 0) return frames;
    const seeks = this.#seeks;
    const request = { frames, replicaSetId, matcher, from, bytesMax, atLeastOne, recordBytesMax: this.#recordBytesMax };
    const { fragments, fragmentBytes, rest, error } = await this.#selector.select({ ...request, lane: this.#at.lane });
    if (seeks !== this.#seeks) return undefined;
    this.#selectedShare =
      fragmentBytes / bytesOf(rest === undefined ? frames : frames.slice(0, frames.indexOf(rest.frame) + 1));
    if (rest !== undefined) this.#moveBack(rest.offset, rest.frame);
    // The records before an unreadable batch are returned first.
    if (error !== undefined && this.#position === from) throw error;
    return fragments;
  }

  #moveBack(position: Offset, { index }: Frame): void {
    this.#position = position;
    // Within a chunk, the index is unknown, and the frame has that of the chunk.
    if (this.#index !== undefined) this.#index = index;
  }

  readonly #needsConversion = (frame: Frame): boolean => needsConversion(frame, this.#at);

  /**
   * Replaces Kafka batches by their parts from the offset `from` on. The parts may be much larger, so the cursor moves
   * back to the first one that does not fit.
   */
  async #convert(
    frames: readonly Frame[],
    from: Offset,
    { replicaSetId }: Replica,
    { bytesMax, atLeastOne }: ReadOptions,
  ): Promise<Step> {
    const seeks = this.#seeks;
    const taken: Frame[] = [];
    let bytes = 0;
    let storedBytes = 0;
    let convertedBytes = 0;
    const moveBackTo = (frame: Frame): Frame[] => {
      this.#moveBack(offset(Math.max(from, frame.baseOffset)), frame);
      return taken;
    };
    for (const frame of frames) {
      const parts = this.#needsConversion(frame)
        ? await this.#conversions.partsOf(frame, replicaSetId, this.#at, this.#recordBytesMax).catch(toError)
        : [frame];
      if (seeks !== this.#seeks) return undefined;
      if (parts instanceof Error) {
        // The batches before an unreadable one are returned first.
        if (moveBackTo(frame).length > 0) return taken;
        throw parts;
      }
      storedBytes += frameBytes(frame);
      convertedBytes += bytesOf(parts);
      this.#growth = convertedBytes / storedBytes;
      for (const part of parts) {
        if (endOffsetOf(part) <= from) continue;
        bytes += frameBytes(part);
        if (bytes > bytesMax && !(atLeastOne && taken.length === 0)) return moveBackTo(part);
        taken.push(part);
      }
    }
    return taken;
  }

  /** Returns no promise for batches in memory, which is the usual case. */
  #readBatches(replica: Replica, options: ReadOptions, disk: DiskTurn): Step | Promise<Step> {
    const from = this.#knownIndex(replica);
    if (from === undefined) return this.#lookUp(replica);
    const through = this.#lastReadableIndex(replica);
    if (from > through) return [];
    const cached = historyOf(replica).readCached(from, through, options.bytesMax);
    if (cached !== undefined) return this.#advance(cached, replica, options);
    // Gigabytes of chunks may lie between two batches.
    if (from !== this.#foundIndex && from <= (findState(replica, ChunkDirectory)?.lastIndex ?? 0))
      return this.#lookUp(replica);
    if (disk.turn === undefined) return this.#awaitTurn(replica, options, disk);
    const seeks = this.#seeks;
    return this.#readDisk(replica, from, through, options.bytesMax).then((frames) => {
      if (frames === undefined) return undefined;
      disk.bytes += bytesOf(frames);
      // The partition forgets which of the compacted batches were aborted.
      return seeks !== this.#seeks || this.#position < compactedOffset(replica)
        ? undefined
        : this.#advance(frames, replica, options);
    });
  }

  /**
   * A read ends before an open transaction. While transactions overlap, the batches behind it would otherwise be read
   * again after each commit.
   */
  #lastReadableIndex(replica: Replica): LogIndex {
    const unreadable =
      this.end(replica) < replica.highWatermark
        ? findState(replica, OpenTransactions)?.firstUnreadableIndex()
        : undefined;
    return unreadable === undefined ? replica.commitIndex : indexPlus(unreadable, -1);
  }

  #advance(frames: readonly Frame[], replica: Replica, { bytesMax, atLeastOne }: ReadOptions): Step {
    const from = this.#index;
    const taken = this.#take(frames, replica, bytesMax, atLeastOne);
    if (taken.length > 0 || this.#index === from) return taken;
    // The entries before `#index` contain no wanted records.
    if (frames.length >= SKIPPED_MAX) this.#index = undefined;
    return undefined;
  }

  async #readChunk(replica: Replica, options: ReadOptions, disk: DiskTurn): Promise<Step> {
    const directory = findState(replica, ChunkDirectory);
    const chunk = directory?.next(this.#position);
    this.#index = undefined;
    if (chunk === undefined) {
      this.#position = offset(compactedOffset(replica));
      return undefined;
    }
    const { withHidden = false } = this.#at;
    let fragments = chunk.records === 0 && !withHidden ? [] : this.#chunks.find(chunk);
    if (fragments === undefined) {
      if (disk.turn === undefined) return await this.#awaitTurn(replica, options, disk);
      fragments = await this.#load(chunk.index <= localStartOf(replica).index, () =>
        this.#chunks.load(historyOf(replica), chunk),
      );
      disk.bytes += chunk.bytes;
      if (directory?.next(this.#position) !== chunk) return undefined;
    }
    const to = Math.min(chunk.to, compactedOffset(replica));
    const { frames, next } = this.#chunks.take(chunk, fragments, {
      from: this.#position,
      to,
      bytesMax: options.bytesMax,
      atLeastOne: options.atLeastOne,
      withHidden,
    });
    this.#position = offset(next);
    return frames.length > 0 || next < to ? frames : undefined;
  }

  async #lookUp(replica: Replica): Promise<undefined> {
    const seeks = this.#seeks;
    const position = this.#position;
    try {
      const found = await this.#load(position < localStartOf(replica).offset, () =>
        historyOf(replica).indexOfOffset(position),
      );
      if (seeks !== this.#seeks) return;
      this.#replica = replica;
      this.#index = found;
      this.#foundIndex = found;
    } catch (error) {
      // Compaction may have dropped the segment during the lookup.
      if (position >= compactedOffset(replica)) throw error;
    }
  }

  #load<Result>(isStored: boolean, read: () => Promise<Result>): Promise<Result> {
    const reading = isStored && this.storeWait !== undefined ? this.storeWait.unlessSlow(read) : read();
    return whileServed(this.#deadlines, () => this.check(), reading);
  }

  /** Returns no batches if the read is no longer wanted. The wait may take seconds. */
  async #awaitTurn(replica: Replica, { bytesMax, isWanted }: ReadOptions, disk: DiskTurn): Promise<Step> {
    disk.turn = await this.#pace.turn(replica, bytesMax, isWanted);
    return disk.turn === undefined ? [] : undefined;
  }

  /**
   * Moves past aborted records without reading them. The hidden batches of a copy count as aborted, so a reader that
   * wants them passes nothing there.
   */
  #passAborted(replica: Replica): void {
    if (this.#at.withHidden === true && this.#position < (findState(replica, CopyState)?.copiedEnd ?? 0)) return;
    const next = this.#at.uncommitted === true ? this.#position : abortedOffsets(replica).nextGap(this.#position);
    if (next === this.#position) return;
    this.#position = offset(next);
    this.#index = undefined;
  }

  /** Returns `#index`, or undefined if the replica was replaced or its log no longer contains the entry at `#index`. */
  #knownIndex(replica: Replica): LogIndex | undefined {
    const isLost =
      this.#replica !== replica || (this.#index !== undefined && this.#index <= historyOf(replica).logStart.index);
    return isLost ? undefined : this.#index;
  }

  async #readDisk(replica: Replica, from: LogIndex, through: LogIndex, bytesMax: number): Promise<Frame[] | undefined> {
    const fittingBytes = Math.max(SHORTENED_READ_BYTES_MIN, Math.ceil(bytesMax / this.#growth));
    try {
      return await this.#load(from <= localStartOf(replica).index, () =>
        historyOf(replica).read(from, through, Math.min(bytesMax, fittingBytes)),
      );
    } catch (error) {
      // Retention may have deleted the segment during the read. The caller then looks up the position again, or finds
      // that it is out of range.
      if (from <= historyOf(replica).logStart.index) return undefined;
      throw error;
    }
  }

  #take(frames: readonly Frame[], replica: Replica, bytesMax: number, atLeastOne: boolean): Frame[] {
    const end = this.end(replica);
    const taken: Frame[] = [];
    let bytes = 0;
    for (const frame of frames) {
      if (frame.kind === EntryKind.records || (this.#at.withHidden === true && isHiddenBatch(frame))) {
        const next = endOffsetOf(frame);
        if (next > end) break;
        if (next > this.#position && frame.isTransactional && this.#at.uncommitted !== true) {
          // After a trim during the read, the partition may have forgotten that the batch is aborted.
          if (this.#position < earliestOffset(replica)) break;
          if (abortedOffsets(replica).has(next - 1)) this.#position = next;
        }
        if (frame.isAborted && (this.#at.uncommitted !== true || this.#at.withoutAborted))
          this.#position = offset(Math.max(this.#position, next));
        if (next > this.#position) {
          bytes += frameBytes(frame);
          if (bytes > bytesMax && !(atLeastOne && taken.length === 0)) break;
          taken.push(frame);
          this.#position = next;
        }
      } else if (frame.kind === EntryKind.gap) {
        if (endOffsetOf(frame) > end) break;
        this.#position = offset(Math.max(this.#position, endOffsetOf(frame)));
      }
      this.#index = indexPlus(frame.index, 1);
    }
    return taken;
  }
}

const toError = (thrown: unknown): Error => (thrown instanceof Error ? thrown : new Error(String(thrown)));

export const bytesOf = (frames: readonly Frame[]): number => {
  let bytes = 0;
  for (const frame of frames) bytes += frameBytes(frame);
  return bytes;
};
