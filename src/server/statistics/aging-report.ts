import type { QueueGroupReport } from "../../core/links/broker-report.ts";

/** The share by which an age may be too low. Exact ages would need a new row for every queue in every snapshot. */
const LAG_SHARE_MAX = 1 / 16;

/** Returns the report on an unchanged queue group at a later time. Only its ages have grown. */
export function agedReport(report: QueueGroupReport, laterMs: number): QueueGroupReport {
  const { oldestWaitingMs, deadLetterAgeMs } = report;
  const ms = Math.round(laterMs);
  return {
    ...report,
    oldestWaitingMs: oldestWaitingMs === 0 ? 0 : oldestWaitingMs + ms,
    deadLetterAgeMs: deadLetterAgeMs === undefined ? undefined : deadLetterAgeMs + ms,
  };
}

/** The report on an unchanged queue group. It stays the same object until its ages have grown noticeably. */
export class AgingReport {
  #report: QueueGroupReport;
  #atMs: number;
  #validUntilMs: number;

  /** @param atMs the time of the report, on the monotonic clock */
  constructor(report: QueueGroupReport, atMs: number) {
    this.#report = report;
    this.#atMs = atMs;
    this.#validUntilMs = atMs + validMs(report);
  }

  at(nowMs: number): QueueGroupReport {
    if (nowMs <= this.#validUntilMs) return this.#report;
    this.#report = agedReport(this.#report, nowMs - this.#atMs);
    this.#atMs = nowMs;
    this.#validUntilMs = nowMs + validMs(this.#report);
    return this.#report;
  }
}

const validMs = ({ oldestWaitingMs, deadLetterAgeMs = Number.POSITIVE_INFINITY }: QueueGroupReport): number =>
  Math.min(oldestWaitingMs || Number.POSITIVE_INFINITY, deadLetterAgeMs) * LAG_SHARE_MAX;
