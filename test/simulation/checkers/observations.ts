/** The input of `ReplicaSetChecker` as plain data, so that a simulation, real replicas or a test can provide it. */

import type { LogIndex, Offset, ReplicaId, Term } from "../../../src/base/ids.ts";
import type { EntryKindCode } from "../../../src/base/records/entry-kind.ts";
import type { BatchPart } from "../../../src/core/broker/formats/merged-index.ts";
import type { Configuration, HardState, LogPosition, Role, TermRun } from "../../../src/core/consensus/types.ts";

export interface EntryFacts extends LogPosition {
  readonly kind: EntryKindCode;
  readonly baseOffset: Offset;
  /** The offset after its last record. */
  readonly endOffset: Offset;
  /** Hash of everything that must be identical on all replicas. */
  readonly digest: number;
  /** Checksum of the batch as the producer sent it. */
  readonly bodyCrc32: number;
  /** For a trim or a chunk of compaction: once it is committed, the batches below this offset may be deleted. */
  readonly trimsBefore?: Offset | undefined;
  /** For records: the batches of idempotent producers that the entry contains. */
  readonly sequences?: readonly BatchPart[] | undefined;
  /** For a batch of a Kafka transaction: the epoch of its producer, whose sequences go on across transactions. */
  readonly instance?: number | undefined;
  /** For a `producers` entry: the ids of the producers that the partition forgets. */
  readonly forgets?: readonly number[] | undefined;
}

/** The state of a replica between two events. `Replica` of `src/core/replica/replica-ports.ts` has this interface. */
export interface ReplicaView {
  readonly replicaId: ReplicaId;
  readonly role: Role;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  readonly highWatermark: Offset;
  readonly serving: boolean;
  readonly configuration: Configuration;
  matchOf(replica: ReplicaId): LogIndex | undefined;
}

/** The state that a replica found on its disk when it started. */
export interface FoundReplica {
  /** The name of its broker, for reports. */
  readonly broker?: string;
  readonly start: LogPosition;
  readonly lastIndex: LogIndex;
  readonly termRuns: readonly TermRun[];
  /** The log itself reports that entries may be missing (safety rule 10). */
  readonly isInDoubt: boolean;
  /** The disk may have lost entries together with the unsynced notes that would show the loss. */
  readonly mayHideLoss?: boolean;
  readonly hardState?: HardState;
  /**
   * The log indexes of the snapshots on disk. The former process may have saved one and died before `snapshotsSaved`.
   */
  readonly snapshots?: readonly LogIndex[];
}

/** The acknowledgement of a whole batch with `acks=quorum`. */
export interface Acknowledgement {
  readonly baseOffset: Offset;
  readonly term: Term;
  /** Checksum of the batch's body as it was sent, if known. */
  readonly bodyCrc32?: number;
}

/** A replica after the faults, when its replica set may have settled. */
export interface SettlingReplica extends ReplicaView {
  readonly lastIndex: LogIndex;
  readonly isInDoubt: boolean;
  readonly failure: Error | undefined;
}

/** A replica at the end of a run, with its log as read from disk. */
export interface FinalReplica extends SettlingReplica {
  readonly start: LogPosition;
  /** All entries in order. Their checksums are computed from the bytes on disk. */
  readonly entries: readonly EntryFacts[];
}
