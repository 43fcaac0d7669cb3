/**
 * The steps that change the state of queue groups. An entry of kind `queueSteps` is a version byte and a list of steps
 * as JSON, with `offsets` as differences. A step is checked when it is applied, because other steps may have been
 * applied since the leader chose it. It then skips the offsets that it does not fit.
 *
 * An entry with tenants or packed results has version 2, unless release 0.3.0 wrote it. A zero byte and its columns
 * (`step-columns.ts`) then follow the JSON, which never contains such a byte.
 *
 * Steps are JSON because V8 parses a thousand jobs faster than a decoder in JavaScript. Tenants and results are binary
 * because large numbers and base64 are slow.
 */

import type { JobResults } from "../../../../base/queues/job-results.ts";
import { ByteReader, ByteWriter, fromDifferences, toDifferences } from "../../formats/bytes.ts";
import { corruptEntry, readEntrySteps } from "../../formats/corrupt-entry.ts";
import { checkVersion } from "../../formats/job-index.ts";
import type { BacklogStep, FlowStep, ImportFlowsStep, NameGroupStep } from "../flows/flow-steps.ts";
import type { FinishedStep } from "../results/finished-steps.ts";
import type { TenantStep } from "../tenants/tenant-state.ts";
import type { DeadlineStep, LeaseDeadlines } from "./lease-deadlines.ts";
import type { OrderStep } from "./order-steps.ts";
import type { OwnRetries } from "./own-retries.ts";
import type { PassScheduleStep } from "./scheduled-jobs.ts";
import type { ServedStep } from "./served-group-state.ts";
import { hasColumn, readColumn, writeColumn } from "./step-columns.ts";

/** Only the group of a served queue uses the last two. */
export const DEAD_REASONS = [
  "failed",
  "rejected",
  "lost",
  "expired",
  "unreadable",
  "maxlen",
  "delivery_limit",
] as const;
export type DeadReason = (typeof DEAD_REASONS)[number];

export interface DeadLetter {
  readonly attempts: number;
  /** Undefined for an older dead letter, whose reason and error are only in the dead-letter topic. */
  readonly reason: DeadReason | undefined;
  readonly error: string;
  readonly timeMs: number;
  /** The key whose later records the dead letter holds back, or 0. */
  readonly heldKey: number;
}

/** The progress of a group in a backup. The ranges contain the dead letters. */
export interface FinishedJobs {
  readonly finished: readonly (readonly [from: number, to: number])[];
  readonly deadLetters: readonly (DeadLetter & { readonly offset: number })[];
}

/**
 * Leases waiting jobs to a worker. `offsets` are sorted. `priorities` is absent if all are 0, and `keys` if the group
 * is not ordered.
 */
export interface GrantStep {
  readonly kind: "grant";
  readonly group: number;
  readonly lease: number;
  readonly worker: string;
  readonly leaseMs: number;
  readonly offsets: readonly number[];
  readonly priorities?: readonly number[] | undefined;
  readonly keys?: readonly number[] | undefined;
  /** The time of the grant, in a group with a rate. Absent in entries of release 0.2.0. */
  readonly startMs?: number;
  readonly retries?: readonly OwnRetries[] | undefined;
  /**
   * In a group with limits for each tenant: the tenant of each job, and the time of the grant if their rate is slow.
   */
  readonly tenants?: readonly number[] | undefined;
  readonly tenantStartMs?: number | undefined;
  readonly deadlines?: LeaseDeadlines | undefined;
}

/**
 * How the lease of a job ends.
 * - `done`: the job is finished.
 * - `failed`: the handler has failed.
 * - `postponed`: the handler has run, and the job runs again without a failure.
 * - `released`: the worker has not started the job, so the attempt does not count.
 * - `lost`: the worker has not renewed the lease.
 */
export type Ending = "done" | "failed" | "postponed" | "released" | "lost";

/** Ends the lease of some jobs. Without `offsets`, of all jobs that the lease still has. */
export interface SettleStep {
  readonly kind: "settle";
  readonly group: number;
  readonly lease: number;
  readonly ending: Ending;
  readonly offsets?: readonly number[];
  /** The time of the next attempt. Default: immediately. */
  readonly dueMs?: number;
  /** With `done`, why the jobs have no results. */
  readonly error?: string;
  /** With `done`, in the order of `offsets`. */
  readonly results?: JobResults;
  readonly stack?: string;
  /** Set if the jobs become dead letters instead of waiting again. */
  readonly deadReason?: DeadReason;
  /** Whether an earlier leader may have sent the lease without committing it. */
  readonly mayBeUncommitted?: boolean;
  /** Whether a success is still accepted, as it is after `lost`. */
  readonly awaitsResult?: boolean;
}

interface JobsStep<Kind> {
  readonly kind: Kind;
  readonly group: number;
  readonly offsets: readonly number[];
}

/** Changes the dead letters that hold keys as the source of this copy has done. */
export interface FollowDeadStep {
  readonly kind: "follow-dead";
  readonly group: number;
  /** Jobs without a history that become such dead letters. */
  readonly held: FinishedJobs["deadLetters"];
  /** Dead letters that become jobs without a history, which a `follow` step can finish. */
  readonly retried: readonly number[];
  readonly freed: readonly number[];
}

/** The part of a job's history that travels to a copy. */
export interface CopiedAttempts
  extends Readonly<Record<"offset" | "dueMs" | "attempts" | "failures" | "lostLeases", number>> {
  readonly holdsKey: boolean;
  readonly mayExpire: boolean;
}

/** Gives waiting jobs the histories that they have in the source of this copy. */
export interface FollowAttemptsStep {
  readonly kind: "follow-attempts";
  readonly group: number;
  readonly jobs: readonly (CopiedAttempts & { readonly priority: number; readonly key: number })[];
}

/**
 * Finishes untouched records that do not match the filter of the group, and notes how far the leader has examined the
 * log.
 */
export interface FilterStep {
  readonly kind: "filter";
  readonly group: number;
  /** See `QueueGroupInfo.filterVersion`. */
  readonly version: number;
  readonly before: number;
  /** The start and the end of each range of such records, in rising order. */
  readonly offsets: readonly number[];
}

interface Kept {
  /** The name of the group in `CancelledJobs`. */
  readonly keptAs?: string;
}

/** Applies the record index of a batch that came from the object store. */
export interface IndexAttachedStep {
  readonly kind: "index-attached";
  /**
   * The step has no effect if the log ends elsewhere, because marks and job ids must be added in the order of their
   * offsets.
   */
  readonly end: number;
  readonly baseOffset: number;
  readonly acceptedTimeMs: number;
  /** A job index in base64. */
  readonly rows: string;
}

export type GroupStep =
  | GrantStep
  | SettleStep
  | FilterStep
  | DeadlineStep
  /** Finishes waiting jobs without running them. */
  | (JobsStep<"skip"> & { readonly why: "duplicate" | "expired" | "discarded" })
  /** Makes waiting jobs dead letters. */
  | (JobsStep<"condemn"> & { readonly reason: DeadReason; readonly error: string })
  /** Finishes dead letters that their topic has acknowledged. With `forgets`, the group does not list them. */
  | (JobsStep<"bury"> & { readonly holdsKeys: boolean; readonly forgets?: boolean })
  /** Lets dead letters wait again. */
  | (JobsStep<"revive"> & { readonly priorities: readonly number[]; readonly keys: readonly number[] })
  /** Removes dead letters from the list. */
  | JobsStep<"forget">
  /** Finishes waiting jobs. A running job is finished when its lease ends. */
  | (JobsStep<"cancel"> & Kept)
  /** Gives waiting jobs a history with another due time. */
  | (JobsStep<"reschedule"> & {
      readonly dueMs: number;
      readonly priority: number;
      readonly key: number;
      /**
       * A job without attempts gives up its key, like one that no worker has fetched. Absent in entries of release
       * 0.3.0.
       */
      readonly forgetsRelease?: true;
    })
  /** Counts the jobs before an offset as done, because they are finished in the source of this copy. */
  | {
      readonly kind: "follow";
      readonly group: number;
      readonly before: number;
      /** The start and the end of each further range of such jobs, in rising order. */
      readonly offsets?: readonly number[];
    }
  | FollowDeadStep
  | FollowAttemptsStep
  | TenantStep
  | OrderStep
  /** Finishes jobs whose records a restore will append. `from` includes the attached records from that offset on. */
  | (FinishedJobs & { readonly kind: "restore"; readonly group: number; readonly from?: number })
  /** Discards all jobs that wait. */
  | ({ readonly kind: "drain"; readonly group: number } & Kept);

/**
 * Discards the dead letters of a range, and its jobs that are due by `dueByMs`, unless a worker has used the group
 * again.
 */
export interface AbandonStep {
  readonly kind: "abandon";
  readonly group: number;
  readonly from: number;
  readonly to: number;
  readonly dueByMs: number;
}

export type QueueStep =
  | GroupStep
  | FlowStep
  | ImportFlowsStep
  | BacklogStep
  | NameGroupStep
  | FinishedStep
  | AbandonStep
  | IndexAttachedStep
  | ServedStep
  /** Sets `GroupState.unusedSinceMs` and `unusedUntilMs`. */
  | { readonly kind: "unused"; readonly group: number; readonly sinceMs: number; readonly untilMs: number }
  /** With `offset`, a group from `earliest` skips the records before it. */
  | (Kept & {
      readonly kind: "begin";
      readonly group: number;
      readonly isOrdered: boolean;
      readonly from: "earliest" | "latest";
      readonly offset?: number | undefined;
    })
  | { readonly kind: "end"; readonly group: number }
  /**
   * Removes the marks of finished records in a range. With `dueByMs`, also those of records that were due by then and
   * that no group needs.
   */
  | { readonly kind: "sweep"; readonly from: number; readonly to: number; readonly dueByMs?: number }
  /**
   * Removes the job ids of finished records whose deduplication has ended. With `keepsDead`, not those of dead letters.
   */
  | { readonly kind: "sweep-ids"; readonly nowMs: number; readonly keepsDead?: boolean }
  /** Replaces these jobs, because a descendant has committed their successors. */
  | { readonly kind: "replace"; readonly offsets: readonly number[] }
  /** The ancestors have replaced the jobs that these records name. */
  | { readonly kind: "replaced-inherited"; readonly offsets: readonly number[] }
  /** Discards everything about the records before an offset, because an operator deletes them. */
  | { readonly kind: "purge"; readonly before: number }
  /**
   * Forgets offsets whose records compaction had removed before a group began. `offsets` has the start and the end of
   * each range.
   */
  | {
      readonly kind: "omit";
      readonly offsets: readonly number[];
      /** The records exist, and only the object store knows that they are aborted. */
      readonly areAborted?: true;
    }
  | PassScheduleStep
  /**
   * Forgets the last occurrence of a schedule that the `QueuesView` of this version no longer has. With the schedule 0,
   * it only notes the version.
   */
  | { readonly kind: "end-schedule"; readonly schedule: number; readonly version: number };

const VERSION = 1;
const VERSION_WITH_COLUMNS = 2;

const mapOffsets = (step: QueueStep, map: (offsets: readonly number[]) => number[]): QueueStep =>
  "offsets" in step && step.offsets !== undefined && step.offsets.length > 1
    ? { ...step, offsets: map(step.offsets) }
    : step;

export function encodeSteps(steps: readonly QueueStep[]): Buffer {
  const shortened = steps.map((step) => mapOffsets(step, toDifferences));
  if (!steps.some(hasColumn)) return Buffer.from(String.fromCharCode(VERSION) + JSON.stringify(shortened));
  const columns = new ByteWriter();
  const json = JSON.stringify(shortened.map((step) => writeColumn(step, columns)));
  return Buffer.concat([Buffer.from(`${String.fromCharCode(VERSION_WITH_COLUMNS)}${json}\0`), columns.written]);
}

function readStepsWithColumns(body: Buffer): object[] {
  const jsonEnd = body.indexOf(0);
  if (jsonEnd < 0) throw corruptEntry("its steps have no end");
  const columns = new ByteReader(body.subarray(jsonEnd + 1));
  return readEntrySteps(body.subarray(0, jsonEnd)).map((step) => readColumn(step, columns));
}

/** @throws QuireError UNSUPPORTED for the entry of a newer release; LOG_CORRUPT */
export function decodeSteps(body: Buffer): QueueStep[] {
  if (body[0] !== VERSION) checkVersion("an entry of queue groups", body[0] ?? 0, VERSION_WITH_COLUMNS);
  return (body[0] === VERSION ? readEntrySteps(body) : readStepsWithColumns(body)).map((step) => {
    if ("offsets" in step && !(Array.isArray(step.offsets) && step.offsets.every(Number.isInteger)))
      throw corruptEntry("the offsets of a step are not numbers");
    return mapOffsets(step as QueueStep, fromDifferences);
  });
}
