/** The part of a topic or partition that is in the object store. Recent records are in both tiers. */
export interface TierStatistics {
  /** The size in the store in bytes. */
  readonly storedBytes: number;
  /** The number of objects with records. */
  readonly objects: number;
  /** The approximate number of bytes that wait for their upload. 0 while tiering is off. */
  readonly lagBytes: number;
  /** The time in milliseconds for which the oldest of them have waited at the present leader. */
  readonly lagMs: number;
}

/** A broker's use of the object store since its start. */
export interface StoreStatistics {
  readonly requests: number;
  readonly failedRequests: number;
  /** The number of reads of history that the broker's cache has served. */
  readonly cacheHits: number;
  /** The number of reads of history that needed a request. */
  readonly cacheMisses: number;
}
