/**
 * The requests that queue groups answer, and what they need from the rest of the cluster. Requests and answers are
 * plain data, so JSON can carry them.
 */

import type { QuireError } from "../../../base/errors.ts";
import type { JobOutcome, JobResults } from "../../../base/queues/job-results.ts";
import type { PrioritySet } from "../../../base/queues/priority-share.ts";
import type { ScheduleHolder } from "../../../base/queues/schedule-rules.ts";
import type { ServedQueue } from "../../../base/queues/served-queue.ts";
import type { PartitionWait } from "../../../base/topics/partition-wait.ts";
import type { QueueGroupInfo, ScheduleInfo } from "../../cluster/queue-info.ts";
import type { DecodedRecord } from "../formats/record-codec.ts";
import type { FlowAnswer, FlowKind, FlowRequest } from "./flows/flows-port.ts";
import type { RelativeAnswer, RelativeKind, RelativeRequest } from "./relatives-port.ts";
import type { Totals } from "./state/group-state.ts";
import type { Attempt } from "./state/lease-deadlines.ts";
import type { DeadReason } from "./state/queue-steps.ts";
import type { Closure } from "./state/served-group-state.ts";
import type { TenantAnswer, TenantReport } from "./tenants/permit-messages.ts";

export type { Attempt, DeadReason, Totals };

/**
 * The jobs of one lease, in the order in which they should begin. The lists have one item for each job, except that
 * some are empty if all items are.
 */
export interface LeaseDelivery {
  readonly partition: number;
  readonly leaseId: number;
  readonly offsets: readonly number[];
  readonly baseTimestampsMs: readonly number[];
  /** The attempts that have ended before this one. */
  readonly earlierAttempts: readonly number[];
  readonly priorities: readonly number[];
  readonly jobIds: readonly string[];
  /** A serialized `Records` message. */
  readonly records: Buffer;
  /** Whether the worker must run this job while it has no other. */
  readonly alone: boolean;
  /** 0 for a job that cannot expire. */
  readonly expiresMs: readonly number[];
  /** The time of the delivery; 0 if no job can expire. */
  readonly sentMs: number;
  /** Only in a group with limits for each tenant. */
  readonly tenants?: readonly number[];
  /** Whether the worker should send what its handler returns. */
  readonly wantsResults?: boolean;
}

export interface LeasedOffsets {
  readonly partition: number;
  readonly leaseId: number;
  readonly offsets: readonly number[];
}

/** Asks for leases with stored deadlines instead of renewals; see receipts/README.md. */
export interface ReceiptTerms {
  readonly worker: string;
  /** The jobs must match this version of the group's filter. */
  readonly filterVersion: number;
  readonly attempt?: Attempt | undefined;
}

/** What a worker says about jobs of such a lease. `deadline` sets their deadline to `delayMs` from now. */
export interface Receipt extends Omit<LeasedOffsets, "partition"> {
  readonly outcome: "done" | "fail" | "deadLetter" | "release" | "deadline";
  readonly delayMs?: number;
  readonly error?: string;
}

/** A worker as one broker sees it. */
export interface Taker {
  readonly workerId: string;
  readonly description: string;
  readonly leaseMs: number;
  /** The number of jobs that the worker runs at a time, if it has stated one. It limits nothing. */
  readonly concurrency?: number | undefined;
  readonly receipts?: ReceiptTerms | undefined;
  /** The only partitions whose jobs the worker accepts. Not for a worker with a stream. */
  readonly partitions?: ReadonlySet<number> | undefined;
  /** The number of jobs that the worker accepts now. */
  readonly room: number;
  /** Sets room aside for jobs that will be delivered. Negative numbers give it back. */
  reserve(jobs: number, bytes: number): void;
  deliver(lease: LeaseDelivery): void;
  /** The worker should stop these jobs. If they are cancelled, it must still settle them. */
  revoke(jobs: LeasedOffsets, why: "lost" | "cancelled"): void;
  /** The worker should release these jobs unless it has begun them. */
  askBack?(jobs: LeasedOffsets): void;
  /** The worker has these jobs according to the replicated state. It may never have received them. */
  remind(jobs: LeasedOffsets): void;
  /** Called after each round of deliveries with the highest priority that still waits, or -1. */
  waiting(priority: number): void;
  /** The group is deleted, or this broker stops. */
  end(error: QuireError): void;
}

export type Outcome = "done" | "fail" | "retry" | "deadLetter" | "release" | "progress";

export interface Settlement extends LeasedOffsets {
  readonly outcome: Outcome;
  readonly error: string;
  readonly delayMs: number;
  /** Pauses `tenant`, or without one the tenants of the jobs. */
  readonly pauseTenantMs?: number;
  readonly tenant?: number;
  /** From 0 to 1. Undefined only extends the lease. */
  readonly progress: number | undefined;
  readonly results?: JobResults;
  readonly stack?: string;
  /** With `fail`, whether a success is accepted until the next attempt begins. */
  readonly awaitsResult?: boolean;
}

/** The offsets of a settlement that were not simply accepted. */
export interface Verdict {
  /** Accepted, although the lease had ended. */
  readonly late: readonly number[];
  /** Refused: the job waits or runs elsewhere. */
  readonly lost: readonly number[];
  /** Refused: the job is finished, or this lease has a result for it already. */
  readonly settled: readonly number[];
  /** The job is still leased, but cancelled. Only for `progress`. */
  readonly cancelled: readonly number[];
}

export type JobEventKind =
  "waiting" | "started" | "progress" | "done" | "failed" | "lost" | "dead" | "expired" | "cancelled" | "duplicate";

export interface JobEvent {
  readonly kind: JobEventKind;
  readonly partition: number;
  readonly offset: number;
  readonly jobId: string;
  readonly timeMs: number;
  /** The attempt that the event belongs to; 0 before the first. */
  readonly attempt: number;
  readonly progress: number;
  readonly error: string;
  /** The time at which a waiting job is due; 0 for immediately. */
  readonly dueMs: number;
}

export interface JobWatcher {
  /** `missed` counts the events before these that the broker has dropped. */
  events(events: readonly JobEvent[], missed: number): void;
  end(error: QuireError): void;
}

export const JOB_STATES = ["waiting", "delayed", "running", "retrying", "dead"] as const;
export type JobState = (typeof JOB_STATES)[number];

export interface ListedJob {
  readonly partition: number;
  readonly offset: number;
  readonly jobId: string;
  readonly priority: number;
  readonly attempts: number;
  /**
   * When the job was accepted (waiting), is due (delayed, retrying), has begun (running) or has died. 0 if it is
   * unknown.
   */
  readonly timeMs: number;
  readonly error: string;
  readonly deadReason: DeadReason | undefined;
  readonly holdsKey: boolean;
  readonly worker: string;
  readonly progress: number | undefined;
  /** The beginning of the key and of the value, in base64. */
  readonly key: string | undefined;
  readonly value: string | undefined;
  readonly valueBytes: number;
  /** Only for a finished job. The preview is in base64. */
  readonly outcome?: JobOutcome;
  readonly resultPreview?: string;
  readonly resultBytes?: number;
}

/** Names a job in a partition. With both fields, it is the job at the offset, or the one that has replaced it. */
export interface JobName {
  readonly offset?: number | undefined;
  readonly jobId?: string | undefined;
  /** With only an id: leaves out the jobs from this offset on. */
  readonly before?: number | undefined;
}

/** Like `AwaitedJob` in queue.proto. */
export interface FoundJob {
  readonly offset: number;
  readonly outcome?: JobOutcome | "dead" | "forgotten";
  readonly timeMs?: number;
  /** In base64. */
  readonly result?: string;
  readonly error?: string;
  readonly deadReason?: DeadReason | undefined;
  /** The id of a duplicate whose original is not in this partition. */
  readonly duplicateId?: string;
  /** For a lookup by id without an `outcome`: the job is replaced, or the answer has no room for its end. */
  readonly isPast?: true;
  /** For such a lookup: the job is part of an open transaction. */
  readonly isUncommitted?: true;
}

export interface JobDetails {
  readonly job: ListedJob;
  readonly state: JobState | "blocked" | "finished";
  readonly stack: string;
  /** In base64. */
  readonly result: string;
}

export type EndedState = "dead" | "finished";

/** The position of an ended job in a list that begins with the highest. */
export type EndKey = readonly [timeMs: number, partition: number, offset: number];

/** The requests that look jobs up. They change nothing. */
export interface LookupRequests {
  /** Returns null for an unknown job. After `bytesMax` of results, further jobs come without their outcome. */
  find(request: { readonly jobs: readonly JobName[]; readonly bytesMax: number }): readonly (FoundJob | null)[];
  inspect(request: JobName): JobDetails | null;
  newest(request: { readonly state: EndedState; readonly below: EndKey; readonly countMax: number }): readonly EndKey[];
  /** Leaves out the jobs that are no longer in the state. */
  describe(request: { readonly state: EndedState; readonly offsets: readonly number[] }): readonly ListedJob[];
}

/** A partition of an ordered group with jobs that wait for an ancestor. */
export interface QueueWait {
  readonly partition: number;
  readonly waitsFor: PartitionWait;
}

/** The state of a group in some of its partitions. */
export interface QueueReport extends Readonly<Record<JobState, number>> {
  readonly group: number;
  readonly partitions: readonly number[];
  /** The records that the filter of the group has not decided on yet. No state counts them. */
  readonly unfiltered?: number;
  /** Those of the delayed jobs that wait for children. */
  readonly blocked?: number;
  /** The number of jobs that all workers together can run at a time. Absent if it is unknown. */
  readonly concurrency?: number;
  /** The number of waiting jobs of each priority, from 0. */
  readonly waitingByPriority: readonly number[];
  /** The time since which the oldest waiting job has been due. */
  readonly oldestWaitingMs: number;
  readonly heldKeys: number;
  readonly unwrittenDeadLetters: number;
  /** The partitions that hand out no new jobs, because they have reached a limit for running or failed jobs. */
  readonly fullPartitions: number;
  /** Sorted by partition. Absent if there is none. */
  readonly waits?: readonly QueueWait[];
  readonly totals: Totals;
  readonly workers: readonly { readonly id: string; readonly description: string; readonly running: number }[];
}

/** The requests for one partition of a served queue, which `ConsumerRules` answers. */
export interface ConsumerRequests {
  /** Makes a worker a consumer. Returns false if that conflicts with an exclusive one. */
  join(request: {
    readonly worker: string;
    readonly priority: number;
    readonly isExclusive: boolean;
    /** Whether it takes one job at a time. Only the leader keeps this, because a consumer joins each leader again. */
    readonly isSerial?: boolean;
  }): boolean;
  /** `isFinal`: the client has ended its consumer of an auto-delete queue, and no broker has. */
  leave(request: { readonly worker: string; readonly isFinal?: true }): null;
  /** With `isUse`, the time of `x-expires` begins again. */
  count(request: { readonly isUse: boolean }): {
    readonly ready: number;
    readonly unacknowledged: number;
    readonly consumers: number;
    /** The size of the ready bodies. Present if the queue limits it, and the leader has measured it. */
    readonly readyBytes?: number | undefined;
  };
  /**
   * Leases one job to a connected worker, whatever its credit. Returns null only if none is ready. The lease may have
   * up to `countMax` jobs.
   */
  get(request: { readonly worker: string; readonly countMax?: number }): { readonly remaining: number } | null;
  purge(request: object): number;
  /** Decides to delete the queue, or returns the obstacle. */
  close(request: {
    readonly ifUnused: boolean;
    readonly ifEmpty: boolean;
  }): Closure | "in use" | "not empty" | "not empty: delayed messages are not due yet";
  /** Counts the dead letters before `end` that have not reached their exchange. The default is the end of the log. */
  "owed-letters"(request: { readonly end: number | undefined }): { readonly end: number; readonly count: number };
}

/** The requests for one partition of a group, with their answers. */
export interface PartitionRequests extends ConsumerRequests, LookupRequests {
  /**
   * With `filterVersion`, the request fails with NOT_READY until the partition has that version of the filter or a
   * later one.
   */
  begin(request: { readonly filterVersion?: number }): null;
  /**
   * Returns the first unfinished offset and the number of unfinished jobs. `isContiguous`: they are all records from
   * there on.
   */
  position(request: object): {
    readonly offset: number;
    readonly count: number;
    readonly isContiguous: boolean;
    readonly logStartOffset: number;
    readonly term: number;
  };
  settle(request: Omit<Settlement, "partition">): Verdict;
  /** Returns the offsets that the worker no longer has. */
  receipt(request: Receipt): readonly number[];
  list(request: {
    readonly state: JobState | "blocked";
    readonly from: number;
    readonly countMax: number;
  }): readonly ListedJob[];
  cancel(request: {
    readonly offset?: number;
    readonly jobId?: string;
  }): { readonly offset: number; readonly wasRunning: boolean } | null;
  /** Answers whether the job was waiting. */
  reschedule(request: {
    readonly offset?: number;
    readonly jobId?: string;
    readonly delayMs: number;
    readonly deliverAtMs: number;
  }): boolean;
  drain(request: object): number;
  /**
   * Retries or discards the given dead letters, or the first `queueLimits.jobsAtOnce` ones from the offset `from` on.
   */
  resolve(request: {
    readonly action: "retry" | "discard";
    readonly offsets?: readonly number[];
    readonly from?: number;
  }): {
    readonly count: number;
    /** The offset of the next dead letter, if there is one. */
    readonly next: number | undefined;
  };
}
export type PartitionRequest<Kind extends keyof PartitionRequests = keyof PartitionRequests> = {
  [Each in Kind]: Parameters<PartitionRequests[Each]>[0] & {
    readonly kind: Each;
    readonly topic: string;
    readonly group: number;
    readonly partition: number;
  };
}[Kind];
export type PartitionAnswer<Kind extends keyof PartitionRequests> = ReturnType<PartitionRequests[Kind]>;

/** What a partition needs of a limit that counts for the whole group. */
export interface Demand {
  readonly partition: number;
  readonly term: number;
  /** Rises with each report of a leader. */
  readonly report: number;
  /** The jobs that run, or may begin without another answer. */
  readonly held: number;
  readonly running: number;
  /** The jobs that wait and that a worker would take. */
  readonly wanted: number;
  readonly priorities: PrioritySet;
  readonly unusedStarts: number;
  /** The time since the last job began under a rate, also under an earlier leader. Absent if none did. */
  readonly sinceStartMs?: number;
}

export interface Allocation {
  readonly partition: number;
  /** The number of jobs that may run in the partition at the same time. */
  readonly running: number;
  /** The number of jobs that may begin before the next answer. */
  readonly starts: number;
}

/** The room that an admitted batch reserves. */
export interface Reservation {
  /** Must be called when the batch is proposed, before the next batch is checked. */
  proposed(): void;
  /** Must be called with the outcome of the proposal; undefined if it has failed. */
  settled(baseOffset: number | undefined): void;
}

/** A dead letter of a served queue. */
export interface ExchangeLetter {
  readonly record: DecodedRecord;
  readonly reason: Extract<DeadReason, "rejected" | "expired" | "maxlen" | "delivery_limit">;
  /** Collects the targets that have confirmed the letter, which get no copy from a further attempt. */
  readonly reached: Set<object>;
}

/** What the policy of served queues needs from its protocol's service. */
export interface ServedQueueCluster {
  /**
   * Publishes dead letters to the exchange of their queue, in order. Returns the refusals of those that some target has
   * not confirmed, by position.
   */
  routeDeadLetters(queue: ServedQueue, letters: readonly ExchangeLetter[]): Promise<ReadonlyMap<number, QuireError>>;
  /** Waits for the dead letters in all partitions of a group's queue. Returns false if some do not leave. */
  awaitDeadLetters(group: QueueGroupInfo): Promise<boolean>;
  /** Deletes the queue of a group, because nobody uses it any more. */
  expireQueue(group: QueueGroupInfo): Promise<void>;
  /** Deletes the queue of a group that is closed. */
  deleteClosedQueue(group: QueueGroupInfo, closure: Closure): Promise<void>;
}

export interface QueueCluster {
  /** Appends records to the dead-letter topic of a group, and creates the topic if it is missing. */
  writeDeadLetters(
    group: QueueGroupInfo,
    partition: number,
    records: readonly Omit<DecodedRecord, "timestampDeltaMs">[],
  ): Promise<void>;
  /** Returns PERMISSION_DENIED if no author of the schedule may write its topic. */
  scheduleRefusal(schedule: ScheduleInfo): QuireError | undefined;
  askFlows<Kind extends FlowKind>(request: FlowRequest<Kind> & { readonly kind: Kind }): Promise<FlowAnswer<Kind>>;
  askRelative<Kind extends RelativeKind>(
    request: RelativeRequest<Kind> & { readonly kind: Kind },
  ): Promise<RelativeAnswer<Kind>>;
  /** Undefined in a build without a protocol whose queues are served by groups. */
  readonly served: ServedQueueCluster | undefined;
  /** Asks the controller for shares of the group's limits. */
  requestAllocations(group: number, demands: readonly Demand[]): Promise<readonly Allocation[]>;
  /** Asks the controller for permits of the group's tenants. Returns one answer for each report. */
  requestPermits(group: number, reports: readonly TenantReport[]): Promise<readonly TenantAnswer[]>;
}

/**
 * A schedule that appends nothing, because the leader of its partition cannot interpret it, because its authors are
 * denied, or because it is `heldBy` its last job.
 */
export interface HeldSchedule {
  readonly topic: string;
  readonly partition: number;
  readonly name: string;
  readonly why: string;
  readonly heldBy?: ScheduleHolder | null;
}
