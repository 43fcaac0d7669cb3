import { QuireError } from "../../../base/errors.ts";
import type { VerifiedStep } from "../replica-store.ts";
import { type Change, type Database, type Databases, isDamage } from "./database.ts";
import { type DatabaseContent, decodeValue, encodeValue, entryChecksum } from "./database-content.ts";
import { type Note, putNote } from "./note.ts";
import { inSteps, verifyCopy, verifyValues } from "./verify-copy.ts";

/** A value is given in parts, because adding the checksum copies it anyway. A snapshot can have many megabytes. */
export type ChangeInParts = Change<readonly Buffer[]>;

type Entry = readonly [key: string, value: Buffer];

/** One of the two copies. A repair replaces it with a new object. */
interface Copy {
  readonly folder: string;
  readonly database: Database;
  /** Whether it has missed a write, or its process has ended. It then gets no more reads or writes. */
  isBroken?: boolean;
  /** The keys that a new copy still lacks. Such a copy gets all writes, but no note and no reads. */
  missing?: Set<string> | undefined;
  /** The repair that will replace it. */
  repair?: Promise<void> | undefined;
}

const isComplete = ({ isBroken, missing }: Copy): boolean => !isBroken && missing === undefined;

interface MirroredDatabaseOptions {
  readonly databases: Databases;
  readonly copies: readonly [Copy, Copy];
  readonly content: DatabaseContent;
  readonly note: Note;
  /** Called with a message to log when a copy is damaged, and when its repair has ended. */
  readonly onDamaged: (what: string) => void;
}

/**
 * A database in two copies, because LevelDB drops a damaged part of its log without an error and may return wrong
 * values from a damaged table. A write resolves when it is on disk in both copies. A read uses the checksums in memory
 * to detect a value that is missing, damaged, outdated or stored under the wrong key. It then returns the value from
 * the other copy.
 *
 * A damaged copy is replaced by a new database, which is filled from the other copy in steps. Reads and writes continue
 * meanwhile. The new copy gets its note last, so a start after a crash does not trust it.
 *
 * The database stops if no complete copy is left, or if a repair leaves only one.
 *
 * Only one write is under way at a time.
 */
export class MirroredDatabase {
  readonly #databases: Databases;
  readonly #copies: [Copy, Copy];
  readonly #content: DatabaseContent;
  readonly #onDamaged: (what: string) => void;
  #note: Note;
  /** Resolves when all queued operations have ended: writes, and reads that are repeated between two writes. */
  #lastTurn: Promise<unknown> = Promise.resolve();
  /** Resolves when all repairs have ended. One repair runs at a time, because each needs the other copy. */
  #lastRepair: Promise<unknown> = Promise.resolve();
  /** The error of a write, or of a repair that has left only one complete copy. Nothing is written afterwards. */
  #failure: unknown;
  #onStopped: ((error: Error) => void) | undefined;
  #isClosed = false;

  constructor({ databases, copies, content, note, onDamaged }: MirroredDatabaseOptions) {
    this.#databases = databases;
    this.#copies = [...copies];
    this.#content = content;
    this.#note = note;
    this.#onDamaged = onDamaged;
    for (const copy of copies) this.#watch(copy);
  }

  /** See `ReplicaStore.watchFailure`. */
  watchFailure(failed: (error: Error) => void): void {
    this.#onStopped = failed;
    if (this.#failure !== undefined) failed(this.#failure as Error);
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

  has(key: string): boolean {
    return this.#content.checksumOf(key) !== undefined;
  }

  /** See `DatabaseContent`. */
  largeBytesOf(key: string): number {
    return this.#content.largeBytesOf(key);
  }

  /** Returns the keys directly below `prefix`, which must end with a slash, in any order. It reads no disk. */
  keys(prefix: string): string[] {
    return this.#content.keysBelow(prefix);
  }

  /** The number of the last write. */
  get sequence(): number {
    return this.#note.sequence;
  }

  batch(changes: readonly ChangeInParts[]): Promise<void> {
    return this.#writeInTurn(() => this.#write(changes));
  }

  /** See `ReplicaStore.verify`. */
  async *verify(): AsyncGenerator<VerifiedStep> {
    for (const at of [0, 1] as const) {
      await this.#lastRepair;
      const copy = this.#copies[at];
      const steps = verifyCopy(copy.database, this.#note.sequence);
      try {
        let step = await steps.next();
        for (; !step.done; step = await steps.next()) yield { bytes: step.value, isRepaired: false };
        if (this.#isClosed) return;
        if (step.value === undefined) continue;
        await this.#repair(copy, step.value);
        if (this.#isClosed) return;
        yield { bytes: 0, isRepaired: true };
      } finally {
        await steps.return(undefined);
      }
    }
  }

  /** Abandons a repair that is under way. The next opening completes it. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#lastRepair;
    await this.#lastTurn;
    await Promise.all(this.#copies.map(({ database }) => database.close()));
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
    await this.#writeToCopies(stored, note);
    for (const change of stored)
      this.#content.set(change.key, checksums.get(change.key), change.type === "put" ? change.value.length : 0);
    this.#note = note;
  }

  /** Resolves when the changes are on disk in both copies, or in a complete copy if the other one is damaged. */
  async #writeToCopies(changes: Change[], note: Note): Promise<void> {
    const copies = this.#copies.filter(({ isBroken }) => !isBroken);
    const withNote = [...changes, putNote(note)];
    const results = await Promise.allSettled(
      copies.map(({ database, missing }) => database.batch(missing ? changes : withNote, { sync: true })),
    );
    const isKept = copies.some((copy, at) => isComplete(copy) && results[at]?.status === "fulfilled");
    for (const [at, copy] of copies.entries()) {
      const result = results[at];
      if (result?.status === "rejected") {
        if (!isKept || !isDamage(result.reason)) throw result.reason;
        copy.isBroken = true;
        void this.#repair(copy, result.reason.message).catch(() => undefined);
      }
      if (copy.missing) for (const { key } of changes) copy.missing.delete(key);
    }
  }

  /** An idle database would otherwise stay without its lock until the next call. */
  #watch(copy: Copy): void {
    void copy.database.ended?.then((why) => {
      if (this.#isClosed) return;
      copy.isBroken = true;
      if (this.#copies.some(isComplete)) return void this.#repair(copy, why).catch(() => undefined);
      // The files may well be intact, which the next opening finds out.
      this.#stop(new Error(`the database in ${this.#copies[0].folder} has no running copy left (${why})`));
      this.#lastRepair = this.#lastRepair.then(() => this.#lockAgain()).catch(() => undefined);
    });
  }

  /** Opens the second copy only for its lock, because the broker writes to its logs until it reopens the folder. */
  async #lockAgain(): Promise<void> {
    const { folder, database } = this.#copies[1];
    await database.close();
    this.#copies[1] = { folder, database: await this.#databases.open(folder), isBroken: true };
  }

  #stop(error: Error): void {
    if (this.#failure !== undefined) return;
    this.#failure = error;
    this.#onStopped?.(error);
  }

  /** Replaces a damaged copy, unless that has happened already. A failure is logged. */
  #repair(copy: Copy, why: string): Promise<void> {
    copy.repair ??= this.#lastRepair.then(async () => {
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#isClosed) return;
      const name = `the database in ${copy.folder}`;
      const reason = why.replace(`${name} is damaged: `, "");
      this.#onDamaged(`${name} is damaged (${reason}); it is restored from its other copy`);
      try {
        await this.#replace(copy);
        if (!this.#isClosed) this.#onDamaged(`${name} has been restored; if this happens again, replace the disk`);
      } catch (error) {
        copy.repair = undefined;
        if (!this.#copies.every(isComplete)) this.#stop(error as Error);
        const cause = (this.#failure ?? error) as Error;
        this.#onDamaged(`${name} cannot be restored: ${cause.message}`);
        throw cause;
      }
    });
    this.#lastRepair = Promise.allSettled([this.#lastRepair, copy.repair]).then(() => undefined);
    return copy.repair;
  }

  async #replace(damaged: Copy): Promise<void> {
    const at = damaged === this.#copies[0] ? 0 : 1;
    const source = this.#copies[at === 0 ? 1 : 0];
    // If both copies are damaged, each may still have the values that the other one has lost.
    const steps = verifyValues(source.database, this.#note.sequence);
    let step = await steps.next();
    while (!step.done) step = this.#isClosed ? await steps.return(undefined) : await steps.next();
    if (this.#isClosed) return;
    if (step.value !== undefined) throw bothDamaged(`(${step.value})`);

    const copy = await this.#writeInTurn(() => this.#makeEmpty(at));
    for await (const { entries } of inSteps(source.database)) {
      if (this.#isClosed) return;
      await this.#writeInTurn(() => this.#fill(copy, entries));
    }
    await this.#writeInTurn(() => this.#complete(copy));
  }

  /** Replaces a copy with an empty database. */
  async #makeEmpty(at: 0 | 1): Promise<Copy> {
    const damaged = this.#copies[at];
    const { folder } = damaged;
    if (!isComplete(this.#copies[at === 0 ? 1 : 0])) throw bothDamaged("(a write has failed in the other copy)");
    if (at === 0) {
      // Otherwise the next start could take the new first copy for the work of release 0.1.0, and trust it.
      this.#note = { ...this.#note, openings: "lost" };
      await this.#copies[1].database.batch([putNote(this.#note)], { sync: true });
    }
    damaged.isBroken = true;
    await damaged.database.close();
    await this.#databases.remove(folder);
    const database = await this.#databases.open(folder);
    this.#copies[at] = { folder, database, missing: new Set(this.#content.keys()) };
    this.#watch(this.#copies[at]);
    return this.#copies[at];
  }

  /** Writes those of the entries that a new copy lacks. It has a later value of the others. */
  async #fill({ database, missing }: Copy, entries: readonly Entry[]): Promise<void> {
    const lacking = entries.filter((entry) => missing?.has(entry[0]) && this.#checked([entry], 1) !== undefined);
    await database.batch(
      lacking.map(([key, value]) => ({ type: "put", key, value })),
      { sync: true },
    );
    for (const [key] of lacking) missing?.delete(key);
  }

  /** Gives a new copy its note. As at a start, the first copy gets the note before the second one. */
  async #complete(copy: Copy): Promise<void> {
    const [lost] = copy.missing ?? [];
    if (lost !== undefined || copy.isBroken) throw bothDamaged(`at ${lost ?? "a new write"}`);
    const note = { ...this.#note, openings: await this.#databases.openings(this.#copies[0].folder) };
    for (const { database } of this.#copies) await database.batch([putNote(note)], { sync: true });
    this.#note = note;
    copy.missing = undefined;
  }

  /**
   * Returns the result of the first copy that has the last written values.
   *
   * @param read resolves with undefined if the copy has other values
   */
  async #read<T>(at: string, read: (copy: Database) => Promise<T | undefined>): Promise<T> {
    const { database } = this.#copies.find(isComplete) ?? this.#copies[0];
    const found = await read(database).catch(() => undefined);
    // A write may have changed the values during the read. Only a read between two writes can show that a copy is
    // damaged.
    return found ?? this.#inTurn(() => this.#readEither(at, read));
  }

  async #readEither<T>(at: string, read: (copy: Database) => Promise<T | undefined>): Promise<T> {
    let failure: unknown;
    for (const copy of this.#copies.filter(isComplete)) {
      const found = await read(copy.database).catch((error: unknown) => {
        failure = error;
        return undefined;
      });
      if (found !== undefined) return found;
      const why = failure instanceof Error ? failure.message : `it does not return the last written value of ${at}`;
      void this.#repair(copy, why).catch(() => undefined);
    }
    throw (this.#copies.some(isComplete) ? failure : this.#failure) ?? bothDamaged(`at ${at}`);
  }

  /** A failed write is final, because the copies may differ afterwards (safety rule 11). */
  #writeInTurn<T>(write: () => Promise<T>): Promise<T> {
    return this.#inTurn(async () => {
      if (this.#failure !== undefined) throw this.#failure;
      try {
        return await write();
      } catch (error) {
        this.#stop(error as Error);
        throw error;
      }
    });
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

const bothDamaged = (where: string): QuireError =>
  new QuireError(
    "LOG_CORRUPT",
    `both copies of the database are damaged ${where}; ` +
      "remove this broker's data folder and restart the broker, which then gets its data from the other brokers",
  );
