import { type Filter, normalFilter } from "../../base/filters/filter.ts";
import { asOptions, type NamedQueueSetting, queueSettingRows } from "../../base/queues/queue-setting-rows.ts";
import type { ScopedName } from "../../base/queues/served-queue.ts";
import type { DisplayName } from "../../base/topics/display-name.ts";
import type { PartitionWait } from "../../base/topics/partition-wait.ts";
import type { JobEventMessage, ListedJobMessage, QueueMessage } from "../../wire/generated/messages.ts";
import { partitionWaitFrom } from "../../wire/messages/group-messages.ts";
import { JOB_EVENT_KINDS } from "../../wire/messages/queue-messages.ts";
import type { KeepFinished, QueueLimits, QueueOptions, QueueRetries } from "./work-options.ts";

/** A queue group with its settings. */
export interface QueueSummary
  extends Required<
    Omit<QueueOptions, "retries" | "limits" | "tenantLimits" | "abandonAfterMs" | "filter" | "keepFinished">
  > {
  readonly topic: string;
  readonly group: string;
  readonly paused: boolean;
  readonly retries: Required<QueueRetries>;
  readonly limits: Required<QueueLimits>;
  /** Absent if tenants have no limits. */
  readonly tenantLimits?: Required<QueueLimits>;
  /** Absent if the group is never abandoned. */
  readonly abandonAfterMs?: number;
  /** Absent if the group keeps no finished jobs. */
  readonly keepFinished?: Required<KeepFinished>;
  /** Absent if every record is a job. */
  readonly filter?: Filter;
  /** Present if the group serves an AMQP queue, whose arguments and policy then apply. */
  readonly amqpQueue?: ScopedName;
  /** Present if the group was created as a Kafka share group. */
  readonly shareGroup?: true;
  /** Present in a description, unless this is an ordinary queue group. */
  readonly display?: DisplayName;
}

/** A queue group with the numbers of its jobs. */
export interface QueueDescription extends QueueSummary {
  /** The number of partitions whose leader has not answered. Their jobs are missing from all numbers. */
  readonly unreportedPartitions: number;
  /** Jobs that are due, and wait for a worker or for their key. */
  readonly waiting: number;
  readonly delayed: number;
  /** Those of the delayed jobs that wait for their children. */
  readonly blocked: number;
  /** Jobs that workers hold, including those that they have prefetched. */
  readonly running: number;
  /**
   * Those of the `running` jobs that exceed the `concurrency` of all workers together. They have not begun, or their
   * results are on the way. Absent if there are none, or if a worker with jobs has stated no concurrency.
   */
  readonly prefetched?: number;
  /** Jobs that wait for the time of their next attempt. */
  readonly retrying: number;
  /** Dead letters that nobody has retried or discarded. */
  readonly dead: number;
  /** Records that the filter of the group has not decided on yet. No other number includes them. */
  readonly unfiltered: number;
  /** `waiting` for each priority, from 0 to 9. */
  readonly waitingByPriority: readonly number[];
  /** The time in milliseconds since the oldest waiting job is due. */
  readonly oldestWaitingMs: number;
  /** Dead letters that hold back the later jobs of their key. */
  readonly heldKeys: number;
  /** Dead letters that their topic has not acknowledged yet. */
  readonly unwrittenDeadLetters: number;
  /** The number of partitions that begin no new jobs, because too many run or wait for a retry. */
  readonly fullPartitions: number;
  /**
   * Up to 100 partitions whose jobs wait for earlier jobs in another one, after partitions were added with `keepOrder`.
   * Absent if there is none.
   */
  readonly waits?: readonly { readonly partition: number; readonly waitsFor: PartitionWait }[];
  readonly totals: QueueTotals;
  /**
   * Up to 100 workers that are connected or hold jobs, those with the most jobs first. `description` is empty if a
   * worker is not connected.
   */
  readonly workers: readonly { readonly id: string; readonly description: string; readonly running: number }[];
}

/**
 * What has happened since a group was created. Each finished job is counted in one of the first seven numbers, and once
 * more each time it was `revived`.
 */
export interface QueueTotals {
  readonly done: number;
  readonly deadLettered: number;
  readonly expired: number;
  readonly cancelled: number;
  readonly duplicate: number;
  readonly discarded: number;
  /** Records that did not match the filter of the group. */
  readonly skipped: number;
  readonly failedAttempts: number;
  readonly lostLeases: number;
  readonly lateResults: number;
  /** Dead letters that were retried. */
  readonly revived: number;
}

export type JobState = "waiting" | "delayed" | "running" | "retrying" | "dead";

/**
 * Why a job is a dead letter: it has `failed` too often, its handler has `rejected` it, it has `lost` too many leases,
 * has `expired`, or is `unreadable`.
 */
export type DeadReason = "failed" | "rejected" | "lost" | "expired" | "unreadable";

/**
 * The reasons of AMQP queues. They are not values of `DeadReason`, because a program that handles each of those would
 * no longer compile.
 */
const NEAREST_REASONS = { maxlen: "expired", delivery_limit: "failed" } as const;

/** The place of a job. The result of `send` is one. */
export interface JobPlace {
  readonly partition: number;
  readonly offset: number;
}

export interface JobDescription extends JobPlace {
  readonly id: string | undefined;
  readonly priority: number;
  /** The number of attempts, including a running one. */
  readonly attempts: number;
  /** When the job is or was due, has begun, or has ended, in milliseconds since 1970. */
  readonly timeMs: number | undefined;
  /**
   * The last error. Reason, error and time are known for the newest 1,000 dead letters of a partition, and otherwise
   * only in the dead-letter topic.
   */
  readonly error: string | undefined;
  readonly deadReason: DeadReason | undefined;
  /**
   * Present if a limit of an AMQP queue has removed the job. `deadReason` is then `expired` for the length, and
   * `failed` for the deliveries.
   */
  readonly amqpDeadReason?: "maxlen" | "delivery_limit";
  /** Whether the dead letter holds back the later jobs of its key. */
  readonly holdsKey: boolean;
  readonly worker: string | undefined;
  readonly progress: number | undefined;
  /** The first 256 bytes of the key and of the value. */
  readonly keyPreview: Uint8Array | undefined;
  readonly valuePreview: Uint8Array | undefined;
  /** The size of the whole value. */
  readonly valueBytes: number;
  /** How a finished job has ended. A job that is `done` has an `error` only in place of its result. */
  readonly outcome?: JobOutcome;
  /** The first 256 bytes of the result of a finished job, and its whole size. `Queue.job` returns the result itself. */
  readonly resultPreview?: Uint8Array;
  readonly resultBytes?: number;
}

/** A replaced job counts as `cancelled`. */
export type JobOutcome = "done" | "cancelled" | "expired" | "discarded" | "duplicate";

/**
 * A `jobId`, which names the newest job with it, or the result of `send`. The result of a duplicate names the original.
 */
export type JobReference = string | (JobPlace & { readonly duplicateOf?: number; readonly original?: JobPlace });

export interface JobDetails<Result = unknown> extends JobDescription {
  readonly state: JobState | "blocked" | "finished";
  /** The stack trace of `error`, unless the job is finished or newer traces have displaced it. */
  readonly stack: string | undefined;
  /** What the handler has returned, after a round trip through JSON. A result in another format is a `Buffer`. */
  readonly result: Result | undefined;
  /** The bytes of the result. Parsing rounds the 64-bit numbers of workers in other languages. */
  readonly rawResult?: Uint8Array;
}

/**
 * Something that has happened to a job. After `failed` and `lost`, the job is `waiting` again or `dead`. `started`
 * means that a worker has received the job; if the worker returns it, the job is `waiting` again.
 */
export interface JobEvent extends JobPlace {
  readonly kind:
    | "waiting"
    | "started"
    | "progress"
    | "done"
    | "failed"
    | "lost"
    | "dead"
    | "expired"
    | "cancelled"
    | "duplicate";
  readonly id: string | undefined;
  readonly timeMs: number;
  /** The running or the last attempt; 0 before the first. */
  readonly attempt: number;
  readonly progress?: number;
  readonly error?: string;
  /** The time at which a waiting job is due, unless it is due immediately. */
  readonly dueMs?: number;
}

/** @internal */
export function queueSummary({ topic, group, settings, amqpQueue, shareGroup, display }: QueueMessage): QueueSummary {
  const stored = (row: NamedQueueSetting): unknown => Reflect.get(settings ?? {}, row.name);
  // The options for tenants, results and abandonment are absent while they are off.
  const isOff = ({ isOptional, option: [name] }: NamedQueueSetting): boolean =>
    isOptional === true && !queueSettingRows.some((row) => row.option[0] === name && row.value === 0 && stored(row));
  const options = asOptions((row) => {
    if (isOff(row)) return undefined;
    if (row.kind === "choice") return row.choices[Number(stored(row) === true)];
    return stored(row) ?? row.value ?? (row.kind === "text" ? "" : false);
  });
  const filter = normalFilter(settings?.filter);
  return {
    topic,
    group,
    paused: settings?.paused ?? false,
    ...(options as unknown as Omit<QueueSummary, "topic" | "group" | "paused">),
    ...(filter && { filter }),
    ...(amqpQueue && { amqpQueue }),
    ...(shareGroup && { shareGroup }),
    ...(display && { display }),
  };
}

/** @internal */
export function queueDescription(message: QueueMessage): QueueDescription {
  const { waits: given = [], prefetched, ...status } = message.status ?? {};
  const waits = given.flatMap(({ partition, waitsFor }) =>
    waitsFor == null ? [] : { partition, waitsFor: partitionWaitFrom(waitsFor) },
  );
  return {
    ...queueSummary(message),
    ...status,
    ...(prefetched && { prefetched }),
    ...(waits.length > 0 && { waits }),
  } as QueueDescription;
}

/** @internal */
export const jobDescription = (job: ListedJobMessage): JobDescription => ({
  partition: job.partition,
  offset: job.offset,
  id: job.jobId || undefined,
  priority: job.priority,
  attempts: job.attempts,
  timeMs: job.timeMs || undefined,
  error: job.error || undefined,
  ...reasonsOf(job.deadReason),
  holdsKey: job.holdsKey,
  worker: job.worker || undefined,
  progress: job.progress,
  keyPreview: job.key,
  valuePreview: job.value,
  valueBytes: job.valueBytes,
  ...(job.outcome && { outcome: job.outcome as JobOutcome }),
  ...(job.resultBytes > 0 && { resultPreview: job.resultPreview, resultBytes: job.resultBytes }),
});

function reasonsOf(reason: string): Pick<JobDescription, "deadReason" | "amqpDeadReason"> {
  if (reason === "maxlen" || reason === "delivery_limit")
    return { deadReason: NEAREST_REASONS[reason], amqpDeadReason: reason };
  return { deadReason: (reason || undefined) as DeadReason | undefined };
}

/** Returns nothing for a kind of a later release. @internal */
export function jobEvent({
  kind: number,
  partition,
  offset,
  jobId,
  timeMs,
  attempt,
  progress,
  error,
  dueMs,
}: JobEventMessage): JobEvent[] {
  const kind = JOB_EVENT_KINDS[number];
  if (kind === undefined) return [];
  return [
    {
      kind,
      partition,
      offset,
      id: jobId || undefined,
      timeMs,
      attempt,
      ...(kind === "progress" && { progress }),
      ...(error && { error }),
      ...(dueMs && { dueMs }),
    },
  ];
}
