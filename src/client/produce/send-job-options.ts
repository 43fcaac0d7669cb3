import { QuireError } from "../../base/errors.js";
import { checkJobOptions, type JobOptionNames, type JobOptions } from "../../base/queues/job-options.js";
import { shown } from "../../base/shown.js";

/** How queue groups deliver a record. Readers and consumer groups ignore these options, and get every record in its place in the log. */
export interface SendJobOptions {
  /** From 0 (default) to 9, which is delivered first. One job in sixteen goes to the lower priorities. */
  readonly priority?: number | undefined;
  /** The time in milliseconds before the job is due, at most 366 days. */
  readonly delayMs?: number | undefined;
  /** The time at which the job is due, instead of `delayMs`. */
  readonly deliverAt?: Date | undefined;
  /** If no worker has taken the job by then, it becomes a dead letter or is discarded (`onExpiry`). */
  readonly expiresAt?: Date | undefined;
  /**
   * Identifies the job for `Queue.cancel` and in events, in at most 128 bytes. For `deduplicateMs`, queue groups skip later records with this id in the same
   * partition. Without a key, the id chooses the partition.
   */
  readonly jobId?: string | undefined;
  /** At most 366 days; default 300,000. */
  readonly deduplicateMs?: number | undefined;
  /** Whose job this is, in at most 128 bytes. A tenant with many waiting jobs does not hold up the others. Default: each key is a tenant. */
  readonly tenant?: string | undefined;
}

export const JOB_NAMES = ["priority", "delayMs", "deliverAt", "expiresAt", "jobId", "deduplicateMs", "tenant"] as const;

const NAMES: JobOptionNames = {
  priority: "priority",
  delayMs: "delayMs",
  deliverAtMs: "deliverAt",
  expiresAtMs: "expiresAt",
  jobId: "jobId",
  deduplicateMs: "deduplicateMs",
  tenant: "tenant",
};

/** Returns undefined if no option is set. @throws QuireError INVALID_FIELD @internal */
export function jobOptionsOf(given: SendJobOptions, nowMs: number): JobOptions | undefined {
  const { priority = 0, delayMs = 0, deliverAt, expiresAt, jobId = "", deduplicateMs = 0, tenant = "" } = given;
  if (priority === 0 && delayMs === 0 && deliverAt === undefined && expiresAt === undefined && jobId === "" && deduplicateMs === 0 && tenant === "")
    return undefined;
  const options = {
    priority,
    // Delays are often computed, for example with a random factor.
    delayMs: typeof delayMs === "number" && delayMs > 0 ? Math.ceil(delayMs) : delayMs,
    deliverAtMs: timeOf("deliverAt", deliverAt),
    expiresAtMs: timeOf("expiresAt", expiresAt),
    jobId,
    deduplicateMs,
    tenant,
  };
  checkJobOptions(options, nowMs, NAMES);
  return options;
}

function timeOf(field: string, date: Date | undefined): number {
  if (date === undefined) return 0;
  // 0 would mean that the time is not set.
  if (date instanceof Date && !Number.isNaN(date.getTime())) return Math.max(1, date.getTime());
  const description = `is ${shown(date)}; use a valid Date`;
  throw new QuireError("INVALID_FIELD", `${field} ${description}`, { details: { field }, fields: [{ field, description }] });
}
