import { KIB, MIB } from "../../../base/limits.ts";

/**
 * The cluster's object store. Every call ends within a time limit. A failed `put` or `delete` may still take effect, at
 * any later time.
 */
export interface TierStore {
  /**
   * Resolves when the store has confirmed the whole content with its checksum.
   *
   * @throws QuireError STORE_UNAVAILABLE, like all methods
   */
  put(key: string, content: Buffer): Promise<void>;
  /**
   * Returns undefined for a missing object, and fewer bytes if the object ends before `range.to`. The result may be a
   * part of `into`. Do not use that memory again after a failure, because the request may still write to it.
   */
  get(key: string, range?: { readonly from: number; readonly to: number }, into?: Buffer): Promise<Buffer | undefined>;
  /** Lists the objects in and below a folder, in any order. */
  pages(folder: string): AsyncIterable<readonly { readonly key: string }[]>;
  delete(key: string): Promise<void>;
  /** For the statistics, which cannot read metrics. */
  readonly counts?: { readonly requests: number; readonly failedRequests: number };
}

/** Decides whether this cluster may change the store. */
export interface StoreClaim {
  /**
   * Returns a number that rises whenever another cluster takes the store over. Cheap.
   *
   * @throws QuireError if this broker must not write or delete now
   */
  generation(): Promise<number>;
  /**
   * Must precede each deletion. The first call after a start takes a while.
   *
   * @throws QuireError if a copy of the cluster is running, or may exist
   */
  checkAlone(): Promise<void>;
  /**
   * Whether this broker has found the claim in its store. Otherwise it cannot read what others upload, and must keep
   * its segments.
   */
  isRightStore(): boolean;
  /**
   * Ends the claim of a generation for all brokers that hold it, until an operator takes the store over. Returns the
   * advice for the operator.
   */
  dispute(generation: number): Promise<string>;
}

/** Whether this broker's data folder may be a copy, because it is at another place than before. */
export interface FolderPlace {
  readonly hasMoved: boolean;
  /** Lets later starts accept the present place. */
  settle(): Promise<void>;
}

export interface TierSettings {
  /** The longest time for which a partition collects records before it uploads them. */
  readonly uploadAfterMs: number;
  /** The time after a failed request or an election at which a leader looks for objects that no state names. */
  readonly collectAfterMs: number;
  readonly cacheBytes: number;
}

export const tierLimits = {
  /**
   * The usual size of an object, unless the segments of its topic are smaller. An object may reach twice this size,
   * plus one entry.
   */
  objectBytes: 32 * MIB,
  /** The unit of reads from an object. */
  blockBytes: 512 * KIB,
  /** The whole objects that a broker uploads, checks or repairs at a time. */
  transfers: 3,
  /** The parts in one page. */
  pageParts: 32,
  /** This many of the oldest parts stay outside pages, so that retention does not open a page that was just made. */
  oldestParts: 16,
  damagedObjects: 16,
  /**
   * The aborted offsets that the state keeps of entries which have left the disk. Lags count forgotten ones as records.
   */
  abortedOffsets: 1_000,
} as const;

/** A tiered partition as its leader sees it. */
export interface TierReport {
  readonly storedBytes: number;
  readonly objects: number;
  /**
   * The approximate size of the entries that are not uploaded, and the time since the first of them. 0 while tiering is
   * off.
   */
  readonly lagBytes: number;
  readonly lagMs: number;
  /** Why the last attempt to change the store has failed, and for how long attempts have failed. */
  readonly failure: { readonly message: string; readonly forMs: number } | undefined;
  readonly damaged: readonly { readonly key: string; readonly startOffset: number; readonly endOffset: number }[];
}
