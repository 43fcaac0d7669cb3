import { sumOf } from "../../base/algorithms/sum-of.ts";
import { concurrencyOfReports } from "../../core/broker/queues/prefetched-jobs.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import type { QueueGroupReport } from "../../core/links/broker-report.ts";

/** A queue group in all partitions whose leaders have reported. */
export interface QueueProgress
  extends Omit<QueueGroupReport, "id" | "partitions" | "donePerSecond" | "failedPerSecond"> {
  readonly info: QueueGroupInfo;
  /** The jobs of these partitions are missing from all numbers. */
  readonly unreportedPartitions: number;
  /** Undefined while partitions are unreported. */
  readonly donePerSecond: number | undefined;
  readonly failedPerSecond: number | undefined;
}

/** @param partitions the number of partitions of the group's topic */
export function queueProgressOf(
  info: QueueGroupInfo,
  partitions: number,
  reports: readonly QueueGroupReport[],
): QueueProgress {
  const all: { -readonly [Key in keyof QueueProgress]: QueueProgress[Key] } = {
    info,
    unreportedPartitions: partitions,
    waiting: 0,
    delayed: 0,
    running: 0,
    retrying: 0,
    dead: 0,
    oldestWaitingMs: 0,
    heldKeys: 0,
    fullPartitions: 0,
    workers: 0,
    donePerSecond: undefined,
    failedPerSecond: undefined,
    deadLetterAgeMs: undefined,
  };
  let done = 0;
  let failed = 0;
  for (const report of reports) {
    const { deadLetterAgeMs, unusedSinceMs } = report;
    all.unreportedPartitions = Math.max(0, all.unreportedPartitions - report.partitions);
    all.waiting += report.waiting;
    all.delayed += report.delayed;
    all.running += report.running;
    all.retrying += report.retrying;
    all.dead += report.dead;
    all.oldestWaitingMs = Math.max(all.oldestWaitingMs, report.oldestWaitingMs);
    all.heldKeys += report.heldKeys;
    all.fullPartitions += report.fullPartitions;
    // Every worker connects to every leader.
    all.workers = Math.max(all.workers, report.workers);
    done += report.donePerSecond;
    failed += report.failedPerSecond;
    if (deadLetterAgeMs !== undefined)
      all.deadLetterAgeMs = Math.min(all.deadLetterAgeMs ?? deadLetterAgeMs, deadLetterAgeMs);
    if (unusedSinceMs !== undefined) all.unusedSinceMs = Math.min(all.unusedSinceMs ?? unusedSinceMs, unusedSinceMs);
  }
  const concurrency = concurrencyOfReports(reports);
  if (concurrency !== undefined) all.concurrency = concurrency;
  if (all.unreportedPartitions > 0) return all;
  all.donePerSecond = done;
  all.failedPerSecond = failed;
  if (info.amqp === undefined || reports.some(({ partitions, received }) => partitions > 0 && received === undefined))
    return all;
  all.received = sumOf(reports, ({ received = 0 }) => received);
  all.acknowledged = sumOf(reports, ({ acknowledged = 0 }) => acknowledged);
  return all;
}
