/** Both lists are in the order of the protocol's enums, and begin with the default. */
export const SCHEDULE_OVERLAPS = ["allow", "skip", "wait"] as const;
export const MISSED_OCCURRENCES = ["recent", "skip", "last", "all"] as const;

export type ScheduleOverlap = (typeof SCHEDULE_OVERLAPS)[number];
export type MissedOccurrences = (typeof MISSED_OCCURRENCES)[number];

/** The unfinished job of a schedule, which has kept a later occurrence from being appended. */
export interface ScheduleHolder {
  readonly partition: number;
  readonly offset: number;
  /** A queue group that has not finished the job. Empty if the topic has none, or if the user may not see it. */
  readonly group: string;
  /** The time at which the job first held back an occurrence, in milliseconds since 1970. */
  readonly sinceMs: number;
}

export const describeHolder = ({ partition, offset, group }: ScheduleHolder): string =>
  `its job ${partition}:${offset} ` +
  `${group === "" ? "waits for a queue group" : `is unfinished in queue group ${group}`}`;

/** The reason for which a leader holds a schedule after a change of the access rules. */
export const AUTHORS_DENIED = "no user who has set it may still write the topic";
