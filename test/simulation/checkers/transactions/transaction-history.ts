/**
 * What the clients of a run with transactions did and saw, and what the logs contain, as plain data.
 * `check-transactions.ts` checks it.
 */
import type { Moment } from "../client-history.ts";

/** A place in a log. `partition` is `topic/partition`. */
export interface Position {
  readonly partition: string;
  readonly offset: number;
}

export interface LoggedRecord {
  /** Unique in the run, except that every attempt to commit a transaction writes a copy. */
  readonly value: string;
  /** The name of its transaction in the cluster; undefined for a plain record. */
  readonly transaction: string | undefined;
  /** A plain record is `committed` at once. */
  fate: "open" | "committed" | "aborted";
  /** When its marker was applied, and when a trim deleted it. Infinity until then. */
  markedAt: Moment;
  trimmedAt: Moment;
}

/** One instance of a producer name. Its InitProducer began after `startedAt`, and had succeeded by `knownAt`. */
export interface Instance {
  readonly name: string;
  readonly startedAt: Moment;
  knownAt: Moment;
}

/**
 * A transaction as a program sees it: a call of `quire.transaction`, a call of a handler, or the requests with one
 * epoch.
 */
export interface ProgramTransaction {
  readonly name: string;
  readonly writes: readonly { readonly partition: string; readonly value: string }[];
  /** The record that it processes, and the consumer group or queue group for which it does so. */
  readonly source: (Position & { readonly group: string }) | undefined;
  readonly instance: Instance | undefined;
  /** When the program first asked for the commit; infinity if it never did. */
  requestedAt: Moment;
  /** What the program knows. It is `aborted` until the program asks for the commit. */
  outcome: "committed" | "aborted" | "unknown";
  /** The offset of each write, if the program was told. */
  offsets: readonly number[] | undefined;
}

/** The records that a committed reader or a handler got at once. */
export interface CommittedRead {
  readonly reader: string;
  readonly partition: string;
  readonly at: Moment;
  readonly records: readonly { readonly offset: number; readonly value: string }[];
  /** The reader takes `records` for all committed ones from `from` to before `to`. Undefined for a handler. */
  readonly range: { readonly from: number; readonly to: number } | undefined;
}

/** How far a consumer group or a queue group has come in a partition at the end of the run. */
export interface GroupProgress {
  readonly group: string;
  readonly partition: string;
  /** The committed offset of a consumer group, or the first unfinished job of a queue group. */
  readonly processedBefore: number;
  /** The offsets that a trim deleted before the group had to process them. */
  readonly excused: ReadonlySet<number>;
}

export interface TransactionHistory {
  /** By partition, all records that were ever in its log, each at its offset. */
  readonly logs: ReadonlyMap<string, readonly LoggedRecord[]>;
  /** When a coordinator committed each transaction of the cluster, by its name. */
  readonly commits: ReadonlyMap<string, Moment>;
  readonly transactions: readonly ProgramTransaction[];
  readonly reads: readonly CommittedRead[];
  readonly instances: readonly Instance[];
  /** Undefined if the cluster has halted. Markers may then be missing, and only what has become visible is checked. */
  readonly progress: readonly GroupProgress[] | undefined;
}
