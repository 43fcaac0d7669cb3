import type { Occurrence } from "../../../../src/core/broker/formats/job-index.ts";
import type { ScheduleInfo } from "../../../../src/core/cluster/queue-info.ts";
import type { Problem } from "../violation.ts";
import { isInFuture, type JobRecord, type TrueTime } from "./job-record.ts";

/** What a sender has asked for. Times are true times, and 0 means that one is not set. */
export interface SentJob {
  readonly sentMs: number;
  readonly priority: number;
  readonly delayMs: number;
  readonly deliverAtMs: number;
  readonly expiresMs: number;
  readonly jobId: string;
}

/**
 * The committed records of one partition. Checks their record index against what was sent, and against earlier records.
 */
export class AppendedJobs {
  /** In the order of their offsets. */
  readonly records: JobRecord[] = [];
  readonly #time: TrueTime;
  /** The newest record of each job id that is no duplicate. */
  readonly #originals = new Map<string, JobRecord>();
  /** The time of the last occurrence of each schedule. */
  readonly #occurrences = new Map<number, number>();

  constructor(time: TrueTime) {
    this.#time = time;
  }

  /**
   * `sent` is undefined for a record without options. `proposedMs` is the true time at which the leader has accepted
   * it.
   */
  add(record: JobRecord, sent: SentJob | undefined, proposedMs: number): Problem | undefined {
    this.records.push(record);
    // A leader decides about a duplicate on arrival, and the batch may then wait for others.
    const decidedMs = record.isDuplicate ? (sent?.sentMs ?? proposedMs) : proposedMs;
    return (sent && this.#optionsProblem(record, sent, proposedMs)) ?? this.#duplicateProblem(record, decidedMs);
  }

  /** The interval of a schedule must not change. */
  occurred(
    { scheduleId, timeMs }: Occurrence,
    { sinceMs, everyMs, name }: Pick<ScheduleInfo, "sinceMs" | "everyMs" | "name">,
  ): Problem | undefined {
    const nextMs = (this.#occurrences.get(scheduleId) ?? sinceMs) + everyMs;
    // A record that skips missed occurrences names a time between two of them.
    this.#occurrences.set(scheduleId, timeMs - ((timeMs - sinceMs) % everyMs));
    // Several wrong clocks can look like an outage, after which old occurrences are left out.
    const isNext = this.#time.aheadMsMax === Number.POSITIVE_INFINITY ? timeMs >= nextMs : timeMs === nextMs;
    if (isNext && !isInFuture(timeMs, this.#time)) return undefined;
    return {
      invariant: "each occurrence of a schedule is appended once, when its time has come",
      expected: `the occurrence of ${name} at ${nextMs}`,
      actual: `that of ${timeMs} is appended at ${this.#time.nowMs()}`,
    };
  }

  #optionsProblem(record: JobRecord, sent: SentJob, proposedMs: number): Problem | undefined {
    const { aheadMsMax, behindMsMax } = this.#time;
    const { dueMs } = record;
    const isDueRight =
      sent.delayMs > 0
        ? dueMs > 0 &&
          dueMs >= sent.sentMs + sent.delayMs - behindMsMax &&
          dueMs <= proposedMs + sent.delayMs + aheadMsMax
        : dueMs === sent.deliverAtMs || (dueMs === 0 && sent.deliverAtMs <= proposedMs + aheadMsMax);
    if (
      isDueRight &&
      record.priority === sent.priority &&
      record.expiresMs === sent.expiresMs &&
      record.jobId === sent.jobId
    )
      return undefined;
    return {
      invariant: "a job has the options with which it was sent",
      expected: JSON.stringify(sent),
      actual: JSON.stringify(record),
    };
  }

  #duplicateProblem(record: JobRecord, decidedMs: number): Problem | undefined {
    const { jobId, isDuplicate, offset } = record;
    const original = this.#originals.get(jobId);
    if (jobId !== "" && !isDuplicate) this.#originals.set(jobId, record);
    const leftMs = (original?.uniqueUntilMs ?? Number.NEGATIVE_INFINITY) - decidedMs;
    if (isDuplicate ? original !== undefined && leftMs > -this.#time.behindMsMax : leftMs <= this.#time.aheadMsMax)
      return undefined;
    return {
      invariant: "a record is a duplicate if an earlier one has its job id, within the time for deduplication",
      expected: `record ${offset} is ${isDuplicate ? "no duplicate" : `a duplicate of record ${original?.offset}`}`,
      actual: `it is ${isDuplicate ? "one" : "none"}`,
    };
  }
}
