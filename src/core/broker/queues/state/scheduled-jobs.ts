/** Notes that a schedule appends nothing for now. From its first such step on, the state follows its last job. */
export interface PassScheduleStep {
  readonly kind: "pass-schedule";
  readonly schedule: number;
  /** The occurrences through this time are dropped. */
  readonly throughMs: number;
  /** The present time, if the last job holds back an occurrence. */
  readonly heldMs?: number;
}

export interface ScheduledJob {
  /** Absent until the schedule's next occurrence. */
  readonly offset?: number;
  readonly heldSinceMs?: number | undefined;
}

/** The last job of each schedule that has asked for it, by the schedule's id. Other schedules have none. */
export class ScheduledJobs extends Map<number, ScheduledJob> {
  passed({ schedule, heldMs }: PassScheduleStep): void {
    const job = this.get(schedule);
    this.set(schedule, { ...job, heldSinceMs: job?.heldSinceMs ?? heldMs });
  }

  appended(schedule: number, offset: number): void {
    if (this.has(schedule)) this.set(schedule, { offset });
  }
}
