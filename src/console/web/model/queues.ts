/** Queue groups, jobs and schedules in words, for the page and for the command line. */

import { describeFilter } from "../../../base/filters/filter.ts";
import { abandonTimeOf, isAbandonable } from "../../../base/queues/abandonment-rules.ts";
import { QUEUE_BEHIND_MS } from "../../../base/queues/job-states.ts";
import { formatBytes, formatDuration as formatExactly } from "../../../base/text/exact-units.ts";
import type { DisplayName } from "../../../base/topics/display-name.ts";
import { describeWait } from "../../../base/topics/partition-wait.ts";
import type {
  JobPlace,
  QueueDescription,
  QueueSummary,
  QueueTotals,
  ScheduleDescription,
} from "../../../client/index.ts";
import type { ConditionText } from "./conditions.ts";
import { formatCount, formatDuration, type Maybe, plural, UNKNOWN } from "./format.ts";

interface Reported {
  readonly unreportedPartitions: number;
}

/** `3:1200`, which `--job` of the command line accepts. */
export const formatPlace = ({ partition, offset }: JobPlace): string => `${partition}:${offset}`;

export const formatJob = (job: JobPlace & { readonly id: string | undefined }): string => job.id ?? formatPlace(job);

/**
 * Formats a number of a queue group. While partitions are unreported, the number is only a lower bound, and 0 says
 * nothing.
 */
export function formatReported(
  value: number,
  { unreportedPartitions }: Reported,
  format: (value: Maybe) => string = formatCount,
): string {
  if (unreportedPartitions === 0) return format(value);
  return value === 0 ? UNKNOWN : `≥ ${format(value)}`;
}

/** `12 jobs`, or `at least 12 jobs` while partitions are unreported or records are unfiltered. */
export const countedJobs = (
  count: number,
  { unreportedPartitions, unfiltered = 0 }: Reported & { readonly unfiltered?: number },
  thing = "job",
): string => `${unreportedPartitions + unfiltered > 0 ? "at least " : ""}${plural(count, thing)}`;

export const formatOldest = (
  queue: Reported & { readonly waiting: number; readonly oldestWaitingMs: number },
): string =>
  queue.waiting === 0 && queue.unreportedPartitions === 0
    ? "none"
    : formatReported(queue.oldestWaitingMs, queue, formatDuration);

/** `5 min ago` or `in 5 min` */
export function formatFromNow(timeMs: number | undefined, nowMs: number): string {
  if (timeMs === undefined) return UNKNOWN;
  const seconds = Math.round((timeMs - nowMs) / 1_000);
  if (seconds === 0) return "now";
  return seconds > 0 ? `in ${formatDuration(seconds * 1_000)}` : `${formatDuration(-seconds * 1_000)} ago`;
}

/** The jobs that workers can be running. The field `running` also counts those that they have prefetched. */
export const startedJobs = ({ running, prefetched = 0 }: Pick<QueueDescription, "running" | "prefetched">): number =>
  running - prefetched;

const WAITS_SHOWN = 10;

interface QueueState extends Reported {
  readonly paused: boolean;
  readonly waiting: number;
  readonly running: number;
  readonly oldestWaitingMs: number;
  readonly heldKeys: number;
  readonly fullPartitions: number;
  readonly workers: number;
  readonly donePerSecond?: number | undefined;
  readonly display?: DisplayName | undefined;
}

/** Whether the group is a queue in a virtual host that has adopted no topic. */
const ownsTopic = ({ display }: QueueState): boolean => Boolean(display?.vhost) && display?.ownerTopic === "";

/** Says why jobs do not run, or that they do. Returns a plain text if this is neither good nor bad. */
export function queueCondition(queue: QueueState): ConditionText | string {
  const { unreportedPartitions, paused, waiting, running, oldestWaitingMs, heldKeys, fullPartitions, workers } = queue;
  if (paused) return { severity: "warning", text: "paused" };
  if (unreportedPartitions > 0)
    return { severity: "warning", text: `${plural(unreportedPartitions, "partition")} unknown` };
  if (fullPartitions > 0) return { severity: "bad", text: `${plural(fullPartitions, "partition")} full` };
  // As in the cluster's problems: a backlog without consumers is an ordinary use of an AMQP queue, such as for delays.
  const isUnattended = workers === 0 && waiting > 0 && !queue.donePerSecond;
  if (isUnattended && !ownsTopic(queue)) return { severity: "warning", text: "no worker" };
  if (heldKeys > 0) return { severity: "warning", text: `${plural(heldKeys, "key")} held` };
  if (isUnattended) return "no worker";
  if (oldestWaitingMs >= QUEUE_BEHIND_MS) return { severity: "warning", text: "behind" };
  return waiting + running > 0 ? { severity: "good", text: "working" } : "idle";
}

/** Returns one sentence for each of the first partitions whose jobs wait for an ancestor. */
export function queueWaitNotes({ waits = [] }: Pick<QueueDescription, "waits">): string[] {
  const notes = waits
    .slice(0, WAITS_SHOWN)
    .map(({ partition, waitsFor }) => `Keeping order: partition ${partition} ${describeWait(waitsFor)}.`);
  return waits.length > WAITS_SHOWN ? [...notes, "Keeping order: further partitions wait too."] : notes;
}

function tenantRows({ tenantLimits }: QueueSummary): (readonly [name: string, value: string])[] {
  const { concurrency = 0, rate = 0, ratePeriodMs = 0 } = tenantLimits ?? {};
  return [
    ...(concurrency === 0 ? [] : [["tenant concurrency", `at most ${plural(concurrency, "job")}`] as const]),
    ...(rate === 0
      ? []
      : [["tenant rate", `at most ${plural(rate, "job")} in ${formatExactly(ratePeriodMs)}`] as const]),
  ];
}

/** Returns the settings of a group as rows of a table. */
export function queueSettingRows(queue: QueueSummary): (readonly [name: string, value: string])[] {
  const { order, afterDeadLetter, retries, limits, deadLetterTopic, onExpiry, strict, filter, keepFinished } = queue;
  const isAlwaysStrict =
    order === "key" || limits.concurrency > 0 || limits.rate > 0 || queue.tenantLimits !== undefined;
  return [
    ...(filter === undefined ? [] : [["filter", describeFilter(filter)] as const]),
    ["order", order === "key" ? "by key" : "none"],
    ...(order === "key"
      ? [
          [
            "after a dead letter",
            afterDeadLetter === "hold" ? "later jobs of its key wait" : "later jobs of its key pass",
          ] as const,
        ]
      : []),
    ["attempts", formatCount(retries.attempts)],
    ["retry delay", `${formatExactly(retries.delayMsMin)} to ${formatExactly(retries.delayMsMax)}`],
    ["lost leases", `at most ${formatCount(retries.lostLeases)} for a job`],
    ["concurrency", limits.concurrency === 0 ? "no limit" : `at most ${plural(limits.concurrency, "job")}`],
    [
      "rate",
      limits.rate === 0 ? "no limit" : `at most ${plural(limits.rate, "job")} in ${formatExactly(limits.ratePeriodMs)}`,
    ],
    ...tenantRows(queue),
    ["expired jobs", onExpiry === "discard" ? "are discarded" : "become dead letters"],
    [
      "finished jobs",
      keepFinished === undefined
        ? "are not kept"
        : `kept for ${formatExactly(keepFinished.ms)}, up to ${formatBytes(keepFinished.bytes)} per partition`,
    ],
    ["dead-letter topic", deadLetterTopic],
    ["strict", strict ? "yes" : isAlwaysStrict ? "yes, because of the order or a limit" : "no"],
    ["abandoned", isAbandonable(queue) ? `after ${formatExactly(abandonTimeOf(queue))} without a worker` : "never"],
  ];
}

/** `every 5 min` or `30 8 * * mon-fri (Europe/Berlin)` */
export const formatRecurrence = ({
  cron,
  timeZone = "UTC",
  everyMs = 0,
}: Pick<ScheduleDescription, "cron" | "timeZone" | "everyMs">): string =>
  cron === undefined ? `every ${formatExactly(everyMs)}` : `${cron} (${timeZone})`;

/** A description names at most this many workers. */
const WORKERS_MAX = 100;

export const formatWorkers = (queue: Reported & { readonly workers: readonly unknown[] }): string =>
  queue.workers.length >= WORKERS_MAX ? `≥ ${WORKERS_MAX}` : formatReported(queue.workers.length, queue);

/**
 * Returns what has happened since a group was created as rows of a table, without the rare events that have not
 * happened.
 */
export function queueTotalRows(
  queue: Reported & { readonly totals: QueueTotals },
): (readonly [name: string, value: string])[] {
  const {
    done,
    deadLettered,
    failedAttempts,
    lostLeases,
    expired,
    cancelled,
    duplicate,
    discarded,
    skipped,
    lateResults,
    revived,
  } = queue.totals;
  const usual = { done, "dead-lettered": deadLettered, "failed attempts": failedAttempts, "lost leases": lostLeases };
  const rare = {
    expired,
    cancelled,
    duplicates: duplicate,
    discarded,
    "skipped by the filter": skipped,
    "late results": lateResults,
    "retried dead letters": revived,
  };
  const shown = [...Object.entries(usual), ...Object.entries(rare).filter(([, count]) => count > 0)];
  return shown.map(([name, count]) => [name, formatReported(count, queue)]);
}
