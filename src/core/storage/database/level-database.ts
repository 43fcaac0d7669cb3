import { readdir, rm } from "node:fs/promises";
import { resolve as absolute } from "node:path";
import { QuireError } from "../../../base/errors.ts";
import { holdProcess, systemClock } from "../../../base/system-ports.ts";
import { delay } from "../../../base/waiting.ts";
import { nodeFiles } from "../disk/node-files.ts";
import { makeLastingFolder } from "../files.ts";
import { type Change, type Database, type Databases, isDamage } from "./database.ts";
import { damaged, LevelFiles } from "./level/level-files.ts";
import { LevelError, LevelProcess } from "./level/level-process.ts";

/**
 * The name of a manifest. Whenever LevelDB opens a database, it creates a manifest with a higher number
 * (`VersionSet::Recover`, with `reuse_logs` off).
 */
const MANIFEST = /^MANIFEST-(\d+)$/;
const TABLE_OR_LOG = /^\d+\.(ldb|sst|log)$/;
/** The pauses between attempts to get a lock. The processes of a killed broker end a moment after the broker. */
const LOCK_PAUSES_MS = [20, 80, 300];
/** If a call takes this long, the files are verified, because LevelDB may be stuck in a damaged table. */
const STALL_MS = 5_000;

export const levelDatabases: Databases = {
  async openings(folder) {
    return Math.max(0, ...(await namesIn(folder)).map((name) => Number(MANIFEST.exec(name)?.[1] ?? 0)));
  },

  async open(folder) {
    const names = await namesIn(folder);
    const files = await LevelFiles.of(folder);
    // A compaction would copy damaged entries into a table with right checksums, so the tables are verified first. The
    // logs are not: LevelDB verifies their checksums, and the notes show what it has dropped.
    if (names.includes("CURRENT")) await readToEnd(files?.verifyTables());
    // Without the file CURRENT, LevelDB would create an empty database and delete the files of the former one. A folder
    // with only a manifest is not damaged: a process ended while LevelDB created a new database there.
    else if (names.some((name) => TABLE_OR_LOG.test(name))) throw damaged(folder, "its file CURRENT is missing");
    // LevelDB would create the folder without syncing its name.
    if (names.length === 0) await makeLastingFolder(nodeFiles, folder);
    const level = await LevelProcess.take();
    try {
      await openIn(level, folder);
      return new LevelDatabase({ folder, level, files, lastChange: (await files?.manifest())?.sequence ?? 0 });
    } catch (error) {
      await close(level);
      throw error;
    }
  },

  remove: (folder) => rm(folder, { recursive: true, force: true }),
};

async function openIn(level: LevelProcess, folder: string): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await level.call("open", absolute(folder));
    } catch (error) {
      const pauseMs = LOCK_PAUSES_MS[attempt];
      if ((error as LevelError).code !== "LEVEL_LOCKED" || pauseMs === undefined)
        throw openingError(folder, error as LevelError);
      await delay(systemClock, pauseMs).finally(holdProcess());
    }
  }
}

/** Resolves when the database is unlocked. Nothing is lost if closing fails, because every write was synced. */
const close = (level: LevelProcess): Promise<void> =>
  level.call("close").then(
    () => level.release(),
    () => level.kill(),
  );

async function readToEnd(steps: AsyncIterable<number> | undefined): Promise<void> {
  for await (const _ of steps ?? []);
}

interface Read {
  readonly key: string;
  readonly resolve: (value: Buffer | undefined | Promise<Buffer | undefined>) => void;
}

interface LevelDatabaseOptions {
  readonly folder: string;
  readonly level: LevelProcess;
  readonly files: LevelFiles | undefined;
  /** LevelDB's number of the last put or deletion. */
  readonly lastChange: number;
}

class LevelDatabase implements Database {
  readonly ended: Promise<string>;
  readonly #folder: string;
  readonly #level: LevelProcess;
  readonly #files: LevelFiles | undefined;
  #lastChange: number;
  #reads: Read[] = [];
  #scans = 0;
  /** The verification that a failed or stalled call has begun. It stays once it has found damage. */
  #search: Promise<QuireError | undefined> | undefined;
  #closed: Promise<void> | undefined;

  constructor({ folder, level, files, lastChange }: LevelDatabaseOptions) {
    this.#folder = folder;
    this.#level = level;
    this.#files = files;
    this.#lastChange = lastChange;
    this.ended = new Promise((resolve) => {
      level.onEnded = ({ message }) => resolve(message);
    });
  }

  /**
   * Reads that begin together share one call. A call costs more than a read, and a starting broker reads several values
   * for each replica.
   */
  get(key: string): Promise<Buffer | undefined> {
    if (this.#reads.length === 0) process.nextTick(() => this.#beginReads());
    return new Promise((resolve) => this.#reads.push({ key, resolve }));
  }

  #beginReads(): void {
    const reads = this.#reads;
    this.#reads = [];
    if (reads.length === 0) return;
    const getMany = (keys: string[]) => this.#call((level) => level.call("getMany", keys));
    getMany(reads.map(({ key }) => key)).then(
      (values) => {
        for (const [at, { resolve }] of reads.entries()) resolve(values[at]);
      },
      () => {
        // One damaged value must not fail the reads of the others.
        for (const { key, resolve } of reads) resolve(getMany([key]).then(([value]) => value));
      },
    );
  }

  async batch(changes: Change[]): Promise<void> {
    await this.#call((level) => level.call("batch", changes));
    this.#lastChange += changes.length;
  }

  async *entries(prefix: string): AsyncGenerator<[string, Buffer]> {
    const id = this.#scans++;
    const next = () => this.#call((level) => level.call("scan", id, prefix));
    try {
      for (let scanned = await next(); scanned.keys.length > 0; scanned = await next()) {
        const { keys, sizes, values } = scanned;
        let end = 0;
        for (const [at, key] of keys.entries()) {
          const start = end;
          end += Number(sizes[at]);
          yield [key, values.subarray(start, end)];
        }
      }
    } finally {
      // It fails only if the database is closed or its process has ended, which ends the scan too.
      await this.#call((level) => level.call("endScan", id)).catch(() => undefined);
    }
  }

  async *verifyFiles(): AsyncGenerator<number> {
    if (this.#files === undefined) return;
    yield* this.#files.verifyTables();
    yield* this.#files.verifyLogs(this.#lastChange);
  }

  close(): Promise<void> {
    this.#beginReads();
    // The process may have another database open after the first call.
    if (this.#closed === undefined) this.#level.onEnded = undefined;
    this.#closed ??= this.#call(close);
    return this.#closed;
  }

  /** @throws QuireError LOG_CORRUPT if the call has failed and the database is damaged */
  async #call<T>(call: (level: LevelProcess) => Promise<T>): Promise<T> {
    // The process may have another database open by now.
    if (this.#closed !== undefined) throw new Error(`the database in ${this.#folder} is closed`);
    let isAnswered = false;
    const killIfStuck = async (): Promise<void> => {
      const isDamaged = (await this.#findDamage()) !== undefined;
      if (isAnswered) return;
      if (isDamaged) this.#level.kill();
      else this.#level.resume();
    };
    const stall = systemClock.after(STALL_MS, () => void killIfStuck());
    try {
      return await call(this.#level);
    } catch (error) {
      const { code, message } = error as LevelError;
      // LevelDB reports a missing or unreadable file like a full or failing disk. Only the files tell them apart.
      const isCertain = code === LevelError.ENDED || code === "LEVEL_CORRUPTION";
      throw isCertain ? damaged(this.#folder, message, error) : ((await this.#findDamage()) ?? error);
    } finally {
      isAnswered = true;
      stall.cancel();
    }
  }

  #findDamage(): Promise<QuireError | undefined> {
    this.#search ??= readToEnd(this.verifyFiles())
      .catch((error: unknown) => error)
      .then((error) => {
        if (isDamage(error)) return error;
        this.#search = undefined;
        return undefined;
      });
    return this.#search;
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

function openingError(folder: string, cause: LevelError): Error {
  const { code, message } = cause;
  if (code === "LEVEL_LOCKED") {
    return new QuireError(
      "DATA_FOLDER_IN_USE",
      `the database in ${folder} is open in another process; stop that process first`,
      { cause },
    );
  }
  const isDamaged = code === "LEVEL_CORRUPTION" || code === LevelError.ENDED || DAMAGE.test(message);
  return isDamaged ? damaged(folder, message, cause) : cause;
}
