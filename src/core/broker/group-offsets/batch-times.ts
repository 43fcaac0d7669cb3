import { QuireError } from "../../../base/errors.ts";
import type { Offset } from "../../../base/ids.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import { type Chunk, ChunkDirectory } from "../compaction/chunk-directory.ts";
import { type Fragment, fragmentOfFrame } from "../compaction/fragments.ts";
import { findFragment } from "../compaction/read-chunk.ts";
import type { ModuleStates } from "../partition/partition-module.ts";
import { AbortedOffsets } from "../transactions/participant/aborted-offsets.ts";

/**
 * The maximum number of remembered times. Remembering them saves reads while the committed offsets of consumer groups
 * do not change.
 */
const KEPT_MAX = 1_000;

export interface BatchTime {
  /** The base timestamp of the batch, which its producer has set. */
  readonly timestampMs: number;
  /**
   * The time at which the leader appended the batch. Equals `timestampMs` for a frame of version 1, which does not
   * contain this time.
   */
  readonly acceptedMs: number;
}

/** The first record at or after an offset, with the times of its batch. */
export interface TimedRecord extends BatchTime {
  readonly offset: Offset;
}

interface Kept {
  readonly record: TimedRecord;
  /** Undefined for a record that was not compacted yet. */
  readonly chunk: Chunk | undefined;
}

/** Looks up the times of a partition's batches by offset. */
export class BatchTimes {
  readonly #log: Replica["log"];
  readonly #states: ModuleStates;
  readonly #storedTimeOf: ((offset: Offset) => number | undefined) | undefined;
  readonly #kept = new Map<Offset, Kept>();

  constructor(log: Replica["log"], states: ModuleStates, storedTimeOf?: (offset: Offset) => number | undefined) {
    this.#storedTimeOf = storedTimeOf;
    this.#states = states;
    this.#log = log;
  }

  /**
   * Returns the result of `at` if it needs no read. A remembered record does not count if compaction may have removed
   * it since.
   */
  known(offset: Offset): TimedRecord | undefined {
    const kept = this.#kept.get(offset);
    if (kept === undefined) return undefined;
    const { record, chunk } = kept;
    const directory = this.#states.find(ChunkDirectory);
    if (record.offset < (directory?.compactedTo ?? 0))
      return chunk !== undefined && chunk === directory?.next(record.offset) ? record : undefined;
    return record;
  }

  /**
   * Returns the record at `offset`, or the next one if compaction has removed it. Undefined if the log has no such
   * record before `end`, the readable offset, and it is not remembered.
   *
   * @throws QuireError LOG_CORRUPT, SHUTTING_DOWN
   */
  async at(offset: Offset, end: Offset): Promise<TimedRecord | undefined> {
    const known = this.known(offset);
    if (known !== undefined) return known;
    const storedMs = this.#storedTimeOf?.(offset);
    if (storedMs !== undefined) return { offset, timestampMs: storedMs, acceptedMs: storedMs };
    try {
      const kept = await this.#find(offset);
      if (kept === undefined || kept.record.offset >= end) return undefined;
      this.#keep(offset, kept);
      return kept.record;
    } catch (error) {
      if (error instanceof QuireError && error.reason === "OFFSET_OUT_OF_RANGE") return undefined;
      throw error;
    }
  }

  async #find(offset: Offset): Promise<Kept | undefined> {
    const log = this.#log;
    const directory = this.#states.find(ChunkDirectory);
    const compacted =
      directory && (await findFragment(log, directory, { from: offset, mayHave: () => true, isWanted: () => true }));
    if (compacted !== undefined)
      return { record: recordOf(compacted, offset), chunk: directory?.next(Math.max(offset, compacted.baseOffset)) };
    const first = Math.max(offset, directory?.compactedTo ?? 0);
    const next = (this.#states.find(AbortedOffsets)?.nextGap(first) ?? first) as Offset;
    if (next >= log.endOffset) return undefined;
    const index = await log.indexOfOffset(next);
    const [frame] = log.readCached(index, index, 1, "outline") ?? (await log.read(index, index, 1, "outline"));
    return frame && { record: recordOf(fragmentOfFrame(frame), next), chunk: undefined };
  }

  #keep(offset: Offset, kept: Kept): void {
    if (this.#kept.size >= KEPT_MAX) for (const oldest of this.#kept.keys()) if (this.#kept.delete(oldest)) break;
    this.#kept.set(offset, kept);
  }
}

const recordOf = ({ baseOffset, baseTimestampMs, acceptedMs }: Fragment, from: Offset): TimedRecord => ({
  offset: Math.max(from, baseOffset) as Offset,
  timestampMs: baseTimestampMs,
  acceptedMs: acceptedMs || baseTimestampMs,
});
