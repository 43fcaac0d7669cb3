import fs from "node:fs";
import fsp from "node:fs/promises";
import { freeBytesOf, sizeBytesOf } from "../../../base/cluster/disk-room.ts";
import { holdProcess, systemClock } from "../../../base/system-ports.ts";
import { delay } from "../../../base/waiting.ts";
import { type Files, firstBytesOf, type OpenFile, type OpenMode, totalBytes } from "../files.ts";
import { BLOCK_BYTES } from "./aligned-buffers.ts";
import { DirectReader } from "./direct-read.ts";
import { DirectWriter } from "./direct-write.ts";
import { FileSyncer } from "./file-syncer.ts";

const FLAGS: Record<OpenMode, string> = { read: "r", write: "r+", create: "wx+", replace: "w+" };

/**
 * On Windows, a file cannot be replaced while another program, such as a virus scanner, has it open, and a deleted file
 * stays in its folder until it is closed. These are the errors, and the pauses between attempts.
 */
const IN_USE_CODES: ReadonlySet<unknown> = new Set(["EPERM", "EACCES", "EBUSY", "ENOTEMPTY"]);
const IN_USE_PAUSES_MS = [10, 50, 250, 1_000] as const;

const isMissing = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === "ENOENT";

/** Turns a call with a callback into a promise. */
const settled = (run: (done: (error: Error | null) => void) => void): Promise<void> =>
  new Promise((resolve, reject) => run((error) => (error === null ? resolve() : reject(error))));

/**
 * Implements `OpenFile` with the callback functions of `fs`. `fs/promises` would cost an additional object for each
 * file and a promise for each call.
 */
class NodeFile implements OpenFile {
  readonly #descriptor: number;
  readonly #writer: DirectWriter;
  readonly #reader: DirectReader;
  readonly #syncer: FileSyncer;
  #bypassesCache = false;
  #isClosed = false;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
    this.#writer = new DirectWriter(descriptor);
    this.#reader = new DirectReader(descriptor);
    this.#syncer = new FileSyncer(descriptor, systemClock);
  }

  write(
    chunks: readonly Buffer[],
    position: number,
    done: (error: Error | null, bytesWritten: number) => void,
    isSyncNext?: boolean,
  ): void {
    if (isSyncNext === true && this.#syncer.write(chunks, position, done)) return;
    this.#withoutSync(chunks, position, (error, written) => {
      this.#syncer.changed();
      done(error, written);
    });
  }

  sync(done: (error: Error | null) => void): void {
    this.#syncer.sync(done);
  }

  read(
    into: Buffer,
    position: number,
    done: (error: Error | null, bytesRead: number) => void,
    isReadOnce?: boolean,
  ): void {
    const throughCache = (): void =>
      fs.read(this.#descriptor, into, 0, into.length, position, (error, read) => done(error, read));
    const isDirect = this.#bypassesCache || (isReadOnce === true && this.#reader.isFor(into.length));
    if (isDirect) this.#reader.read(into, position, done, throughCache);
    else throughCache();
  }

  bypassCache(): Promise<void> {
    this.#bypassesCache = true;
    return this.#reader.open();
  }

  async truncate(bytes: number): Promise<void> {
    await settled((done) => fs.ftruncate(this.#descriptor, bytes, done)).finally(() => this.#syncer.changed());
    // `fdatasync` may omit metadata that later reads do not need. `fsync` always saves the reduced length.
    await settled((done) => fs.fsync(this.#descriptor, done));
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#writer.close();
    this.#reader.close();
    this.#syncer.close();
    await settled((done) => fs.close(this.#descriptor, done));
  }

  #withoutSync(
    chunks: readonly Buffer[],
    position: number,
    done: (error: Error | null, bytesWritten: number) => void,
  ): void {
    if (!this.#writer.isFor(totalBytes(chunks))) return this.#throughCache(chunks, position, done);
    const toBlock = position % BLOCK_BYTES === 0 ? 0 : BLOCK_BYTES - (position % BLOCK_BYTES);
    if (toBlock > 0) return this.#throughCache(firstBytesOf(chunks, toBlock), position, done);
    return this.#writer.write(chunks, position, done, () => this.#throughCache(chunks, position, done));
  }

  #throughCache(
    chunks: readonly Buffer[],
    position: number,
    done: (error: Error | null, bytesWritten: number) => void,
  ): void {
    const [only] = chunks;
    if (chunks.length === 1 && only !== undefined)
      fs.write(this.#descriptor, only, 0, only.length, position, (error, written) => done(error, written));
    else fs.writev(this.#descriptor, chunks as Buffer[], position, (error, written) => done(error, written));
  }
}

/** Implements `Files` with the file system of this machine. */
export const nodeFiles: Files = {
  open: (path, mode) =>
    new Promise((resolve, reject) =>
      fs.open(path, FLAGS[mode], 0o644, (error, descriptor) =>
        error === null ? resolve(new NodeFile(descriptor)) : reject(error),
      ),
    ),

  list: (folder) => orUndefined(fsp.readdir(folder)),

  size: (path) => orUndefined(fsp.stat(path).then((stat) => stat.size)),

  readAll: (path) => orUndefined(fsp.readFile(path)),

  readSync(path, position, bytes) {
    const descriptor = fs.openSync(path, "r");
    try {
      const into = Buffer.allocUnsafe(bytes);
      let at = 0;
      while (at < bytes) {
        const read = fs.readSync(descriptor, into, at, bytes - at, position + at);
        if (read === 0) break;
        at += read;
      }
      return into.subarray(0, at);
    } finally {
      fs.closeSync(descriptor);
    }
  },

  async makeFolder(path) {
    // The folders hold records and the verifiers of passwords. The mode of a folder also covers the files that LevelDB
    // creates in it.
    await fsp.mkdir(path, { recursive: true, mode: 0o700 });
  },

  removeFolder: (path) => whenUnused(() => fsp.rm(path, { recursive: true, force: true })),

  rename: (from, to) => whenUnused(() => fsp.rename(from, to)),

  async remove(path) {
    await orUndefined(whenUnused(() => fsp.unlink(path)));
  },

  async syncFolder(path) {
    // Windows refuses to sync a folder that is open for reading, with EPERM.
    if (process.platform === "win32") return;
    await using handle = await fsp.open(path, "r");
    await handle.sync();
  },

  async space(path) {
    const stats = await fsp.statfs(path);
    return { sizeBytes: sizeBytesOf(stats), freeBytes: freeBytesOf(stats) };
  },
};

async function whenUnused(change: () => Promise<void>): Promise<void> {
  for (const pauseMs of process.platform === "win32" ? IN_USE_PAUSES_MS : []) {
    try {
      return await change();
    } catch (error) {
      if (!IN_USE_CODES.has((error as NodeJS.ErrnoException).code)) throw error;
    }
    const release = holdProcess();
    await delay(systemClock, pauseMs);
    release();
  }
  await change();
}

async function orUndefined<T>(attempt: Promise<T>): Promise<T | undefined> {
  try {
    return await attempt;
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}
