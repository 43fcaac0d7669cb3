import type { QueueGroupInfo, ScheduleInfo } from "../../../../src/core/cluster/queue-info.ts";
import type { SentJob } from "../../checkers/queues/appended-jobs.ts";
import type { GroupLimits } from "../../checkers/queues/group-limits.ts";
import type { TrueTime } from "../../checkers/queues/job-record.ts";
import type { Problem } from "../../checkers/violation.ts";

/** What the observer of a partition must know about the rest of a run. */
export interface QueueFacts {
  readonly time: TrueTime;
  /** By id, also the deleted ones. */
  readonly groups: ReadonlyMap<number, { readonly info: QueueGroupInfo; readonly limits: GroupLimits }>;
  readonly schedules: ReadonlyMap<number, ScheduleInfo>;
  /** By value. */
  readonly sent: ReadonlyMap<string, SentJob>;
  /** What the operator has asked for, as `requestOf` returns it. */
  readonly requests: ReadonlySet<string>;
  /** The committed dead letters, as `deadLetterOf` returns them. */
  readonly deadLetters: Set<string>;
  requestedTrim(partition: string): number;
  /** Adds an event to the evidence of later reports. */
  note(partition: string, text: () => string): void;
  report(partition: string, subject: string, problem: Problem | undefined): void;
}

/** `target` is `all`, a job id, or `partition/offset`. */
export const requestOf = (kind: "cancel" | "drain" | "revive" | "forget", group: string, target: string): string =>
  `${kind} ${group} ${target}`;

export const deadLetterOf = (
  fields: Record<"group" | "partition" | "offset" | "attempts" | "reason" | "value", unknown>,
): string => [fields.group, fields.partition, fields.offset, fields.attempts, fields.reason, fields.value].join(" ");

/** Returns a value without its padding. */
export const valueIn = (body: Uint8Array | undefined): string => {
  const bytes = Buffer.from(body ?? []);
  return bytes.toString("latin1", 0, bytes.includes(".") ? bytes.indexOf(".") : bytes.length);
};
