import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { QuireError } from "../../../../base/errors.ts";
import { type Codecs, FormatError, type Manifest, readManifest, readRecords, verifyTable } from "./level-formats.ts";

const CURRENT = /^(MANIFEST-\d+)\n$/;
const LOG = /^(\d+)\.log$/;
/** A record of a log begins with the number of its first change (64 bits) and the count of its changes (32 bits). */
const BATCH_HEADER_BYTES = 12;
/** Linux file systems report their own damage as EBADMSG or EUCLEAN, for which Node has no names. */
const LINUX_DAMAGE = [-74, -117];

/** Whether an error means that a file is missing or unreadable. */
export const isUnreadable = ({ code = "", errno = 0 }: NodeJS.ErrnoException): boolean =>
  ["ENOENT", "EIO", "EISDIR"].includes(code) || (process.platform === "linux" && LINUX_DAMAGE.includes(errno));

export const damaged = (folder: string, why: string, cause?: unknown): QuireError =>
  new QuireError("LOG_CORRUPT", `the database in ${folder} is damaged: ${why}`, { details: { folder }, cause });

const fileName = (number: number, extension: string): string => `${String(number).padStart(6, "0")}.${extension}`;

let codecs: Promise<Codecs | undefined> | undefined;

async function loadCodecs(): Promise<Codecs> {
  // The names are not literals in `import`, because bundlers would try to include the binary files and fail.
  const load = <Module>(name: string): Promise<Module> => import(/* webpackIgnore: true */ /* @vite-ignore */ name);
  const { crc32c } = await load<typeof import("@node-rs/crc32")>("@node-rs/crc32");
  const { uncompressSync } = await load<typeof import("snappy")>("snappy");
  return { crc32c, uncompressSnappy: (bytes) => uncompressSync(bytes) as Buffer };
}

/**
 * Verifies the files in the folder of a database, while LevelDB may be using them. LevelDB deletes a file only after
 * its manifest has dropped it, so damage counts only if the manifest still needs the file afterwards.
 *
 * All methods throw QuireError LOG_CORRUPT for damage. The generators yield the number of bytes of each read.
 */
export class LevelFiles {
  readonly #folder: string;
  readonly #codecs: Codecs;

  /**
   * Returns undefined on a platform for which the native packages have no build. Damage is then found only by its
   * effects.
   */
  static async of(folder: string): Promise<LevelFiles | undefined> {
    codecs ??= loadCodecs().catch(() => undefined);
    const loaded = await codecs;
    return loaded && new LevelFiles(folder, loaded);
  }

  private constructor(folder: string, loaded: Codecs) {
    this.#folder = folder;
    this.#codecs = loaded;
  }

  async manifest(): Promise<Manifest> {
    const name = await this.#manifestName();
    try {
      return await readManifest(this.#codecs, join(this.#folder, name));
    } catch (error) {
      // Another process has opened the database meanwhile.
      if ((await this.#manifestName()) !== name) return this.manifest();
      throw this.#errorAt(name, error);
    }
  }

  /** Verifies CURRENT, the manifest and the tables. */
  async *verifyTables(): AsyncGenerator<number> {
    for (const [number, length] of (await this.manifest()).tables) {
      const name = fileName(number, "ldb");
      try {
        yield* verifyTable(this.#codecs, join(this.#folder, name), length);
      } catch (error) {
        if ((await this.manifest()).tables.has(number)) throw this.#errorAt(name, error);
      }
    }
  }

  /**
   * Verifies the logs of an open database. LevelDB itself reads them only when it opens the database.
   *
   * @param lastChange LevelDB's number of a change that has been written
   */
  async *verifyLogs(lastChange: number): AsyncGenerator<number> {
    const { log: oldest, sequence } = await this.manifest();
    let name = fileName(oldest, "log");
    let found = sequence;
    try {
      const numbers = (await readdir(this.#folder)).map((each) => Number(LOG.exec(each)?.[1] ?? 0));
      for (const number of [oldest, ...numbers.filter((each) => each > oldest).sort((a, b) => a - b)]) {
        name = fileName(number, "log");
        for await (const { records, bytes } of readRecords(
          this.#codecs,
          join(this.#folder, name),
          BATCH_HEADER_BYTES,
        )) {
          for (const record of records) {
            const first = Number(record.readBigUInt64LE());
            if (first > found + 1) throw new FormatError("a write is missing");
            found = Math.max(found, first + record.readUInt32LE(8) - 1);
          }
          yield bytes;
        }
      }
      if (found < lastChange) throw new FormatError("the last writes are missing");
    } catch (error) {
      if ((await this.manifest()).log === oldest) throw this.#errorAt(name, error);
    }
  }

  async #manifestName(): Promise<string> {
    try {
      const name = CURRENT.exec(await readFile(join(this.#folder, "CURRENT"), "latin1"))?.[1];
      if (name === undefined) throw new FormatError("it names no manifest");
      return name;
    } catch (error) {
      throw this.#errorAt("CURRENT", error);
    }
  }

  /** Other errors, such as missing permissions, say nothing about the database. */
  #errorAt(name: string, error: unknown): unknown {
    if (error instanceof FormatError) return damaged(this.#folder, `${name}: ${error.message}`);
    if (!isUnreadable(error as Error)) return error;
    const { code } = error as NodeJS.ErrnoException;
    return damaged(this.#folder, `${name} ${code === "ENOENT" ? "is missing" : `cannot be read: ${code}`}`, error);
  }
}
