/** Marks failed small logs with a file, so that `quire doctor` finds them. */
import { type Files, writeFile } from "../files.ts";

/** Follows the key of a log in the name of its mark. */
export const FAILURE_MARK_SUFFIX = ".failed";

/**
 * Empty files beside the folders of logs, which tell `quire doctor` that a small log has failed. The log's own files
 * `failed` and `unsure` exist only in memory, and the database may be the part that has failed. No recovery depends on
 * a mark, so marks are not synced, and errors are ignored.
 */
export class FailureMarks {
  readonly #files: Files;
  readonly #folder: string;
  /** The keys of the logs that may have a mark. */
  readonly #marked = new Set<string>();
  #lastChange: Promise<void> = Promise.resolve();

  /** @param folder the folder that contains a folder for each log */
  constructor(files: Files, folder: string) {
    this.#files = files;
    this.#folder = folder;
  }

  /** Finds the marks of earlier processes among the names in the folder. */
  found(names: readonly string[]): void {
    for (const name of names)
      if (name.endsWith(FAILURE_MARK_SUFFIX)) this.#marked.add(name.slice(0, -FAILURE_MARK_SUFFIX.length));
  }

  add(key: string): void {
    this.#marked.add(key);
    this.#change(key, (path) => writeFile(this.#files, path, Buffer.alloc(0), { sync: false }));
  }

  /** Needs no IO for a log without a mark. */
  remove(key: string): void {
    if (this.#marked.delete(key)) this.#change(key, (path) => this.#files.remove(path));
  }

  /** Resolves when all changes so far have ended. */
  get settled(): Promise<void> {
    return this.#lastChange;
  }

  /** One at a time, because a failure of the database fails thousands of logs at once. */
  #change(key: string, change: (path: string) => Promise<void>): void {
    const path = `${this.#folder}/${key}${FAILURE_MARK_SUFFIX}`;
    this.#lastChange = this.#lastChange.then(() => change(path)).catch(() => undefined);
  }
}
