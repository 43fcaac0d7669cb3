import fs from "node:fs/promises";
import path from "node:path";
import { QuireError } from "../base/errors.js";
import { systemRandom } from "../base/system-ports.js";
import { byKey, checkedKey, type Store, type StoredFile } from "./store.js";

/** A destination in the file system. Only its owner can read what it writes. */
export class FolderStore implements Store {
  readonly name: string;
  readonly #root: string;

  constructor(folder: string) {
    this.name = folder;
    this.#root = path.resolve(folder);
  }

  /** A crash can leave a file that ends in `.partial`. `prune` removes it. */
  async put(key: string, content: Buffer): Promise<void> {
    const file = this.#path(key);
    const partial = `${file}.${systemRandom.uuid()}.partial`;
    try {
      await makeFolder(path.dirname(file));
      await fs.writeFile(partial, content, { mode: 0o600, flag: "wx", flush: true });
      await fs.rename(partial, file);
      await syncFolder(path.dirname(file));
    } catch (thrown) {
      // The first error is the one that explains the failure.
      await fs.rm(partial, { force: true }).catch(() => {});
      throw failure("write", file, thrown);
    }
  }

  async get(key: string): Promise<Buffer | undefined> {
    const file = this.#path(key);
    return await fs.readFile(file).catch(unlessMissing("read", file));
  }

  async list(folder: string): Promise<StoredFile[]> {
    const files: StoredFile[] = [];
    const where = this.#path(folder);
    for (const entry of (await fs.readdir(where, { withFileTypes: true }).catch(unlessMissing("list", where))) ?? []) {
      const key = `${folder}/${entry.name}`;
      if (!/^[\w-][\w.-]*$/.test(entry.name)) continue;
      if (entry.isDirectory()) for (const file of await this.list(key)) files.push(file);
      else {
        const stat = await fs.stat(this.#path(key)).catch(unlessMissing("list", where));
        if (stat !== undefined) files.push({ key, bytes: stat.size, modifiedMs: stat.mtimeMs });
      }
    }
    return files.sort(byKey);
  }

  async delete(key: string): Promise<void> {
    const file = this.#path(key);
    await fs
      .unlink(file)
      .then(() => syncFolder(path.dirname(file)))
      .catch(unlessMissing("delete", file));
  }

  #path(key: string): string {
    return path.join(this.#root, checkedKey(key));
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
  const handle = await fs.open(folder, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

const unlessMissing =
  (verb: string, file: string) =>
  (thrown: unknown): undefined => {
    if ((thrown as NodeJS.ErrnoException).code !== "ENOENT") throw failure(verb, file, thrown);
    return undefined;
  };

function failure(verb: string, file: string, thrown: unknown): QuireError {
  const { code, message } = thrown as NodeJS.ErrnoException;
  const what = `cannot ${verb} ${file}: ${message.replace(/, \w+ '.*/s, "")}`;
  if (code === "EACCES" || code === "EPERM")
    return new QuireError("PERMISSION_DENIED", `${what}; run the command as the owner of the folder`, { cause: thrown });
  return new QuireError("BACKUP_STORE_FAILED", `${what}; check the folder and its disk, and run the command again`, { cause: thrown });
}
