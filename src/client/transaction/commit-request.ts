import type { QuireError } from "../../base/errors.ts";
import type { StagedRecord } from "./staged-record.ts";

/** The progress of a consumer in one partition. */
export interface OffsetProgress {
  readonly group: string;
  readonly memberId: string;
  readonly topic: string;
  readonly partition: number;
  readonly generation: number;
  readonly firstOffset: number;
  readonly offset: number;
}

/** A job that is done. */
export interface JobProgress {
  readonly topic: string;
  readonly queueId: number;
  readonly partition: number;
  readonly leaseId: number;
  readonly offset: number;
  /** What the handler has returned, or why that cannot be stored. */
  readonly result?: Buffer | undefined;
  readonly error?: string | undefined;
}

/** Records and progress that must take effect together. One transaction of the cluster commits many such requests. */
export interface CommitRequest {
  /** The committer releases them before it calls `done`. */
  readonly records: readonly StagedRecord[];
  readonly bytes: number;
  readonly offset?: OffsetProgress;
  readonly job?: JobProgress;
  /** The monotonic time after which no further attempt begins. */
  readonly deadlineMs: number;
  /** If this signal is aborted, no further attempt begins. */
  readonly signal: AbortSignal | undefined;
  /**
   * Called once: without an error after the commit, with WRITE_OUTCOME_UNKNOWN if the request may be committed,
   * otherwise with the reason why it is not.
   */
  readonly done: (error: QuireError | undefined) => void;
}

/** What has become of a request in one attempt. */
export type Fate =
  | { readonly kind: "committed" }
  /** Another attempt cannot help, or must not be made. */
  | { readonly kind: "failed"; readonly error: QuireError }
  /** The attempt is aborted. `isSuspect`: the cause may lie in a partition of this request. */
  | { readonly kind: "again"; readonly error: QuireError; readonly isSuspect: boolean };
