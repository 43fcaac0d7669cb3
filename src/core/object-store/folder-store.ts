import fs from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import type { QuireError } from "../../base/errors.ts";
import { ownBuffer } from "../../base/own-buffer.ts";
import { systemRandom } from "../../base/system-ports.ts";
import { type ByteRange, checkedKey, listAll, type Store, type StoredFile } from "./store.ts";
import { BACKUP_USE, type StoreUse, storeError, storeFull } from "./store-use.ts";

const PAGE_FILES = 250;

/** A destination in the file system. Only its owner can read what it writes. */
export class FolderStore implements Store {
  readonly name: string;
  readonly #root: string;
  readonly #use: StoreUse;
  readonly #partialFolder: string | undefined;

  /**
   * @param partialFolder the folder in the store for files that are being written. Without it, they are beside their
   *   targets.
   */
  constructor(folder: string, use = BACKUP_USE, partialFolder?: string) {
    this.#use = use;
    this.#partialFolder = partialFolder;
    this.name = folder;
    this.#root = path.resolve(folder);
  }

  /** A crash can leave a file that ends in `.partial`. `prune` or `SharedFolder` removes it. */
  async put(key: string, content: Buffer): Promise<void> {
    const file = this.#path(key);
    const stem =
      this.#partialFolder === undefined ? file : path.join(this.#path(this.#partialFolder), path.basename(file));
    const partial = `${stem}.${systemRandom.uuid()}.partial`;
    try {
      await makeFolder(path.dirname(file));
      if (stem !== file) await makeFolder(path.dirname(stem));
      await fs.writeFile(partial, content, { mode: 0o600, flag: "wx", flush: true });
      await fs.rename(partial, file);
      await syncFolder(path.dirname(file));
    } catch (thrown) {
      // The first error is the one that explains the failure.
      await fs.rm(partial, { force: true }).catch(() => {});
      throw failure(this.#use, "write", file, thrown);
    }
  }

  async get(key: string, range?: ByteRange, into?: Buffer): Promise<Buffer | undefined> {
    const file = this.#path(key);
    return await (range === undefined && into === undefined ? fs.readFile(file) : readRange(file, range, into)).catch(
      unlessMissing(this.#use, "read", file),
    );
  }

  list(folder: string): Promise<StoredFile[]> {
    return listAll(this.pages(folder));
  }

  async *pages(folder: string): AsyncIterable<StoredFile[]> {
    const files: StoredFile[] = [];
    const where = this.#path(folder);
    for (const entry of (await fs
      .readdir(where, { withFileTypes: true })
      .catch(unlessMissing(this.#use, "list", where))) ?? []) {
      const key = `${folder}/${entry.name}`;
      if (!/^[\w-][\w.-]*$/.test(entry.name)) continue;
      if (entry.isDirectory()) yield* this.pages(key);
      else {
        const stat = await fs.stat(this.#path(key)).catch(unlessMissing(this.#use, "list", where));
        if (stat !== undefined) files.push({ key, bytes: stat.size, modifiedMs: stat.mtimeMs });
        if (files.length === PAGE_FILES) yield files.splice(0);
      }
    }
    yield files;
  }

  async delete(key: string): Promise<void> {
    const file = this.#path(key);
    await fs
      .unlink(file)
      .then(() => syncFolder(path.dirname(file)))
      .catch(unlessMissing(this.#use, "delete", file));
  }

  #path(key: string): string {
    return path.join(this.#root, checkedKey(key));
  }
}

async function readRange(file: string, range: ByteRange | undefined, into: Buffer | undefined): Promise<Buffer> {
  await using handle = await fs.open(file, "r");
  const { from, to } = range ?? { from: 0, to: (await handle.stat()).size };
  const content = into !== undefined && to - from <= into.length ? into.subarray(0, to - from) : ownBuffer(to - from);
  for (let bytes = 0; ;) {
    const { bytesRead } = await handle.read(content, bytes, content.length - bytes, from + bytes);
    bytes += bytesRead;
    if (bytesRead === 0 || bytes === content.length) return content.subarray(0, bytes);
  }
}

async function makeFolder(folder: string): Promise<void> {
  const first = await fs.mkdir(folder, { recursive: true, mode: 0o700 });
  if (first === undefined) return;
  for (let made = folder; made.length >= first.length; made = path.dirname(made)) await syncFolder(path.dirname(made));
}

async function syncFolder(folder: string): Promise<void> {
  // Windows cannot sync a folder.
  if (process.platform === "win32") return;
  await using handle = await fs.open(folder, "r");
  await handle.sync();
}

const unlessMissing =
  (use: StoreUse, verb: string, file: string) =>
  (thrown: unknown): undefined => {
    if ((thrown as NodeJS.ErrnoException).code !== "ENOENT") throw failure(use, verb, file, thrown);
    return undefined;
  };

function failure(use: StoreUse, verb: string, file: string, thrown: unknown): QuireError {
  const { code, errno, message } = thrown as NodeJS.ErrnoException;
  const what = `cannot ${verb} ${file}: ${message.replace(/, \w+ '.*/s, "")}`;
  // Node has no name for EDQUOT.
  if (code === "ENOSPC" || errno === -os.constants.errno.EDQUOT) return storeFull(use, what, thrown);
  if (code === "EACCES" || code === "EPERM")
    return storeError(use, `${what}; run ${use.words.program} as the owner of the folder`, thrown, "PERMISSION_DENIED");
  return storeError(use, `${what}; check the folder and its disk${use.words.again}`, thrown);
}
