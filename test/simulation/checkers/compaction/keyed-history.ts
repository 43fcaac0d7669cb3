/**
 * The history of a compacted topic: everything that was appended, and what clients saw of it. Partitions are numbers.
 */
import type { Moment } from "../client-history.ts";
import type { LoggedRecord } from "../transactions/transaction-history.ts";

/** A record as one text: `key=value`, or only the key for a tombstone. */
export const entryOf = (key: string | undefined, value: string | undefined): string =>
  value === undefined ? `${key}` : `${key}=${value}`;
export const keyOf = (entry: string): string => entry.split("=", 1)[0] ?? "";
export const isTombstone = (entry: string): boolean => !entry.includes("=");

/** A record at its offset, whether or not compaction has removed it. Its `value` is an entry. */
export interface KeyedRecord extends LoggedRecord {
  readonly appendedAt: Moment;
}

export interface SeenRecord {
  readonly offset: number;
  readonly entry: string;
}

/** A reader has got exactly these records from `from` to before `to`. */
export interface KeyedRead {
  readonly reader: string;
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  readonly records: readonly SeenRecord[];
  readonly at: Moment;
}

/** The content that a table or a reader has arrived at. */
export interface KeyedView {
  readonly reader: string;
  /** By partition, the offset before which the view must include all records. */
  readonly includes: readonly number[];
  /** By key, an entry. */
  readonly entries: ReadonlyMap<string, string>;
  readonly at: Moment;
}

export interface KeyedHistory {
  /** By partition, the records at their offsets. */
  readonly logs: ReadonlyMap<number, readonly KeyedRecord[]>;
  readonly acknowledged: readonly (SeenRecord & { readonly partition: number })[];
  readonly reads: readonly KeyedRead[];
  readonly views: readonly KeyedView[];
  /** Undefined if several clocks are wrong, so that records may be removed early. */
  readonly times: { readonly compactionLagMs: number; readonly tombstoneRetentionMs: number } | undefined;
}
