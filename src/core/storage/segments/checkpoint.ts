import { MIB } from "../../../base/limits.ts";
import type { Doubt } from "../../consensus/types.ts";
import { decodeCheckedJson, encodeCheckedJson } from "../checked-json.ts";
import { type Files, replaceFile } from "../files.ts";
import type { LogStateImage } from "./log-state.ts";

/**
 * The part of a log that is known to be on disk. Frames that follow this part in the files are valid only if the number
 * of their write group is above `group`. A checkpoint therefore also makes a truncation permanent: truncated entries
 * are invalid even before their bytes are removed.
 */
export interface Checkpoint extends LogStateImage {
  readonly format: number;
  /** The number of the last write group that is synced or discarded. */
  readonly group: number;
  /** The offset index of the last segment; null if it has to be loaded from its own file or rebuilt. */
  readonly index: readonly number[] | null;
  readonly doubt?: Doubt;
  /**
   * The id of the machine's boot during which the log began to report entries before they are synced
   * (`flush: interval`); empty if unknown. If the machine has booted again since, reported entries may be missing. If
   * this field is absent, all reported entries are synced.
   */
  readonly deferredIn?: string;
  /**
   * The number of the last journal group in which recovery ignores this log's entries, for example because the log was
   * truncated after they were written. Absent if it is 0.
   */
  readonly voidThrough?: number;
}

export const CHECKPOINT_FORMAT = 1;
export const CHECKPOINT_NAME = "checkpoint";
/**
 * The name of the file that is written when a log fails, for example after a failed write or sync. It contains a
 * checkpoint of the last synced state; see `segmented-log.ts`.
 */
export const FAILED_NAME = "failed";
/**
 * The name of the empty file that is written when the recovery of a log fails. The next attempt then does not trust the
 * page cache; see `recover-log.ts`.
 */
export const UNSURE_NAME = "unsure";

export const encodeCheckpoint = (checkpoint: Checkpoint): Buffer => encodeCheckedJson(checkpoint);

/** Returns the checkpoint; `newer` if a later release wrote it; undefined if it is damaged. */
export function decodeCheckpoint(bytes: Buffer): Checkpoint | "newer" | undefined {
  const value = decodeCheckedJson(bytes) as Checkpoint | undefined;
  if (value === undefined) return undefined;
  return value.format === CHECKPOINT_FORMAT ? value : "newer";
}

const DUE_AFTER_BYTES = 8 * MIB;
/**
 * A checkpoint is due only after the log has written this many times the size of the last checkpoint. This keeps
 * regular checkpoints below 2 % of all written bytes.
 */
const DUE_AFTER_SIZES = 64;

/** Writes the checkpoints of a log, one at a time. Requests that arrive during a write share the next checkpoint. */
export class CheckpointFile {
  readonly #files: Files;
  readonly #folder: string;
  readonly #image: () => Checkpoint;
  #next: Promise<void> | undefined;
  #running: Promise<void> = Promise.resolve();
  /** The size of the last checkpoint, in bytes. */
  #size = 0;

  /**
   * @param image returns the contents of the checkpoint. Called when a write begins, so that a checkpoint is never
   *   older than the request for it
   */
  constructor(files: Files, folder: string, image: () => Checkpoint) {
    this.#files = files;
    this.#folder = folder;
    this.#image = image;
  }

  /** Whether a checkpoint is due after this many bytes were written to the log since the last one. */
  isDueAfter(bytes: number): boolean {
    return bytes >= Math.max(DUE_AFTER_BYTES, DUE_AFTER_SIZES * this.#size);
  }

  /**
   * Writes a checkpoint. Resolves when it is on disk. After a failure all later calls fail too, because the state of
   * the disk is unknown.
   */
  write(): Promise<void> {
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      this.#running = this.#writeNow();
      return this.#running;
    });
    return this.#next;
  }

  async #writeNow(): Promise<void> {
    const bytes = encodeCheckpoint(this.#image());
    this.#size = bytes.length;
    await replaceFile(this.#files, this.#folder, CHECKPOINT_NAME, bytes);
  }
}
