/**
 * The port for key-value databases. `level-database.ts` is the adapter for a real disk. A single database may lose or
 * change values without an error, so `mirrored-database.ts` combines two databases into a reliable one.
 */
import { QuireError } from "../../../base/errors.ts";

/** Whether an error of a database means that it is damaged, and not that its disk is full or failing. */
export const isDamage = (error: unknown): error is QuireError =>
  error instanceof QuireError && error.reason === "LOG_CORRUPT";

export type Change<Value = Buffer> =
  | { readonly type: "put"; readonly key: string; readonly value: Value }
  | { readonly type: "del"; readonly key: string };

export interface Database {
  get(key: string): Promise<Buffer | undefined>;
  /**
   * Writes all changes or none. Resolves when they are on disk.
   *
   * @throws QuireError LOG_CORRUPT if the database is damaged; any other error if the disk has failed
   */
  batch(changes: Change[], options: { readonly sync: true }): Promise<void>;
  /** Returns the keys that begin with `prefix` in ascending order, with the values that they had at one moment. */
  entries(prefix: string): AsyncIterable<[string, Buffer]>;
  /**
   * Reads the files that the next opening would need, and yields the number of bytes of each step. Absent if the
   * database has no files.
   *
   * @throws QuireError LOG_CORRUPT
   */
  verifyFiles?(): AsyncIterable<number>;
  /**
   * Resolves with the reason if the database's process ends before `close`, which also ends its lock. Absent if the
   * database has no process of its own.
   */
  readonly ended?: Promise<string>;
  /** Idempotent. */
  close(): Promise<void>;
}

/** The databases on one disk, identified by the paths of their folders. */
export interface Databases {
  /**
   * Returns a number that rises whenever a process of any release opens the database; 0 if the database does not exist.
   */
  openings(folder: string): Promise<number>;
  /**
   * Opens or creates a database.
   *
   * @throws QuireError DATA_FOLDER_IN_USE, or LOG_CORRUPT if the database is too damaged to be opened
   */
  open(folder: string): Promise<Database>;
  /** Removes a database, which must not be open. */
  remove(folder: string): Promise<void>;
}
