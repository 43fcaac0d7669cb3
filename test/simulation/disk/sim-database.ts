import { QuireError } from "../../../src/base/errors.ts";
import type { Change, Database } from "../../../src/core/storage/database/database.ts";
import { failure } from "../../../src/testing/disk/disk-image.ts";
import type { Call } from "../../../src/testing/disk/image-files.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import type { DiskCalls } from "./disk-calls.ts";

const UNDO_MAX = 64;
const ENDED = "LevelDB ended with SIGKILL";

/** The values that a batch has replaced. */
type Undo = (readonly [key: string, before: Buffer | undefined])[];

/** The effects of a damaged file in LevelDB, observed or documented. LevelDB itself notices only the last two. */
const DAMAGES = [
  "last batches lost",
  "batches lost",
  "value changed",
  "key changed",
  "entry lost",
  "old value",
  "unreadable",
  "not to be opened",
] as const;

/** The contents of a LevelDB folder. A batch is applied as a whole or not at all, unless the folder is damaged. */
export class DatabaseImage {
  /** The last process that opened it. A live process locks it. */
  holder: SimProcess | undefined;
  /** Ends the child process in which the holder has it open. */
  endProcess: (() => void) | undefined;
  openings = 0;
  isDamaged = false;
  isOpenable = true;
  isReadable = true;
  #values = new Map<string, Buffer>();
  #sorted: string[] | undefined;
  #undo: Undo[] = [];

  get(key: string): Buffer | undefined {
    if (!this.isReadable) throw databaseDamaged("a block cannot be read");
    return this.#values.get(key);
  }

  entries(prefix: string): [string, Buffer][] {
    if (!this.isReadable) throw databaseDamaged("a block cannot be read");
    this.#sorted ??= [...this.#values.keys()].sort();
    return this.#sorted
      .filter((key) => key.startsWith(prefix))
      .map((key) => [key, this.#values.get(key) ?? Buffer.alloc(0)]);
  }

  apply(batch: readonly Change[]): void {
    this.#undo.push(batch.map(({ key }) => [key, this.#values.get(key)]));
    if (this.#undo.length > UNDO_MAX) this.#undo.shift();
    for (const change of batch) this.#set(change.key, change.type === "put" ? change.value : undefined);
  }

  /** Reverts the last batches, like LevelDB when the end of its log is damaged. Returns their number. */
  undo(batches: number): number {
    const gone = this.#undo.splice(Math.max(0, this.#undo.length - batches));
    for (const batch of gone.toReversed()) for (const [key, before] of batch.toReversed()) this.#set(key, before);
    return gone.length;
  }

  /** Damages the database in a random way. Returns a description of the damage. */
  damage(random: RandomStream): string {
    const kind = random.pick(DAMAGES) ?? DAMAGES[0];
    const key = random.pick([...this.#values.keys()].sort());
    const value = key === undefined ? undefined : this.#values.get(key);
    this.isDamaged = true;
    if (kind === "last batches lost") this.undo(1 + random.below(UNDO_MAX));
    else if (kind === "batches lost") this.#dropBatches(random);
    else if (kind === "unreadable") this.isReadable = false;
    else if (kind === "not to be opened") this.isOpenable = false;
    else if (key === undefined || value === undefined) return "nothing to damage";
    else if (kind === "value changed") this.#set(key, withFlippedBit(value, random));
    else if (kind === "entry lost") this.#set(key, undefined);
    else if (kind === "old value") this.#set(key, this.#undo.flat().find(([changed]) => changed === key)?.[1]);
    else {
      this.#set(key, undefined);
      this.#set(withFlippedBit(Buffer.from(key), random).toString("latin1"), value);
    }
    return `${kind}, ${key}`;
  }

  isEqualTo(other: DatabaseImage): boolean {
    if (
      !this.isReadable ||
      !other.isReadable ||
      !this.isOpenable ||
      !other.isOpenable ||
      this.#values.size !== other.#values.size
    )
      return false;
    return [...this.#values].every(([key, value]) => other.#values.get(key)?.equals(value) === true);
  }

  /** Returns a copy that no process has open. */
  clone(): DatabaseImage {
    const copy = new DatabaseImage();
    copy.#values = new Map(this.#values);
    copy.#undo = [...this.#undo];
    copy.openings = this.openings;
    copy.isDamaged = this.isDamaged;
    copy.isOpenable = this.isOpenable;
    copy.isReadable = this.isReadable;
    return copy;
  }

  /** Reverts a batch in the middle of LevelDB's log, except the keys that later batches have changed. */
  #dropBatches(random: RandomStream): void {
    const from = random.below(this.#undo.length + 1);
    const later = new Set(this.#undo.slice(from + 1 + random.below(4)).flatMap((batch) => batch.map(([key]) => key)));
    for (const [key, before] of this.#undo[from] ?? []) if (!later.has(key)) this.#set(key, before);
  }

  #set(key: string, value: Buffer | undefined): void {
    if (this.#values.has(key) !== (value !== undefined)) this.#sorted = undefined;
    if (value === undefined) this.#values.delete(key);
    else this.#values.set(key, value);
  }
}

function withFlippedBit(bytes: Buffer, random: RandomStream): Buffer {
  const changed = Buffer.from(bytes);
  const at = random.below(Math.max(1, bytes.length));
  if (bytes.length > 0) changed[at] = bytes.readUInt8(at) ^ (1 << random.below(7));
  return changed;
}

export const databaseDamaged = (why: string): QuireError =>
  new QuireError("LOG_CORRUPT", `the database is damaged: ${why}`);

export interface SimDatabaseOptions {
  readonly image: DatabaseImage;
  readonly path: string;
  readonly calls: DiskCalls;
  readonly random: RandomStream;
}

/** A database that a simulated process has open. The real replica store uses it. */
export class SimDatabase implements Database {
  readonly ended: Promise<string>;
  readonly #image: DatabaseImage;
  readonly #path: string;
  readonly #calls: DiskCalls;
  readonly #random: RandomStream;
  #hasEnded = false;

  constructor({ image, path, calls, random }: SimDatabaseOptions) {
    this.#image = image;
    this.#path = path;
    this.#calls = calls;
    this.#random = random;
    this.ended = new Promise((resolve) => {
      image.endProcess = () => {
        this.#hasEnded = true;
        image.holder?.deliver(() => resolve(ENDED));
        image.holder = undefined;
      };
    });
  }

  get(key: string): Promise<Buffer | undefined> {
    return this.#read(() => this.#image.get(key));
  }

  async *entries(prefix: string): AsyncGenerator<[string, Buffer]> {
    yield* await this.#read(() => this.#image.entries(prefix));
  }

  async *verifyFiles(): AsyncGenerator<number> {
    if (!(await this.#read(() => this.#image.isOpenable))) throw databaseDamaged("a file is missing");
    yield 0;
  }

  batch(changes: Change[]): Promise<void> {
    return this.#call({
      operation: "write-database",
      path: this.#path,
      bytes: changes.reduce((sum, change) => sum + (change.type === "put" ? change.value.length : 0), 0),
      effect: () => {
        if (this.#hasEnded) throw databaseDamaged(ENDED);
        if (!this.#image.isReadable) throw databaseDamaged("a compaction has ended LevelDB");
        this.#image.apply(changes);
      },
      // The next process may find a batch that has failed.
      underFault: ({ code }) => {
        if (!this.#hasEnded && this.#random.oneIn(2)) this.#image.apply(changes);
        throw failure(code, this.#path);
      },
    });
  }

  close(): Promise<void> {
    const effect = (): void => {
      if (!this.#hasEnded) this.#image.holder = undefined;
    };
    return this.#call({ operation: "close", path: this.#path, bytes: 0, effect });
  }

  #read<T>(read: () => T): Promise<T> {
    const effect = (): T => {
      if (this.#hasEnded) throw databaseDamaged(ENDED);
      return read();
    };
    return this.#call({ operation: "read-database", path: this.#path, bytes: 0, effect });
  }

  #call<T>(call: Call<T>): Promise<T> {
    return new Promise((resolve, reject) =>
      this.#calls.carryOut(call, (error, value) => (error === null ? resolve(value as T) : reject(error))),
    );
  }
}
