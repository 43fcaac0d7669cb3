import { QuireError } from "../../../base/errors.ts";
import type { Clock } from "../../../base/ports.ts";
import { delay } from "../../../base/waiting.ts";
import type { FileSystemSpace, Files, OpenFile, OpenMode } from "../files.ts";

/** The pauses before the second, third and fourth attempt to read. */
const PAUSES_MS = [10, 100, 1_000] as const;
/** The maximum number of attempts in `readSync`, which does not pause between them. */
const BLOCKING_ATTEMPTS = PAUSES_MS.length + 1;

/**
 * Wraps another `Files` and repeats reads that fail with EIO, because device errors may be temporary. Reads through an
 * `OpenFile` that can also write are not repeated. A failed write or sync is never repeated (safety rule 11).
 *
 * The error is LOG_CORRUPT, as for damaged bytes, if all attempts fail with EIO or if a file that is opened for reading
 * does not exist.
 */
export class RetryingFiles implements Files {
  readonly #files: Files;
  readonly #clock: Clock;

  constructor(files: Files, clock: Clock) {
    this.#files = files;
    this.#clock = clock;
  }

  async open(path: string, mode: OpenMode): Promise<OpenFile> {
    if (mode !== "read") return this.#files.open(path, mode);
    const file = await this.#repeated(() => this.#files.open(path, mode));
    return new RetryingFile(file, this.#clock);
  }

  list(folder: string): Promise<readonly string[] | undefined> {
    return this.#repeated(() => this.#files.list(folder));
  }

  size(path: string): Promise<number | undefined> {
    return this.#repeated(() => this.#files.size(path));
  }

  readAll(path: string): Promise<Buffer | undefined> {
    return this.#repeated(() => this.#files.readAll(path));
  }

  readSync(path: string, position: number, bytes: number): Buffer {
    for (let attempt = 1; ; attempt++) {
      try {
        return this.#files.readSync(path, position, bytes);
      } catch (error) {
        if (attempt >= BLOCKING_ATTEMPTS || !isTransient(error)) throw asDamage(error);
      }
    }
  }

  makeFolder(path: string): Promise<void> {
    return this.#files.makeFolder(path);
  }

  removeFolder(path: string): Promise<void> {
    return this.#files.removeFolder(path);
  }

  rename(from: string, to: string): Promise<void> {
    return this.#files.rename(from, to);
  }

  remove(path: string): Promise<void> {
    return this.#files.remove(path);
  }

  syncFolder(path: string): Promise<void> {
    return this.#files.syncFolder(path);
  }

  space(path: string): Promise<FileSystemSpace> {
    return this.#files.space(path);
  }

  async #repeated<T>(read: () => Promise<T>): Promise<T> {
    for (const pauseMs of PAUSES_MS) {
      try {
        return await read();
      } catch (error) {
        if (!isTransient(error)) throw asDamage(error);
      }
      await delay(this.#clock, pauseMs);
    }
    return read().catch((error: unknown) => Promise.reject(asDamage(error)));
  }
}

/** A file that is open only for reading. Repeats reads that fail with EIO. */
class RetryingFile implements OpenFile {
  readonly #file: OpenFile;
  readonly #clock: Clock;

  constructor(file: OpenFile, clock: Clock) {
    this.#file = file;
    this.#clock = clock;
  }

  read(
    into: Buffer,
    position: number,
    done: (error: Error | null, bytesRead: number) => void,
    isReadOnce?: boolean,
  ): void {
    const attempt = (failures: number): void => {
      const attempted = (error: Error | null, bytesRead: number): void => {
        if (error === null) return done(null, bytesRead);
        const pauseMs = PAUSES_MS[failures];
        if (pauseMs === undefined || !isTransient(error)) return done(asDamage(error), 0);
        this.#clock.after(pauseMs, () => attempt(failures + 1));
      };
      this.#file.read(into, position, attempted, isReadOnce);
    };
    attempt(0);
  }

  async bypassCache(): Promise<void> {
    await this.#file.bypassCache?.();
  }

  write(chunks: readonly Buffer[], position: number, done: (error: Error | null, bytesWritten: number) => void): void {
    this.#file.write(chunks, position, done);
  }

  sync(done: (error: Error | null) => void): void {
    this.#file.sync(done);
  }

  truncate(bytes: number): Promise<void> {
    return this.#file.truncate(bytes);
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

const hasCode = (error: unknown, code: string): boolean =>
  error instanceof Error && "code" in error && error.code === code;

const isTransient = (error: unknown): boolean => hasCode(error, "EIO");

/** Converts EIO and ENOENT to LOG_CORRUPT. Returns other errors, such as too many open files, unchanged. */
function asDamage(error: unknown): Error {
  if (!(error instanceof Error)) return new Error(String(error));
  if (!isTransient(error) && !hasCode(error, "ENOENT")) return error;
  return new QuireError(
    "LOG_CORRUPT",
    `a log cannot be read: ${error.message}; check the disk; other replicas may still have the lost entries`,
    {
      cause: error,
    },
  );
}
