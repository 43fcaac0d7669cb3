/** The settings of a topic for tiered storage. Each is absent unless it was set. From feature level 9 on. */
export interface TieringSettings {
  /** Whether new entries are uploaded. Uploaded ones stay readable in either case, until retention deletes them. */
  readonly tiered?: boolean;
  /** The age and the size beyond which a replica deletes uploaded segments from its disk. 0: no limit. */
  readonly localRetentionMs?: number;
  readonly localRetentionBytes?: number;
}
