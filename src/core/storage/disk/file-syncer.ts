import fs from "node:fs";
import { KIB } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import { totalBytes } from "../files.ts";
import { SecondDescriptor } from "./second-descriptor.ts";

/** A full batch and anything larger gains more from bypassing the page cache (`direct-write.ts`). */
export const SYNCED_WRITE_BYTES_MAX = 256 * KIB - 1;
/**
 * A file is busy from its second write within this time. Only busy files get a second descriptor, because a broker can
 * have thousands of logs.
 */
export const BUSY_MS = 250;
export const BUSY_FILES_MAX = 256;

let busyFiles = 0;

/**
 * Syncs one open file, if possible together with the write before the sync (O_DSYNC). A separate sync costs a second
 * trip through the thread pool and the event loop, and on busy cores each trip takes longer than the disk.
 *
 * Such a write syncs only its own bytes and the length of the file (`generic_write_sync` in Linux), so every other
 * change must be reported to `changed`.
 */
export class FileSyncer {
  readonly #file: number;
  readonly #clock: Pick<Clock, "monotonicMs">;
  #descriptor: SecondDescriptor | undefined;
  /**
   * The number of changes that need a sync, and how many of them are on disk. The first stands for whatever happened
   * before the file was opened.
   */
  #changes = 1;
  #syncedChanges = 0;
  #lastWriteMs = Number.NEGATIVE_INFINITY;

  constructor(file: number, clock: Pick<Clock, "monotonicMs">) {
    this.#file = file;
    this.#clock = clock;
  }

  /** Must be called after each other write or truncation, even if it has failed. */
  changed(): void {
    this.#changes += 1;
  }

  /** Writes and syncs in one system call. Returns false and does nothing if that would not save the next sync. */
  write(
    chunks: readonly Buffer[],
    position: number,
    done: (error: Error | null, bytesWritten: number) => void,
  ): boolean {
    const bytes = totalBytes(chunks);
    const descriptor = this.#isSynced() && bytes <= SYNCED_WRITE_BYTES_MAX ? this.#descriptorIfBusy() : undefined;
    if (descriptor === undefined) return false;
    fs.writev(descriptor, chunks as Buffer[], position, (error, written) => {
      // libuv drops an error that follows a partial write (`uv__fs_write_all`). The next sync reports it, because Linux
      // tells each descriptor once.
      if (error !== null || written < bytes) this.changed();
      done(error, written);
    });
    return true;
  }

  sync(done: (error: Error | null) => void): void {
    if (this.#isSynced()) return process.nextTick(done, null);
    const changes = this.#changes;
    fs.fdatasync(this.#file, (error) => {
      if (error === null) this.#syncedChanges = changes;
      done(error);
    });
  }

  /** Closes the second descriptor. Must be called once, and not while a write is under way. */
  close(): void {
    if (this.#descriptor === undefined) return;
    this.#descriptor.close();
    busyFiles -= 1;
  }

  #isSynced(): boolean {
    return this.#syncedChanges === this.#changes;
  }

  #descriptorIfBusy(): number | undefined {
    if (this.#descriptor !== undefined) return this.#descriptor.get();
    const previousMs = this.#lastWriteMs;
    this.#lastWriteMs = this.#clock.monotonicMs();
    if (this.#lastWriteMs - previousMs > BUSY_MS || busyFiles >= BUSY_FILES_MAX) return undefined;
    busyFiles += 1;
    this.#descriptor = new SecondDescriptor(this.#file, { flags: fs.constants.O_WRONLY | fs.constants.O_DSYNC });
    return this.#descriptor.get();
  }
}
