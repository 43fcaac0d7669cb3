/**
 * Reads and writes the files of `quire certs` and `quire init`. Errors of the file system are the user's to mend, so
 * none is reported as a bug.
 */
import fs from "node:fs";
import { dirname, resolve } from "node:path";
import { QuireError } from "../../base/errors.ts";

/** A file that a command has written. */
export interface WrittenFile {
  readonly path: string;
  /** What the file contains, for people. */
  readonly content: string;
  /** Only for certificates. In milliseconds since 1970. */
  readonly expiresMs?: number;
}

/** Runs `act`. @param what completes `cannot …` @throws QuireError INVALID_FIELD */
export function orRefuse<T>(what: string, act: () => T): T {
  try {
    return act();
  } catch (cause) {
    throw new QuireError("INVALID_FIELD", `cannot ${what}: ${cause instanceof Error ? cause.message : String(cause)}`, {
      cause,
    });
  }
}

/** Returns undefined if the file does not exist. */
export const readText = (path: string): string | undefined =>
  orRefuse(`read ${path}`, () => (fs.existsSync(path) ? fs.readFileSync(path, "utf8") : undefined));

/** Returns the sorted names in a folder. A folder that does not exist is empty. */
export const namesIn = (folder: string): string[] =>
  orRefuse(`read ${folder}`, () => (fs.existsSync(resolve(folder)) ? fs.readdirSync(resolve(folder)) : [])).sort(
    new Intl.Collator("en", { numeric: true }).compare,
  );

/**
 * Creates a folder that only its owner can open. Fails if it exists, so that of two concurrent commands only one writes
 * into it.
 */
export function createFolder(path: string): void {
  orRefuse(`create ${path}`, () => {
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.mkdirSync(path, { mode: 0o700 });
  });
}

/**
 * Writes or replaces a file atomically, so that a broker that reloads it never reads a part. Only the owner can read a
 * secret file, at any moment.
 */
export function writeText(path: string, text: string, { isSecret = false } = {}): void {
  const temporary = `${path}.${process.pid}.tmp`;
  orRefuse(`write ${path}`, () => {
    const file = fs.openSync(temporary, "wx", isSecret ? 0o600 : 0o644);
    try {
      fs.writeFileSync(file, text);
      fs.fsyncSync(file);
      fs.renameSync(temporary, path);
    } finally {
      fs.closeSync(file);
      fs.rmSync(temporary, { force: true });
    }
  });
}
