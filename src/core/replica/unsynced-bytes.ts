import type { LogIndex } from "../../base/ids.ts";
import type { Frame, Log } from "../storage/log.ts";

/** An estimate of the memory that an entry takes in addition to its body. */
const ENTRY_OVERHEAD_BYTES = 256;

/**
 * The entries of all partitions of a broker that are not on its disk yet, and therefore stay in memory. Followers can
 * commit entries without their leader's disk, so the limits for uncommitted batches do not bound them.
 */
export class UnsyncedBytes {
  readonly #bytesMax: number;
  bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isFull(): boolean {
    return this.bytes > this.#bytesMax;
  }
}

/**
 * One log's part of `UnsyncedBytes`. It keeps two sums instead of the size of each entry, and may therefore count an
 * entry for one sync longer than necessary.
 */
export class UnsyncedShare {
  readonly total: UnsyncedBytes;
  /** The size of the counted entries through `#olderThrough`, and of those after it. */
  #olderBytes = 0;
  #newerBytes = 0;
  #olderThrough = 0;

  constructor(total: UnsyncedBytes) {
    this.total = total;
  }

  appended(frames: readonly Frame[]): void {
    let bytes = 0;
    for (const { body } of frames) bytes += body.length + ENTRY_OVERHEAD_BYTES;
    this.#newerBytes += bytes;
    this.total.bytes += bytes;
  }

  /** Must be called after a sync, a truncation or a reset of the log. */
  update({ syncedIndex, lastIndex }: Pick<Log, "syncedIndex" | "lastIndex">): void {
    if (syncedIndex >= lastIndex) this.release();
    else if (syncedIndex >= this.#olderThrough) this.#dropOlder(lastIndex);
    else this.#olderThrough = Math.min(this.#olderThrough, lastIndex);
  }

  release(): void {
    this.total.bytes -= this.#olderBytes + this.#newerBytes;
    this.#olderBytes = 0;
    this.#newerBytes = 0;
    this.#olderThrough = 0;
  }

  #dropOlder(lastIndex: LogIndex): void {
    this.total.bytes -= this.#olderBytes;
    this.#olderBytes = this.#newerBytes;
    this.#newerBytes = 0;
    this.#olderThrough = lastIndex;
  }
}
