import type { QueueReport } from "../../core/broker/queues/queues-port.ts";

/** Returns the jobs that a queue group has ever had, and those that are done. Both survive failovers and restarts. */
export function lifetimeCounts(
  report: Pick<QueueReport, "waiting" | "delayed" | "running" | "retrying" | "unwrittenDeadLetters" | "totals">,
): {
  readonly received: number;
  readonly acknowledged: number;
} {
  const { waiting, delayed, running, retrying, unwrittenDeadLetters, totals } = report;
  const { done, deadLettered, expired, cancelled, duplicate, discarded, skipped, revived } = totals;
  const finished = done + deadLettered + expired + cancelled + duplicate + discarded + skipped - revived;
  return { received: finished + waiting + delayed + running + retrying + unwrittenDeadLetters, acknowledged: done };
}
