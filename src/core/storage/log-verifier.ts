/** The port through which the files of a log are verified and repaired while the log is in use. */
import type { LogIndex, Offset, Term } from "../../base/ids.ts";
import type { Frame } from "../../base/records/frame.ts";

/**
 * No method calls `LogCallbacks.onDamaged`, so damage that only a verification has found never stops a replica. All
 * methods throw SHUTTING_DOWN or REPLICA_FAILED when the log has stopped, and the errors of `VerifierHost`.
 */
export interface LogVerifier {
  /** Reads the checkpoint, and writes it again from memory if it is damaged. */
  verifyCheckpoint(host: VerifierHost): Promise<Findings>;
  /**
   * Reads the synced part of the first segment with entries at or after `from`, and its offset index. Overwrites
   * damaged entries with copies. Returns undefined if there is no such segment.
   */
  verifySegment(from: LogIndex, host: VerifierHost): Promise<VerifiedSegment | undefined>;
}

export interface VerifierHost {
  /** Awaited after some bytes were read or some entries were checked. May throw to end the verification. */
  pace(done: { readonly bytes: number; readonly entries: number }): Promise<void>;
  /** Asks the other replicas for entries. The result begins with `from`, and may end before `through`. */
  copies(wanted: WantedEntries): Promise<readonly Frame[] | NoCopy>;
  /** Whether the disk has room for a repair. */
  hasRoom(): boolean;
  /** Returns the first offset that no trim has removed. */
  logStartOffset(): Offset;
  /**
   * Saves a snapshot after trimmed entries, so that no restart reads them. Returns false if the replica still needs
   * them.
   */
  supersede(entries: TrimmedEntries): Promise<boolean>;
}

export interface TrimmedEntries {
  readonly through: LogIndex;
  /** Whether they are one batch of records. Other entries may contain jobs that have outlived the trim. */
  readonly isBatch: boolean;
}

export interface WantedEntries {
  readonly from: LogIndex;
  /** The term of entry `from`. Log index and term identify an entry in all replicas. */
  readonly term: Term;
  readonly through: LogIndex;
}

export interface NoCopy {
  /** Completes the sentence "It is not repaired, because …". */
  readonly obstacle: string;
  /** The log index through which all other replicas are known to have dropped their entries; otherwise 0. */
  readonly droppedThrough: number;
}

export interface Findings {
  /** The names of the files that were damaged, and are intact now. */
  readonly repaired: readonly string[];
  /** Whether damage remains in entries that are trimmed, or that all other replicas have dropped. */
  readonly hasObsoleteDamage: boolean;
  /** The other damage that remains. */
  readonly damage: Damage | undefined;
}

export interface VerifiedSegment extends Findings {
  readonly first: LogIndex;
  /** The log index with which the verification continues. It is `first` if a truncation has interrupted this one. */
  readonly next: LogIndex;
}

/** The range from the first to the last damaged entry of a file. It is empty if no records are affected. */
export interface Damage {
  readonly file: string;
  readonly startOffset: number;
  readonly endOffset: number;
  readonly obstacle: string;
}
