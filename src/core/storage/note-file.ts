import type { Clock, Timer } from "../../base/ports.ts";
import { type OpenFile, syncFile, writeFully } from "./files.ts";

export interface Note {
  readonly bytes: Buffer;
  readonly position: number;
}

/**
 * The delay before a `NoteFile` writes changed notes. Without the delay, the end of a log would be written after every
 * write group. When records are small, these writes would take a twentieth of a broker's processor time.
 */
export const NOTE_DELAY_MS = 20;

/**
 * Writes notes, such as the end of each log, at little cost, because the file is not synced. The notes survive a crash
 * of the process, but changes in the last milliseconds before the crash may be lost. After a power failure, the file
 * may contain older notes. Therefore, a note must stay true when it is outdated.
 */
export class NoteFile {
  readonly #file: OpenFile;
  readonly #clock: Clock;
  readonly #takeChanged: () => readonly Note[];
  #isChanged = false;
  #timer: Timer | undefined;
  #writing: Promise<void> | undefined;
  /** The sync that has not begun yet. Calls share it. */
  #nextSync: Promise<void> | undefined;
  #lastSync: Promise<void> = Promise.resolve();

  /** @param takeChanged returns the notes that have changed since its last call */
  constructor(file: OpenFile, clock: Clock, takeChanged: () => readonly Note[]) {
    this.#file = file;
    this.#clock = clock;
    this.#takeChanged = takeChanged;
  }

  /** Schedules a write of the changed notes. */
  changed(): void {
    this.#isChanged = true;
    if (this.#writing === undefined) this.#timer ??= this.#clock.after(NOTE_DELAY_MS, () => this.#begin());
  }

  /** Writes the changed notes at once and syncs them. For a change after which the older note would be false. */
  sync(): Promise<void> {
    this.#nextSync ??= this.#lastSync.then(() => {
      this.#nextSync = undefined;
      this.#lastSync = this.#sync();
      return this.#lastSync;
    });
    return this.#nextSync;
  }

  async #sync(): Promise<void> {
    await this.#writing;
    // A write that another call has begun in the meantime contains the change too.
    if (this.#writing === undefined) this.#begin();
    await this.#writing;
    // Errors are ignored, because a false note only causes a needless doubt.
    await syncFile(this.#file).catch(() => undefined);
  }

  /** Writes the changed notes and closes the file. */
  async close(): Promise<void> {
    await this.#writing;
    this.#timer?.cancel();
    await this.#write();
    await this.#file.close();
  }

  #begin(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isChanged = false;
    this.#writing = this.#write().then(() => {
      this.#writing = undefined;
      if (this.#isChanged) this.changed();
    });
  }

  async #write(): Promise<void> {
    for (const { bytes, position } of this.#takeChanged()) {
      // Errors are ignored, because the older note in the file is still true.
      await new Promise<void>((resolve) => writeFully(this.#file, [bytes], position, () => resolve()));
    }
  }
}
