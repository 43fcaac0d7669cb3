import { QuireError } from "../../../base/errors.js";
import type { Change, Database } from "./database.js";
import { type DatabaseContent, decodeValue, encodeValue, entryChecksum } from "./database-content.js";

/** The key of the `Note` in each copy of the database. All other keys contain a slash. */
export const NOTE_KEY = "check";

/**
 * A note in each copy of the database. It shows later whether the copy is complete and up to date. Every write updates
 * the notes in both copies.
 */
export interface Note {
  /** The number of the last write. */
  readonly sequence: number;
  /** `DatabaseContent.sum` after the last write. */
  readonly sum: number;
  /**
   * The value of `Databases.openings` for the first copy, read after the last opening by a release later than 0.1.0. If
   * the value has risen since, release 0.1.0 may have opened the first copy and changed it. Release 0.1.0 knows neither
   * notes nor the second copy.
   *
   * In the note of the second copy, `opening` means that the first copy is being opened, and `lost` that the first copy
   * must not be used.
   */
  readonly openings: number | "opening" | "lost";
}

export const putNote = (note: Note): Change => ({
  type: "put",
  key: NOTE_KEY,
  value: encodeValue(Buffer.from(JSON.stringify(note))),
});

/** A value is given in parts, because adding the checksum copies it anyway. A snapshot can have many megabytes. */
export type ChangeInParts = Change<readonly Buffer[]>;

type Entry = readonly [key: string, value: Buffer];

interface MirroredDatabaseOptions {
  readonly copies: readonly [Database, Database];
  readonly content: DatabaseContent;
  readonly note: Note;
  /** Called with a key or key prefix for which one copy does not return the last written values. */
  readonly onDamaged: (what: string) => void;
}

/**
 * A database in two copies, because LevelDB drops a damaged part of its log without an error and may return wrong
 * values from a damaged table. A write resolves when it is on disk in both copies. A read uses the checksums in memory
 * to detect a value that is missing, damaged, outdated or stored under the wrong key. It then returns the value from
 * the other copy.
 *
 * Only one write is under way at a time.
 */
export class MirroredDatabase {
  readonly #copies: readonly [Database, Database];
  readonly #content: DatabaseContent;
  readonly #onDamaged: (what: string) => void;
  #note: Note;
  /** Resolves when all queued operations have ended: writes, and reads that are repeated between two writes. */
  #lastTurn: Promise<unknown> = Promise.resolve();

  constructor({ copies, content, note, onDamaged }: MirroredDatabaseOptions) {
    this.#copies = copies;
    this.#content = content;
    this.#note = note;
    this.#onDamaged = onDamaged;
  }

  /** @throws QuireError LOG_CORRUPT, or the error of a failed read, if both copies are damaged at this key */
  async get(key: string): Promise<Buffer | undefined> {
    if (this.#content.checksumOf(key) === undefined) return undefined;
    const read = async (copy: Database): Promise<Entry[] | undefined> => {
      const value = await copy.get(key);
      return this.#checked(
        value === undefined ? [] : [[key, value]],
        Number(this.#content.checksumOf(key) !== undefined),
      );
    };
    const [found] = await this.#read(key, read);
    return found?.[1];
  }

  /**
   * Returns the keys that begin with `prefix`, and their values, sorted by key. `prefix` must end with a slash, and
   * these keys must contain no slash after it.
   *
   * @throws QuireError LOG_CORRUPT, or the error of a failed read, if both copies are damaged below `prefix`
   */
  entries(prefix: string): Promise<Entry[]> {
    return this.#read(prefix, async (copy) => {
      const entries: Entry[] = [];
      for await (const stored of copy.entries(prefix)) {
        const [entry] = this.#checked([stored], 1) ?? [];
        if (entry === undefined) return undefined;
        entries.push(entry);
      }
      return entries.length === this.#content.countOf(prefix) ? entries : undefined;
    });
  }

  /**
   * Like `entries`, for a prefix with few keys. Reads each value by its key, which costs far less than a scan. `add`
   * decides what stays in memory.
   */
  collect<Item>(prefix: string, add: (items: Item[], entry: Entry) => void): Promise<Item[]> {
    return this.#read(prefix, async (copy) => {
      const items: Item[] = [];
      const keys = this.keys(prefix).sort();
      for (const key of keys) {
        const value = await copy.get(key);
        const [entry] = (value && this.#checked([[key, value]], 1)) ?? [];
        if (entry === undefined) return undefined;
        add(items, entry);
      }
      // A write may have added or removed keys between two reads.
      return this.keys(prefix).sort().join() === keys.join() ? items : undefined;
    });
  }

  /** Returns the keys directly below `prefix`, which must end with a slash, in any order. It reads no disk. */
  keys(prefix: string): string[] {
    return this.#content.keysBelow(prefix);
  }

  batch(changes: readonly ChangeInParts[]): Promise<void> {
    return this.#inTurn(() => this.#write(changes));
  }

  async close(): Promise<void> {
    await this.#lastTurn;
    await Promise.all(this.#copies.map((copy) => copy.close()));
  }

  async #write(changes: readonly ChangeInParts[]): Promise<void> {
    const stored = changes.map(
      (change): Change => (change.type === "put" ? { ...change, value: encodeValue(...change.value) } : change),
    );
    const checksums = new Map(
      stored.map((change) => [change.key, change.type === "put" ? entryChecksum(change.key, change.value) : undefined]),
    );
    let { sum } = this.#content;
    for (const [key, checksum] of checksums) sum += (checksum ?? 0) - (this.#content.checksumOf(key) ?? 0);
    const note = { ...this.#note, sequence: this.#note.sequence + 1, sum };
    await Promise.all(this.#copies.map((copy) => copy.batch([...stored, putNote(note)], { sync: true })));
    for (const [key, checksum] of checksums) this.#content.set(key, checksum);
    this.#note = note;
  }

  /**
   * Returns the result of the first copy that has the last written values.
   *
   * @param read resolves with undefined if the copy has other values
   */
  async #read<T>(at: string, read: (copy: Database) => Promise<T | undefined>): Promise<T> {
    const found = await read(this.#copies[0]).catch(() => undefined);
    // A write may have changed the values during the read. Only a read between two writes can show that a copy is
    // damaged.
    return found ?? this.#inTurn(() => this.#readEither(at, read));
  }

  async #readEither<T>(at: string, read: (copy: Database) => Promise<T | undefined>): Promise<T> {
    let failure: unknown;
    for (const copy of this.#copies) {
      const found = await read(copy).catch((error: unknown) => {
        failure = error;
        return undefined;
      });
      if (found !== undefined) return found;
      this.#onDamaged(at);
    }
    throw failure ?? bothDamaged(at);
  }

  #inTurn<T>(run: () => Promise<T>): Promise<T> {
    const turn = this.#lastTurn.then(run);
    this.#lastTurn = turn.catch(() => undefined);
    return turn;
  }

  /** Returns the keys and values without the stored checksums, or undefined if they are not the last written ones. */
  #checked(entries: readonly Entry[], expected: number): Entry[] | undefined {
    if (entries.length !== expected) return undefined;
    const checked: Entry[] = [];
    for (const [key, value] of entries) {
      const bytes = decodeValue(value);
      if (bytes === undefined || entryChecksum(key, value) !== this.#content.checksumOf(key)) return undefined;
      checked.push([key, bytes]);
    }
    return checked;
  }
}

const bothDamaged = (key: string): QuireError =>
  new QuireError(
    "LOG_CORRUPT",
    `both copies of the database are damaged at ${key}; ` +
      "remove this broker's data folder and restart the broker, which then gets its data from the other brokers",
    {
      details: { key },
    },
  );
