/**
 * The port for the keyed data of one broker, such as the hard states and snapshots of its replicas. The adapter is
 * `database/level-store.ts`, where the changes of many replicas share a write and a sync.
 */
import type { LogIndex, Offset, ReplicaId, ReplicaSetId, Term } from "../../base/ids.ts";
import type { HardState, SnapshotMeta } from "../consensus/types.ts";

export interface Snapshot extends SnapshotMeta {
  /** The offset of the first record after the snapshot. */
  readonly nextOffset: Offset;
  readonly state: Buffer;
}

/** Identifies a replica that this broker runs. */
export interface ReplicaRecord {
  readonly replicaSetId: ReplicaSetId;
  readonly replicaId: ReplicaId;
}

/** What a broker knows of a parked replica without opening it. */
export interface Parking {
  /** All members have this term, and have applied their log through this index. */
  readonly term: Term;
  readonly lastIndex: LogIndex;
  readonly startOffset: Offset;
  readonly endOffset: Offset;
  readonly logBytes: number;
  /** A checksum of the cluster metadata from which the other fields follow. */
  readonly basis: number;
  /** The cluster time at which the partition next has work. Absent if time brings none. */
  readonly dueMs?: number | undefined;
  /** The numbers of its groups, for lists and metrics. Absent without groups. */
  readonly summary?: string | undefined;
}

export interface StoredReplica extends ReplicaRecord {
  /** Removed before the replica is opened, so it always describes the present log. */
  readonly parking?: Parking | undefined;
}

export const logKeyOf = ({ replicaSetId, replicaId }: ReplicaRecord): string => `${replicaSetId}-${replicaId}`;

/** A change to one page of a small log (`small/README.md`). Without `bytes`, the page is removed. */
export interface PageChange {
  readonly page: number;
  readonly bytes: Buffer | undefined;
}

/** One step of `ReplicaStore.verify`. */
export interface VerifiedStep {
  /** The number of bytes that it has read: about 1 MiB at most, or one large value. */
  readonly bytes: number;
  /** Whether it has restored a damaged copy of the database. The store has logged that. */
  readonly isRepaired: boolean;
}

export interface ReplicaStore {
  replicas(): Promise<readonly StoredReplica[]>;
  /** Atomically saves the ids of a replica and its initial snapshot. Resolves when they are on disk. */
  createReplica(record: ReplicaRecord, initial: Snapshot): Promise<void>;
  /** Replaces the record of an existing replica. Resolves when it is on disk. */
  saveReplica(record: StoredReplica): Promise<void>;
  removeReplica(replicaSetId: ReplicaSetId): Promise<void>;

  hardState(replicaSetId: ReplicaSetId): Promise<HardState>;
  /** Saves the hard state of a replica. Resolves when it is on disk. Calls during a sync share the next sync. */
  saveHardState(replicaSetId: ReplicaSetId, hardState: HardState): Promise<void>;

  /**
   * Returns the snapshots of a replica, newest first. Every replica has at least one.
   *
   * @param isWanted if given, only the newest snapshot that it accepts is sure to have its state. All states together
   *   may take gigabytes
   */
  snapshots(replicaSetId: ReplicaSetId, isWanted?: (snapshot: Snapshot) => boolean): Promise<readonly Snapshot[]>;
  /** Needs no IO, and may return 0 for less than 64 KiB. */
  largestSnapshotBytes(replicaSetId: ReplicaSetId): number;
  /**
   * Atomically adds a snapshot and removes all others whose log index is not in `keep`. Resolves when the change is on
   * disk.
   */
  saveSnapshot(replicaSetId: ReplicaSetId, snapshot: Snapshot, keep: readonly LogIndex[]): Promise<void>;

  /** Returns the pages of all small logs, or only of one, in ascending order and by log key. */
  logPages(only?: string): Promise<ReadonlyMap<string, readonly Buffer[]>>;
  /** Needs no IO. */
  hasLogPages(logKey: string): boolean;
  /** Atomically changes pages of a small log. Resolves when they are on disk. */
  saveLogPages(logKey: string, changes: readonly PageChange[]): Promise<void>;

  /**
   * Returns a value that was saved with `put`, such as the broker's cluster membership; undefined if the key has no
   * value.
   */
  get(key: string): Promise<Buffer | undefined>;
  /** Saves a value. Resolves when it is on disk. */
  put(key: string, value: Buffer): Promise<void>;
  /**
   * Reads both copies of the database, and restores a damaged copy from the other one. Reads and writes continue
   * meanwhile. The caller sets the pace by asking for the next step, and may stop at any step.
   *
   * @throws QuireError LOG_CORRUPT if both copies are damaged; or the error of a failed write
   */
  verify(): AsyncIterable<VerifiedStep>;
  /** Returns the number of the last synced write. It rises with each one, over the whole life of the database. */
  lastWrite(): number;
  /** Calls `written` after each synced write. Replaces the former function. */
  watchWrites(written: () => void): void;
  /** Calls `failed` when the store begins to refuse all writes, which can also happen while it is idle. */
  watchFailure?(failed: (error: Error) => void): void;
  close(): Promise<void>;
}

/**
 * Opens or creates the database in a folder.
 *
 * @param onDamaged called with a message to log when a copy of the database is damaged and the other copy is used
 * @throws QuireError DATA_FOLDER_IN_USE if another process has the database open, LOG_CORRUPT if the database is
 *   damaged beyond repair
 */
export type OpenStore = (folder: string, onDamaged?: (what: string) => void) => Promise<ReplicaStore>;
