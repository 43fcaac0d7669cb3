import type { Finish } from "./group-state.ts";
import type { Lease } from "./lease.ts";
import type { Ending } from "./queue-steps.ts";
import type { TriedJob } from "./tried-jobs.ts";

/**
 * Tells the leader what the steps have changed. Its methods are called while an entry is applied, so they must not
 * propose entries.
 */
export interface GroupObserver {
  /** These jobs are leased. A later step of the same entry may already settle them. */
  started(offsets: readonly number[]): void;
  /** `job` is the history that the job had, if any. */
  finished(offset: number, how: Finish, job: TriedJob | undefined): void;
  /** The job waits again, or is on its way to the dead letters. */
  returned(offset: number, why: Ending | "condemned" | "revived" | "rescheduled", job: TriedJob): void;
  /** The job no longer holds its key, which has this hash. */
  keyFreed(key: number, offset: number): void;
  leaseEnded(lease: Lease): void;
  /** This leased job is replaced. */
  replaced(offset: number): void;
  /** A transaction that replaces or skips jobs has committed or aborted. */
  idsSettled(): void;
  /** These running jobs are discarded. */
  purged(lease: Lease, offsets: readonly number[]): void;
  /** Any job may have been discarded. */
  cleared(): void;
}
