import { basename, dirname, resolve } from "node:path";
import { zeroedBuffer } from "../../base/own-buffer.ts";
import {
  type FileSystemSpace,
  type Files,
  type OpenFile,
  type OpenMode,
  readFully,
  withFile,
} from "../../core/storage/files.ts";

/** A file that was written or renamed: the first bytes of a real file, and the writes on top of them. */
interface ChangedFile {
  readonly source: string;
  sourceBytes: number;
  size: number;
  writes: { readonly position: number; readonly bytes: Buffer }[];
}

/**
 * Reads real files, and keeps all changes in memory. The broker's own code can therefore open a data folder, with all
 * the repairs of a start, while the folder stays as it is. A start writes little more than the journal's entries and
 * the checkpoints.
 */
export class OverlayFiles implements Files {
  readonly #real: Files;
  /** The changed entries of each folder, by name. */
  readonly #changes = new Map<string, Map<string, ChangedFile | "folder" | "removed">>();

  constructor(real: Files) {
    this.#real = real;
  }

  async open(path: string, mode: OpenMode): Promise<OpenFile> {
    if (mode === "read" && this.#get(path) === undefined) return this.#real.open(path, "read");
    const file =
      mode === "read" || mode === "write"
        ? await this.#existing(path)
        : { source: path, sourceBytes: 0, size: 0, writes: [] };
    this.#set(path, file);
    return {
      write: (chunks, position, done) => {
        const bytes = Buffer.concat(chunks);
        file.writes.push({ position, bytes });
        file.size = Math.max(file.size, position + bytes.length);
        queueMicrotask(() => done(null, bytes.length));
      },
      sync: (done) => queueMicrotask(() => done(null)),
      read: (into, position, done) => {
        this.#read(file, position, into.length).then(
          (bytes) => done(null, bytes.copy(into)),
          (error: Error) => done(error, 0),
        );
      },
      truncate: async (size) => {
        file.size = size;
        file.sourceBytes = Math.min(file.sourceBytes, size);
        file.writes = file.writes.map(({ position, bytes }) => ({
          position,
          bytes: bytes.subarray(0, Math.max(0, size - position)),
        }));
      },
      close: async () => undefined,
    };
  }

  async list(folder: string): Promise<readonly string[] | undefined> {
    const real = await this.#real.list(folder);
    const changes = this.#changes.get(resolve(folder));
    if (real === undefined && this.#get(folder) !== "folder") return undefined;
    return [...new Set([...(real ?? []), ...(changes?.keys() ?? [])])].filter(
      (name) => changes?.get(name) !== "removed",
    );
  }

  async size(path: string): Promise<number | undefined> {
    const file = this.#get(path);
    if (file === undefined) return this.#real.size(path);
    return typeof file === "object" ? file.size : undefined;
  }

  async readAll(path: string): Promise<Buffer | undefined> {
    const file = this.#get(path);
    if (file === undefined) return this.#real.readAll(path);
    return typeof file === "object" ? this.#read(file, 0, file.size) : undefined;
  }

  readSync(path: string, position: number, bytes: number): Buffer {
    const file = this.#get(path);
    if (file === undefined) return this.#real.readSync(path, position, bytes);
    if (typeof file !== "object") throw missing(path);
    const wanted = Math.min(bytes, file.sourceBytes - position);
    return withWrites(
      file,
      wanted > 0 ? this.#real.readSync(file.source, position, wanted) : Buffer.alloc(0),
      position,
      bytes,
    );
  }

  async makeFolder(path: string): Promise<void> {
    this.#set(path, "folder");
  }

  async removeFolder(path: string): Promise<void> {
    for (const name of (await this.list(path)) ?? []) this.#set(`${path}/${name}`, "removed");
    this.#set(path, "removed");
  }

  /** Renames a file. Opening a data folder renames no folder. */
  async rename(from: string, to: string): Promise<void> {
    this.#set(to, await this.#existing(from));
    this.#set(from, "removed");
  }

  async remove(path: string): Promise<void> {
    this.#set(path, "removed");
  }

  async syncFolder(): Promise<void> {}

  space(path: string): Promise<FileSystemSpace> {
    return this.#real.space(path);
  }

  #get(path: string): ChangedFile | "folder" | "removed" | undefined {
    return this.#changes.get(resolve(dirname(path)))?.get(basename(path));
  }

  #set(path: string, entry: ChangedFile | "folder" | "removed"): void {
    const folder = resolve(dirname(path));
    this.#changes.getOrInsertComputed(folder, () => new Map()).set(basename(path), entry);
  }

  async #existing(path: string): Promise<ChangedFile> {
    const size = await this.size(path);
    if (size === undefined) throw missing(path);
    const known = this.#get(path);
    return typeof known === "object" ? known : { source: path, sourceBytes: size, size, writes: [] };
  }

  async #read(file: ChangedFile, position: number, bytes: number): Promise<Buffer> {
    const wanted = Math.min(bytes, file.sourceBytes - position);
    const real =
      wanted > 0
        ? await withFile(this.#real, file.source, "read", (open) => readFully(open, zeroedBuffer(wanted), position))
        : Buffer.alloc(0);
    return withWrites(file, real, position, bytes);
  }
}

/** Returns up to `length` bytes of a file from `position` on. `real` has the bytes of the real file from there. */
function withWrites({ size, writes }: ChangedFile, real: Buffer, position: number, length: number): Buffer {
  const result = zeroedBuffer(Math.max(0, Math.min(length, size - position)));
  real.copy(result);
  for (const write of writes) {
    const at = write.position - position;
    if (at < result.length && at + write.bytes.length > 0) write.bytes.copy(result, Math.max(0, at), Math.max(0, -at));
  }
  return result;
}

const missing = (path: string): Error =>
  Object.assign(new Error(`ENOENT: no such file or directory, open '${path}'`), { code: "ENOENT" });
