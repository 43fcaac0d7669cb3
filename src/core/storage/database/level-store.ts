import { QuireError } from "../../../base/errors.ts";
import { type LogIndex, type ReplicaSetId, term } from "../../../base/ids.ts";
import { zeroedBuffer } from "../../../base/own-buffer.ts";
import type { HardState } from "../../consensus/types.ts";
import type {
  PageChange,
  ReplicaRecord,
  ReplicaStore,
  Snapshot,
  StoredReplica,
  VerifiedStep,
} from "../replica-store.ts";
import type { Databases } from "./database.ts";
import { levelDatabases } from "./level-database.ts";
import type { ChangeInParts, MirroredDatabase } from "./mirrored-database.ts";
import { openMirrored } from "./open-mirrored.ts";

/**
 * Formats a number for a key. All numbers have 16 digits, enough for every safe integer, so that keys are sorted by
 * number.
 */
const digits = (value: number): string => String(value).padStart(16, "0");

/**
 * The keys of the database. The value of a snapshot consists of the length of a JSON header, the header and the state.
 * The values of `value/` and `log/` keys are the bytes that the store received. All other values are JSON.
 */
const keys = {
  replica: (id: ReplicaSetId) => `replica/${digits(id)}`,
  hardState: (id: ReplicaSetId) => `hard-state/${digits(id)}`,
  snapshots: (id: ReplicaSetId) => `snapshot/${digits(id)}/`,
  snapshot: (id: ReplicaSetId, index: LogIndex) => `snapshot/${digits(id)}/${digits(index)}`,
  logPage: (logKey: string, page: number) => `log/${logKey}.${String(page).padStart(4, "0")}`,
  value: (key: string) => `value/${key}`,
};

const NO_HARD_STATE: HardState = { term: term(0), votedFor: null };

/** Returns an `OpenStore` function for these databases. */
export const openStoreIn =
  (databases: Databases) =>
  async (folder: string, onDamaged: (what: string) => void = () => undefined): Promise<LevelStore> =>
    new LevelStore(await openMirrored(databases, folder, onDamaged));

/** Opens a replica store on a real disk. */
export const openLevelStore = openStoreIn(levelDatabases);

/**
 * The replica store in a key-value database. Only one write is under way at a time. Changes that arrive in the meantime
 * are written and synced together.
 */
export class LevelStore implements ReplicaStore {
  readonly #database: MirroredDatabase;
  #queued: ChangeInParts[] = [];
  #next: Promise<void> | undefined;
  #running: Promise<void> = Promise.resolve();
  #failure: Error | undefined;
  #written: (() => void) | undefined;
  /** The number of synced writes since the store was opened. */
  syncs = 0;

  constructor(database: MirroredDatabase) {
    this.#database = database;
  }

  async replicas(): Promise<readonly StoredReplica[]> {
    return (await this.#database.entries("replica/")).map(([, value]) => JSON.parse(value.toString()) as StoredReplica);
  }

  createReplica(record: ReplicaRecord, initial: Snapshot): Promise<void> {
    const { replicaSetId: id } = record;
    return this.#write([
      put(keys.replica(id), json(record)),
      put(keys.snapshot(id, initial.index), ...encodeSnapshot(initial)),
    ]);
  }

  saveReplica(record: StoredReplica): Promise<void> {
    return this.#write([put(keys.replica(record.replicaSetId), json(record))]);
  }

  removeReplica(id: ReplicaSetId): Promise<void> {
    return this.#write([del(keys.replica(id)), del(keys.hardState(id)), ...this.#snapshotKeys(id).map(del)]);
  }

  async hardState(id: ReplicaSetId): Promise<HardState> {
    const value = await this.#database.get(keys.hardState(id));
    return value === undefined ? NO_HARD_STATE : (JSON.parse(value.toString()) as HardState);
  }

  saveHardState(id: ReplicaSetId, { term: termOf, votedFor }: HardState): Promise<void> {
    return this.#write([put(keys.hardState(id), json({ term: termOf, votedFor }))]);
  }

  async snapshots(id: ReplicaSetId, isWanted?: (snapshot: Snapshot) => boolean): Promise<readonly Snapshot[]> {
    const oldestFirst = await this.#database.collect(keys.snapshots(id), (older: Snapshot[], [, value]) => {
      older.push(decodeSnapshot(value));
      if (isWanted === undefined) return;
      const wanted = older.findLast(isWanted);
      for (const [at, snapshot] of older.entries())
        if (snapshot !== wanted && snapshot.state.length > 0) older[at] = { ...snapshot, state: Buffer.alloc(0) };
    });
    return oldestFirst.reverse();
  }

  largestSnapshotBytes(id: ReplicaSetId): number {
    return Math.max(0, ...this.#snapshotKeys(id).map((key) => this.#database.largeBytesOf(key)));
  }

  async saveSnapshot(id: ReplicaSetId, snapshot: Snapshot, keep: readonly LogIndex[]): Promise<void> {
    const kept = new Set([...keep, snapshot.index].map((index) => keys.snapshot(id, index)));
    const removed = this.#snapshotKeys(id).filter((key) => !kept.has(key));
    await this.#write([...removed.map(del), put(keys.snapshot(id, snapshot.index), ...encodeSnapshot(snapshot))]);
  }

  hasLogPages(logKey: string): boolean {
    return this.#database.has(keys.logPage(logKey, 0));
  }

  async logPages(only?: string): Promise<ReadonlyMap<string, readonly Buffer[]>> {
    if (only !== undefined) return this.#pagesOf(only);
    const logs = new Map<string, Buffer[]>();
    for (const [key, page] of await this.#database.entries("log/")) {
      const logKey = key.slice("log/".length, key.lastIndexOf("."));
      logs.getOrInsert(logKey, []).push(page);
    }
    return logs;
  }

  saveLogPages(logKey: string, changes: readonly PageChange[]): Promise<void> {
    return this.#write(
      changes.map(({ page, bytes }) =>
        bytes ? put(keys.logPage(logKey, page), bytes) : del(keys.logPage(logKey, page)),
      ),
    );
  }

  get(key: string): Promise<Buffer | undefined> {
    return this.#database.get(keys.value(key));
  }

  put(key: string, value: Buffer): Promise<void> {
    return this.#write([put(keys.value(key), value)]);
  }

  verify(): AsyncIterable<VerifiedStep> {
    return this.#database.verify();
  }

  lastWrite(): number {
    return this.#database.sequence;
  }

  watchWrites(written: () => void): void {
    this.#written = written;
  }

  watchFailure(failed: (error: Error) => void): void {
    this.#database.watchFailure(failed);
  }

  async close(): Promise<void> {
    await (this.#next ?? this.#running).catch(() => undefined);
    await this.#database.close();
  }

  async #pagesOf(logKey: string): Promise<ReadonlyMap<string, readonly Buffer[]>> {
    const reads: Promise<Buffer | undefined>[] = [];
    while (this.#database.has(keys.logPage(logKey, reads.length)))
      reads.push(this.#database.get(keys.logPage(logKey, reads.length)));
    const pages = (await Promise.all(reads)).filter((page) => page !== undefined);
    return new Map(pages.length === 0 ? [] : [[logKey, pages]]);
  }

  #snapshotKeys(id: ReplicaSetId): readonly string[] {
    return this.#database.keys(keys.snapshots(id));
  }

  /**
   * Adds changes to the next write. Resolves when they are on disk. After a failed write, all later writes are refused
   * (safety rule 11).
   */
  #write(changes: readonly ChangeInParts[]): Promise<void> {
    this.#queued.push(...changes);
    this.#next ??= this.#running
      .catch(() => undefined)
      .then(() => {
        this.#next = undefined;
        this.#running = this.#writeQueued();
        return this.#running;
      });
    return this.#next;
  }

  async #writeQueued(): Promise<void> {
    const changes = this.#queued;
    this.#queued = [];
    if (this.#failure !== undefined) {
      throw new QuireError(
        "REPLICA_FAILED",
        `the database stopped after an error: ${this.#failure.message}; ` +
          "the broker reopens it when the disk writes again",
        {
          cause: this.#failure,
        },
      );
    }
    try {
      await this.#database.batch(changes);
      this.syncs += 1;
      this.#written?.();
    } catch (error) {
      this.#failure = error as Error;
      throw error;
    }
  }
}

const put = (key: string, ...value: readonly Buffer[]): ChangeInParts => ({ type: "put", key, value });
const del = (key: string): ChangeInParts => ({ type: "del", key });
const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));

function encodeSnapshot({ state, ...header }: Snapshot): Buffer[] {
  const head = json(header);
  const length = zeroedBuffer(4);
  length.writeUInt32LE(head.length);
  return [length, head, state];
}

function decodeSnapshot(bytes: Buffer): Snapshot {
  const end = 4 + bytes.readUInt32LE();
  const { index, term, nextOffset, configuration } = JSON.parse(bytes.toString("utf8", 4, end)) as Omit<
    Snapshot,
    "state"
  >;
  return { index, term, nextOffset, configuration, state: bytes.subarray(end) };
}
