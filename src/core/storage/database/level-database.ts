import { readdir, rm } from "node:fs/promises";
import type { Level } from "level";
import { QuireError } from "../../../base/errors.js";
import { MIB } from "../../../base/limits.js";
import { nodeFiles } from "../disk/node-files.js";
import { makeLastingFolder } from "../files.js";
import type { Change, Database, Databases } from "./database.js";

/**
 * The size of the write buffer and of the block cache. LevelDB's defaults are 4 and 8 MiB, but these databases are
 * small, and their values are rarely read.
 */
const BUFFER_BYTES = MIB;
/** A character that sorts after every character of a key. */
const END = "\uffff";
/**
 * The name of a manifest. Whenever LevelDB opens a database, it creates a manifest with a higher number
 * (`VersionSet::Recover`, with `reuse_logs` off).
 */
const MANIFEST = /^MANIFEST-(\d+)$/;
/**
 * `abstract-level` copies the options of a batch for each operation, and adds these fields to the copy. That takes a
 * third of the time if they exist already.
 */
const OPERATION_FIELDS = { type: "put", key: "", value: undefined, keyEncoding: "utf8", valueEncoding: "buffer" };
const TABLE_OR_LOG = /^\d+\.(ldb|sst|log)$/;

export const levelDatabases: Databases = {
  async openings(folder) {
    return Math.max(0, ...(await namesIn(folder)).map((name) => Number(MANIFEST.exec(name)?.[1] ?? 0)));
  },

  async open(folder) {
    const names = await namesIn(folder);
    // Without the file CURRENT, LevelDB would create an empty database and delete the files of the former one. A folder
    // with only a manifest is not damaged: a process ended while LevelDB created a new database there.
    if (!names.includes("CURRENT") && names.some((name) => TABLE_OR_LOG.test(name))) {
      throw damaged(folder, "its file CURRENT is missing");
    }
    // LevelDB would create the folder without syncing its name.
    if (names.length === 0) await makeLastingFolder(nodeFiles, folder);
    // It is a native module, which a test cluster must not load.
    const { Level: Opened } = await import("level");
    const level = new Opened<string, Buffer>(folder, {
      keyEncoding: "utf8",
      valueEncoding: "buffer",
      writeBufferSize: BUFFER_BYTES,
      cacheSize: BUFFER_BYTES,
    });
    try {
      await level.open();
    } catch (error) {
      throw openingError(folder, error as Error);
    }
    return new LevelDatabase(level);
  },

  remove: (folder) => rm(folder, { recursive: true, force: true }),
};

interface Read {
  readonly key: string;
  readonly resolve: (value: Buffer | undefined | Promise<Buffer | undefined>) => void;
}

class LevelDatabase implements Database {
  readonly #level: Level<string, Buffer>;
  #reads: Read[] = [];

  constructor(level: Level<string, Buffer>) {
    this.#level = level;
  }

  /**
   * Reads that begin together share one job of the thread pool. Waking a thread costs more than a read, and a starting
   * broker reads several values for each replica.
   */
  get(key: string): Promise<Buffer | undefined> {
    if (this.#reads.length === 0) process.nextTick(() => this.#beginReads());
    return new Promise((resolve) => this.#reads.push({ key, resolve }));
  }

  #beginReads(): void {
    const reads = this.#reads;
    this.#reads = [];
    if (reads.length === 0) return;
    this.#level.getMany(reads.map(({ key }) => key)).then(
      (values) => {
        for (const [at, { resolve }] of reads.entries()) resolve(values[at]);
      },
      () => {
        // One damaged value must not fail the reads of the others.
        for (const { key, resolve } of reads) resolve(this.#level.get(key));
      },
    );
  }

  batch(changes: Change[], { sync }: { readonly sync: true }): Promise<void> {
    return this.#level.batch(changes, { ...OPERATION_FIELDS, sync });
  }

  entries(prefix: string): AsyncIterable<[string, Buffer]> {
    return this.#level.iterator({ gte: prefix, lt: `${prefix}${END}` });
  }

  close(): Promise<void> {
    this.#beginReads();
    return this.#level.close();
  }
}

async function namesIn(folder: string): Promise<string[]> {
  try {
    return await readdir(folder);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}

/**
 * Matches the messages of errors for missing and unreadable files. LevelDB reports these errors with the same code as a
 * full disk or missing permissions.
 */
const DAMAGE = /No such file or directory|Input\/output error|Is a directory|Invalid argument/i;

function openingError(folder: string, error: Error): Error {
  const { cause } = error;
  if (!(cause instanceof Error && "code" in cause)) return error;
  if (cause.code === "LEVEL_LOCKED") {
    return new QuireError(
      "DATA_FOLDER_IN_USE",
      `the database in ${folder} is open in another process; stop that process first`,
      { cause: error },
    );
  }
  return cause.code === "LEVEL_CORRUPTION" || DAMAGE.test(cause.message)
    ? damaged(folder, cause.message, error)
    : error;
}

const damaged = (folder: string, why: string, cause?: Error): QuireError =>
  new QuireError("LOG_CORRUPT", `the database in ${folder} is damaged: ${why}`, { details: { folder }, cause });
