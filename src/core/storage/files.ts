/**
 * The file port, through which storage accesses all files except its databases. Tests use the port to simulate a faulty
 * disk. `disk/node-files.ts` is the adapter for a real disk. Errors are those of the operating system (`code` EIO,
 * ENOSPC, …), unless `disk/retrying-files.ts` converts them.
 */
import { dirname } from "node:path";

/** Methods on the hot path take callbacks, because a promise per write has a measurable cost. */
export interface OpenFile {
  /**
   * Writes the chunks one after the other, beginning at `position`. Like the system call, it may write only a part;
   * `writeFully` writes everything.
   *
   * @param isSyncNext the caller calls `sync` next, so the write may do the work of that sync, and may fail like it
   */
  write(
    chunks: readonly Buffer[],
    position: number,
    done: (error: Error | null, bytesWritten: number) => void,
    isSyncNext?: boolean,
  ): void;
  /**
   * Syncs the file (fdatasync). When `done` is called without an error, all written bytes and the length of the file
   * are on disk.
   */
  sync(done: (error: Error | null) => void): void;
  /**
   * Reads up to `into.length` bytes. Like the system call, it may read fewer bytes, even before the end of the file;
   * `readFully` reads everything.
   *
   * @param isReadOnce the bytes are unlikely to be read again soon, so the system's page cache need not keep them
   */
  read(
    into: Buffer,
    position: number,
    done: (error: Error | null, bytesRead: number) => void,
    isReadOnce?: boolean,
  ): void;
  /**
   * Lets all later reads come from the disk instead of the page cache, where the system allows that. Absent if the file
   * has no page cache.
   */
  bypassCache?(): Promise<void>;
  /** Shortens the file to `bytes`. Resolves when the new length is on disk. */
  truncate(bytes: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * `read`: an existing file, for reading. `write`: an existing file, for reading and writing. `create`: a new file,
 * which must not exist. `replace`: a new file, or an existing one that is emptied.
 */
export type OpenMode = "read" | "write" | "create" | "replace";

export interface Files {
  open(path: string, mode: OpenMode): Promise<OpenFile>;
  /** Returns the names in a folder, in any order, or undefined if the folder does not exist. */
  list(folder: string): Promise<readonly string[] | undefined>;
  /** Returns the size of a file, or undefined if the file does not exist. */
  size(path: string): Promise<number | undefined>;
  /** Returns the contents of a file, or undefined if the file does not exist. */
  readAll(path: string): Promise<Buffer | undefined>;
  /**
   * Returns `bytes` bytes, or fewer at the end of the file. Blocks the process. Only for the rare truncation of entries
   * that are no longer in memory.
   */
  readSync(path: string, position: number, bytes: number): Buffer;
  /**
   * Creates a folder and its missing parent folders, which only this user may open. Does nothing if the folder exists.
   */
  makeFolder(path: string): Promise<void>;
  /** Removes a folder with its contents. Does nothing if the folder does not exist. */
  removeFolder(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Removes a file. Does nothing if the file does not exist. */
  remove(path: string): Promise<void>;
  /** Syncs a folder, so that created, renamed and removed names in it are on disk. */
  syncFolder(path: string): Promise<void>;
  /** Returns the space of the file system that contains `path`. */
  space(path: string): Promise<FileSystemSpace>;
}

/** Both values are Infinity if the file system reports no size. */
export interface FileSystemSpace {
  readonly sizeBytes: number;
  readonly freeBytes: number;
}

/** Writes all chunks, in several calls if necessary. */
export function writeFully(
  file: OpenFile,
  chunks: readonly Buffer[],
  position: number,
  done: (error: Error | null) => void,
  isSyncNext = false,
): void {
  const total = totalBytes(chunks);
  const wrote = (error: Error | null, written: number): void => {
    if (error !== null) return done(error);
    if (written === total) return done(null);
    if (written === 0) return done(new Error(`a write of ${total} bytes at ${position} made no progress`));
    return writeFully(file, chunksAfter(chunks, written), position + written, done);
  };
  file.write(chunks, position, wrote, isSyncNext);
}

export function totalBytes(chunks: readonly Buffer[]): number {
  let total = 0;
  for (const chunk of chunks) total += chunk.length;
  return total;
}

/**
 * Returns the first `bytes` bytes of a list of chunks, without copying them. The list must contain at least that many
 * bytes.
 */
export function firstBytesOf(chunks: readonly Buffer[], bytes: number): readonly Buffer[] {
  const first: Buffer[] = [];
  let left = bytes;
  for (const chunk of chunks) {
    if (left <= chunk.length) return [...first, chunk.subarray(0, left)];
    first.push(chunk);
    left -= chunk.length;
  }
  return first;
}

function chunksAfter(chunks: readonly Buffer[], bytes: number): readonly Buffer[] {
  let skip = bytes;
  const rest: Buffer[] = [];
  for (const chunk of chunks) {
    if (skip < chunk.length) rest.push(skip === 0 ? chunk : chunk.subarray(skip));
    skip = Math.max(0, skip - chunk.length);
  }
  return rest;
}

/** Reads until `into` is full or the file ends. Resolves with the filled part of `into`. */
export function readFully(file: OpenFile, into: Buffer, position: number, isReadOnce = false): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const from = (at: number): void => {
      const done = (error: Error | null, read: number): void => {
        if (error !== null) reject(error);
        else if (read === 0 || at + read === into.length) resolve(into.subarray(0, at + read));
        else from(at + read);
      };
      file.read(into.subarray(at), position + at, done, isReadOnce);
    };
    from(0);
  });
}

export const syncFile = (file: OpenFile): Promise<void> =>
  new Promise((resolve, reject) => file.sync((error) => (error === null ? resolve() : reject(error))));

export async function withFile<T>(
  files: Files,
  path: string,
  mode: OpenMode,
  use: (file: OpenFile) => Promise<T>,
): Promise<T> {
  const file = await files.open(path, mode);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/**
 * Creates a folder. Resolves when its name is on disk. The name of its parent folder must already be on disk.
 *
 * If the sync fails, the new folder is removed, so that the next attempt creates it again: a second sync alone would
 * succeed without writing the name (safety rule 11). A folder that existed before stays, because it may be a link or a
 * mount point. So does one that another process has begun to use.
 */
export async function makeLastingFolder(files: Files, path: string): Promise<void> {
  const isNew = (await files.list(path)) === undefined;
  await files.makeFolder(path);
  try {
    await files.syncFolder(dirname(path));
  } catch (error) {
    // If this fails too, the error of the sync is still the one that names the cause.
    if (isNew) await removeIfEmpty(files, path).catch(() => undefined);
    throw error;
  }
}

async function removeIfEmpty(files: Files, folder: string): Promise<void> {
  if ((await files.list(folder))?.length === 0) await files.removeFolder(folder);
}

/** Like `makeLastingFolder`, for a folder whose parent folders may be missing too. */
export async function makeLastingPath(files: Files, path: string): Promise<void> {
  const parent = dirname(path);
  if (parent !== path && (await files.list(parent)) === undefined) await makeLastingPath(files, parent);
  await makeLastingFolder(files, path);
}

/** Replaces the contents of a file atomically. Resolves when the new contents are on disk. */
export async function replaceFile(files: Files, folder: string, name: string, bytes: Buffer): Promise<void> {
  const temporary = `${folder}/${name}.tmp`;
  await writeFile(files, temporary, bytes, { sync: true });
  await files.rename(temporary, `${folder}/${name}`);
  await files.syncFolder(folder);
}

export async function writeFile(files: Files, path: string, bytes: Buffer, { sync }: { sync: boolean }): Promise<void> {
  const file = await files.open(path, "replace");
  try {
    await new Promise<void>((resolve, reject) =>
      writeFully(file, [bytes], 0, (error) => (error === null ? resolve() : reject(error))),
    );
    if (sync) await syncFile(file);
  } finally {
    await file.close();
  }
}
