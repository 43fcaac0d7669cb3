/**
 * What the clients of a run sent and read, as plain data. `check-history.ts` checks it. The terms are those of Jepsen's
 * Kafka workload (jepsen.tests.kafka): clients send unique values to partitions and poll them with their offsets.
 */
import type { AcksName } from "../../../src/base/records/record-batch.ts";

/** A time, such as simulated milliseconds. Only the order matters, and equal times have no order. */
export type Moment = number;

/**
 * The outcome of a send for its client. `failed`: the record was certainly not written. `unknown`: it may have been
 * written, or may still be.
 */
export type Outcome =
  | { readonly kind: "acknowledged"; readonly offset: number; readonly term: number }
  | { readonly kind: "failed" }
  | { readonly kind: "unknown" };

export interface Send {
  readonly client: string;
  /** Topic and partition, such as `orders/0`. A topic that was deleted and created again needs another name. */
  readonly partition: string;
  /** Unique in the run. */
  readonly value: string;
  /** Hash of everything that a reader must get unchanged: key, value, headers, timestamp. */
  readonly digest: number;
  readonly invoked: Moment;
  /** When the client got the outcome; infinity without an outcome. */
  readonly completed: Moment;
  /**
   * Only `quorum` guarantees that an acknowledged record is kept. Use `leader` for topics with deferred fsync, which
   * guarantee as little.
   */
  readonly acks: AcksName;
  /** The client may have retried after an unknown outcome without idempotence, so several copies are no anomaly. */
  readonly mayRepeat?: boolean;
  /** Identifies a call of the client that sent several values. */
  readonly call?: number;
  /** Identifies a record batch. Its records are written side by side or not at all. */
  readonly batch?: number;
  readonly outcome: Outcome;
}

export interface ReadRecord {
  readonly offset: number;
  /** The value that identifies the record. For an unreadable record, any text. */
  readonly value: string;
  readonly digest: number;
}

/** A reader moves to an offset, to the first kept record, or to the end of the log, whose offset it does not know. */
export interface Seek {
  readonly kind: "seek";
  readonly reader: string;
  readonly partition: string;
  readonly to: number | "earliest" | "latest";
}

/** The records of a partition that a reader got with one poll or one message of a subscription, in order. */
export interface Poll {
  readonly kind: "poll";
  readonly reader: string;
  readonly partition: string;
  readonly completed: Moment;
  readonly records: readonly ReadRecord[];
  /** If the reader's position is trimmed, it continues at the end of the log. */
  readonly skipsToEnd?: boolean;
}

/** All records of a partition, read after the faults. */
export interface FinalRead {
  readonly partition: string;
  /** The log start offset that the leader returned. */
  readonly logStart: number;
  readonly records: readonly ReadRecord[];
}

/** A committed trim, also one by the retention job. From then on, records below `before` may be missing. */
export interface Trim {
  readonly partition: string;
  readonly before: number;
  /** The time of the commit, or any later time before a reader could notice the trim. */
  readonly committed: Moment;
}

export interface History {
  /** The sends of each client are in order. */
  readonly sends: readonly Send[];
  /** The reads of each reader are in order. Without a seek, a reader starts at the first record of its first poll. */
  readonly reads: readonly (Seek | Poll)[];
  /** One for each existing partition. */
  readonly finalReads: readonly FinalRead[];
  readonly trims: readonly Trim[];
  /** Partitions of deleted topics, which have no final read. */
  readonly deleted: readonly string[];
}

export type AnomalyName =
  /** An acknowledged record is missing at the end, and later ones are present. */
  | "lost-write"
  /** An acknowledged record is missing, and no reader ever got one at its offset or later. */
  | "unseen"
  /** One offset has two values. */
  | "inconsistent-offsets"
  /** One value has two offsets. */
  | "duplicate"
  /** The next poll of a reader skips offsets without a seek. */
  | "poll-skip"
  /** The same within one poll. */
  | "int-poll-skip"
  /** The next poll of a reader starts at an offset that the reader already got. */
  | "nonmonotonic-poll"
  | "int-nonmonotonic-poll"
  /** A later record of a client has a lower offset. */
  | "nonmonotonic-send"
  /** The same within one call. */
  | "int-nonmonotonic-send"
  /** The records of a batch are not side by side. */
  | "int-send-skip"
  /** A reader got a value whose send certainly failed (G1a). */
  | "aborted-read"
  /** A reader got a value that was never sent to this partition. */
  | "invented"
  /** A reader got a record with different bytes from those that were sent. */
  | "altered"
  /** A record has a lower offset than one that was acknowledged before it was sent. */
  | "real-time-order"
  /** A later offset has a lower term. */
  | "nonmonotonic-term"
  /** The log starts after every committed trim. */
  | "untrimmed-start"
  /** An offset is missing in the final read. Quire's offsets have no gaps. */
  | "hole";

/** An anomaly. `values` and `offsets` select the evidence for its report. */
export interface Anomaly {
  readonly name: AnomalyName;
  readonly expected: string;
  readonly actual: string;
  readonly values: readonly string[];
  readonly offsets: readonly number[];
}
