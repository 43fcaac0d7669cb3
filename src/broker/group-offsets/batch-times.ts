import { QuireError } from "../../base/errors.js";
import type { Offset } from "../../base/ids.js";
import type { Replica } from "../../replica/replica-ports.js";
import { ChunkDirectory } from "../compaction/chunk-directory.js";
import { type Fragment, fragmentOfFrame } from "../compaction/fragments.js";
import { findFragment } from "../compaction/read-chunk.js";
import type { ModuleStates } from "../partition-module.js";

/** The maximum number of remembered times. Remembering them saves reads while the committed offsets of consumer groups do not change. */
const KEPT_MAX = 1_000;

export interface BatchTime {
  /** The base timestamp of the batch, which its producer has set. */
  readonly timestampMs: number;
  /** The time at which the leader appended the batch. Equals `timestampMs` for a frame of version 1, which does not contain this time. */
  readonly acceptedMs: number;
}

/** Looks up the times of a partition's batches by offset. */
export class BatchTimes {
  readonly #log: Replica["log"];
  readonly #states: ModuleStates;
  readonly #kept = new Map<Offset, BatchTime>();

  constructor(log: Replica["log"], states: ModuleStates) {
    this.#states = states;
    this.#log = log;
  }

  /**
   * Returns the times of the committed batch that contains `offset`, in milliseconds since 1970. Undefined if the batch is no longer in the log and its times
   * are not remembered.
   *
   * @throws QuireError LOG_CORRUPT, SHUTTING_DOWN
   */
  async at(offset: Offset): Promise<BatchTime | undefined> {
    const known = this.#kept.get(offset);
    if (known !== undefined) return known;
    try {
      const batch = await this.#find(offset);
      if (batch === undefined) return undefined;
      const time = { timestampMs: batch.baseTimestampMs, acceptedMs: batch.acceptedMs || batch.baseTimestampMs };
      this.#keep(offset, time);
      return time;
    } catch (error) {
      if (error instanceof QuireError && error.reason === "OFFSET_OUT_OF_RANGE") return undefined;
      throw error;
    }
  }

  /** For a record that compaction has removed, returns the batch of the next one. */
  async #find(offset: Offset): Promise<Fragment | undefined> {
    const log = this.#log;
    const directory = this.#states.find(ChunkDirectory);
    const compacted = directory && (await findFragment(log, directory, { from: offset, mayHave: () => true, isWanted: () => true }));
    const next = Math.max(offset, directory?.compactedTo ?? 0) as Offset;
    if (compacted !== undefined || next >= log.endOffset) return compacted;
    const index = await log.indexOfOffset(next);
    const [frame] = log.readCached(index, index, 1, "outline") ?? (await log.read(index, index, 1, "outline"));
    return frame && fragmentOfFrame(frame);
  }

  #keep(offset: Offset, time: BatchTime): void {
    if (this.#kept.size >= KEPT_MAX) for (const oldest of this.#kept.keys()) if (this.#kept.delete(oldest)) break;
    this.#kept.set(offset, time);
  }
}
