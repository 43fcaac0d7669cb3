import { QuireError } from "../base/errors.js";
import { endOffsetOf, type Frame } from "../base/frame.js";
import { frameBytes } from "../base/frame-codec.js";
import { indexPlus, type LogIndex, type Offset, offset } from "../base/ids.js";
import { EntryKind, type Replica } from "../replica/replica-ports.js";
import type { ReadTarget } from "./data-plane-port.js";
import type { TrafficCounters } from "./partition-traffic.js";
import type { ReadMetrics } from "./read-metrics.js";
import type { ReadPace, Turn } from "./read-pace.js";
import { abortedOffsets, earliestOffset, readableOffset } from "./readable-range.js";
import type { ServedPartitions } from "./served-partitions.js";

/**
 * If a read returns at least this many entries but none of the wanted records, the cursor looks up the log index of the next record instead of reading on.
 * Between two record batches, there may be a million commits of consumer groups.
 */
const SKIPPED_MAX = 100;

interface ReadOptions {
  readonly bytesMax: number;
  readonly atLeastOne: boolean;
  readonly isWanted: () => boolean;
}

/** The disk access of one call to `read`: the permission from `ReadPace`, and the number of bytes read from disk. */
interface DiskTurn {
  turn: Turn | undefined;
  bytes: number;
}

export interface CursorOptions {
  readonly partitions: ServedPartitions;
  readonly pace: ReadPace;
  readonly reads: ReadMetrics;
  readonly traffic: TrafficCounters;
}

/**
 * Reads the committed batches of a partition in order, beginning at an offset. Each read checks again whether this broker may serve the partition, so a cursor
 * can be used across elections. Recent batches are read from memory without waiting, older ones from disk.
 */
export class Cursor {
  readonly #partitions: ServedPartitions;
  readonly #at: ReadTarget;
  readonly #pace: ReadPace;
  readonly #reads: ReadMetrics;
  readonly #traffic: TrafficCounters;
  #replica: Replica | undefined;
  /** The log index at which the next read begins, if known. */
  #index: LogIndex | undefined;
  #position: Offset;
  #seeks = 0;
  /** Whether the last read has found that all readable records were read already. */
  #wasCaughtUp = false;

  constructor({ partitions, pace, reads, traffic }: CursorOptions, at: ReadTarget, position: Offset) {
    this.#partitions = partitions;
    this.#pace = pace;
    this.#reads = reads;
    this.#traffic = traffic;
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
    this.#wasCaughtUp = false;
  }

  /** Returns the partition's replica. @throws QuireError if this broker may not serve the partition, or if `position` is out of range */
  check(): Replica {
    const { replica } = this.#partitions.serving(this.#at);
    const earliest = earliestOffset(replica);
    const latest = replica.highWatermark;
    if (this.#position < earliest || this.#position > latest) {
      throw new QuireError(
        "OFFSET_OUT_OF_RANGE",
        `${this.#at.topic}/${this.#at.partition} has offsets ${earliest} to ${latest}, not ${this.#position}; start at earliest or latest`,
        { details: { topic: this.#at.topic, partition: this.#at.partition, offset: this.#position, earliest, latest, term: replica.term } },
      );
    }
    return replica;
  }

  /**
   * Whether the cursor has passed all readable records, and this broker still serves the partition. With this check, readers ignore changes that add no
   * records to the partition, for example commits of consumer groups.
   */
  isCaughtUp(replica: Replica): boolean {
    return replica.serving && this.#position >= this.end(replica) && earliestOffset(replica) <= this.#position && this.#partitions.runs(replica);
  }

  /**
   * Returns the next record batches, up to `bytesMax` including their headers, and advances `position` beyond them. With `atLeastOne`, the first batch is
   * returned even if it is larger. The result is empty if there is no further readable batch, if the next one is too large, or if `isWanted` returned false
   * after a wait for the disk.
   *
   * @throws QuireError as `check`, and LOG_CORRUPT
   */
  async read(bytesMax: number, atLeastOne: boolean, isWanted: () => boolean): Promise<Frame[]> {
    const disk: DiskTurn = { turn: undefined, bytes: 0 };
    const beganMs = this.#reads.begin();
    try {
      const frames = await this.#read({ bytesMax, atLeastOne, isWanted }, disk);
      this.#measure(frames, beganMs);
      return frames;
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

  async #read({ bytesMax, atLeastOne, isWanted }: ReadOptions, disk: DiskTurn): Promise<Frame[]> {
    for (;;) {
      const replica = this.check();
      this.#passAborted(replica);
      if (this.#position >= this.end(replica)) {
        this.#wasCaughtUp = true;
        return [];
      }
      const from = this.#knownIndex(replica);
      const seeks = this.#seeks;
      if (from === undefined) {
        const found = await replica.log.indexOfOffset(this.#position);
        if (seeks === this.#seeks) {
          this.#replica = replica;
          this.#index = found;
        }
        continue;
      }
      const through = replica.commitIndex;
      if (from > through) return [];
      const cached = replica.log.readCached(from, through, bytesMax);
      if (cached === undefined && disk.turn === undefined) {
        disk.turn = await this.#pace.turn(replica, bytesMax, isWanted);
        if (disk.turn === undefined) return [];
        // The wait may have taken seconds, so the leadership and the log are checked again.
        continue;
      }
      const frames = cached ?? (await this.#readDisk(replica, from, through, bytesMax));
      if (cached === undefined && frames !== undefined) disk.bytes += bytesOf(frames);
      if (frames === undefined || seeks !== this.#seeks) continue;
      const taken = this.#take(frames, replica, bytesMax, atLeastOne);
      if (taken.length > 0) this.#traffic.read(replica.replicaSetId, taken);
      if (taken.length > 0 || this.#index === from) return taken;
      // The entries before `#index` contain no wanted records.
      if (frames.length >= SKIPPED_MAX) this.#index = undefined;
    }
  }

  /** Moves past aborted records without reading them. */
  #passAborted(replica: Replica): void {
    const next = this.#at.uncommitted === true ? this.#position : abortedOffsets(replica).nextGap(this.#position);
    if (next === this.#position) return;
    this.#position = offset(next);
    this.#index = undefined;
  }

  /** Returns `#index`, or undefined if the replica was replaced or its log no longer contains the entry at `#index`. */
  #knownIndex(replica: Replica): LogIndex | undefined {
    const isLost = this.#replica !== replica || (this.#index !== undefined && this.#index <= replica.log.logStart.index);
    return isLost ? undefined : this.#index;
  }

  async #readDisk(replica: Replica, from: LogIndex, through: LogIndex, bytesMax: number): Promise<Frame[] | undefined> {
    try {
      return await replica.log.read(from, through, bytesMax);
    } catch (error) {
      // Retention may have deleted the segment during the read. The caller then looks up the position again, or finds that it is out of range.
      if (from <= replica.log.logStart.index) return undefined;
      throw error;
    }
  }

  #take(frames: readonly Frame[], replica: Replica, bytesMax: number, atLeastOne: boolean): Frame[] {
    const end = this.end(replica);
    const taken: Frame[] = [];
    let bytes = 0;
    for (const frame of frames) {
      if (frame.kind === EntryKind.records) {
        const next = endOffsetOf(frame);
        if (next > end) break;
        if (next > this.#position && frame.isTransactional && this.#at.uncommitted !== true) {
          // After a trim during the read, the partition may have forgotten that the batch is aborted.
          if (this.#position < earliestOffset(replica)) break;
          if (abortedOffsets(replica).has(next - 1)) this.#position = next;
        }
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

const bytesOf = (frames: readonly Frame[]): number => {
  let bytes = 0;
  for (const frame of frames) bytes += frameBytes(frame);
  return bytes;
};
