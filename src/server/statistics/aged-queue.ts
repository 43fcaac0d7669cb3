import type { QueueGroupReport } from "../../core/links/broker-report.js";

/** Returns the report on an unchanged queue group at a later time. Only its ages have grown. */
export function agedQueue(report: QueueGroupReport, laterMs: number): QueueGroupReport {
  const { oldestWaitingMs, deadLetterAgeMs } = report;
  const ms = Math.round(laterMs);
  if (ms === 0 || (oldestWaitingMs === 0 && deadLetterAgeMs === undefined)) return report;
  return {
    ...report,
    oldestWaitingMs: oldestWaitingMs === 0 ? 0 : oldestWaitingMs + ms,
    deadLetterAgeMs: deadLetterAgeMs === undefined ? undefined : deadLetterAgeMs + ms,
  };
}
