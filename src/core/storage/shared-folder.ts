import type { Files } from "./files.ts";

/**
 * A folder in which several callers change names concurrently. After a failed sync, the kernel may treat all changed
 * names as written, and the next sync then succeeds without writing them (safety rule 11). A failed sync therefore
 * fails every change that is under way, not only the one that asked for it.
 */
export class SharedFolder {
  readonly #files: Pick<Files, "syncFolder">;
  readonly #path: string;
  /**
   * The sync that has not begun yet. Syncs run one at a time, so that the outcome of all earlier ones is known when one
   * ends.
   */
  #next: Promise<void> | undefined;
  #running: Promise<void> = Promise.resolve();
  #lastFailure: { readonly error: unknown } | undefined;

  constructor(files: Pick<Files, "syncFolder">, path: string) {
    this.#files = files;
    this.#path = path;
  }

  /**
   * Calls `changeNames`, and resolves when the changed names are on disk. After a rejection, a name reaches the disk
   * only if it is changed again.
   */
  async change(changeNames: () => Promise<void>): Promise<void> {
    const before = this.#lastFailure;
    await changeNames();
    await this.#sync();
    const after = this.#lastFailure;
    if (after !== undefined && after !== before) throw after.error;
  }

  #sync(): Promise<void> {
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      this.#running = this.#files.syncFolder(this.#path).catch((error: unknown) => {
        this.#lastFailure = { error };
      });
      return this.#running;
    });
    return this.#next;
  }
}
