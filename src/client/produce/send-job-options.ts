import { QuireError } from "../../base/errors.ts";
import { checkJobOptions, IdMode, type JobOptionNames, type JobOptions } from "../../base/queues/job-options.ts";
import { QUEUE_NUMBERS } from "../../base/queues/queue-setting-rows.ts";
import { shown } from "../../base/shown.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";

/**
 * How queue groups deliver a record. Readers and consumer groups ignore these options, and get every record in its
 * place in the log.
 */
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
   * Identifies the job for `Queue.cancel` and in events, in at most 128 bytes. For `deduplicateMs`, queue groups skip
   * later records with this id in the same partition. Without a key, the id chooses the partition.
   */
  readonly jobId?: string | undefined;
  /** At most 366 days; default 300,000. */
  readonly deduplicateMs?: number | undefined;
  /**
   * Whose job this is, in at most 128 bytes. A tenant with many waiting jobs does not hold up the others. Default: each
   * key is a tenant.
   */
  readonly tenant?: string | undefined;
  /** Whether the job is skipped while another one with its `jobId` is unfinished, instead of for `deduplicateMs`. */
  readonly unique?: boolean | undefined;
  /** Whether the job replaces a waiting one with its `jobId`. */
  readonly replace?: boolean | undefined;
  /**
   * Of several jobs with one `jobId`, only the last one runs, after this quiet time. The same as `replace` with
   * `delayMs`.
   */
  readonly debounceMs?: number | undefined;
  /** Replaces the `retries` of the queue groups for this job. */
  readonly retries?:
    | { readonly attempts?: number; readonly delayMsMin?: number; readonly delayMsMax?: number }
    | undefined;
}

export const JOB_NAMES = [
  "priority",
  "delayMs",
  "deliverAt",
  "expiresAt",
  "jobId",
  "deduplicateMs",
  "tenant",
  "unique",
  "replace",
  "debounceMs",
  "retries",
] as const;

const NAMES: JobOptionNames = {
  priority: "priority",
  delayMs: "delayMs",
  deliverAtMs: "deliverAt",
  expiresAtMs: "expiresAt",
  jobId: "jobId",
  deduplicateMs: "deduplicateMs",
  tenant: "tenant",
  idMode: "unique",
  failuresMax: "retries.attempts",
  retryDelayMsMin: "retries.delayMsMin",
  retryDelayMsMax: "retries.delayMsMax",
};
const REPLACE_NAMES: JobOptionNames = { ...NAMES, idMode: "replace" };
const DEBOUNCE_NAMES: JobOptionNames = { ...NAMES, idMode: "debounceMs", delayMs: "debounceMs" };
const RETRIES = { attempts: "failuresMax", delayMsMin: "retryDelayMsMin", delayMsMax: "retryDelayMsMax" } as const;

/** Returns undefined if no option is set. @throws QuireError INVALID_FIELD @internal */
export function jobOptionsOf(given: SendJobOptions, nowMs: number): JobOptions | undefined {
  const { unique, replace, debounceMs, retries } = given;
  const hasFeatures = (unique ?? replace ?? debounceMs ?? retries) !== undefined;
  const {
    priority = 0,
    delayMs = debounceMs ?? 0,
    deliverAt,
    expiresAt,
    jobId = "",
    deduplicateMs = 0,
    tenant = "",
  } = given;
  if (
    !hasFeatures &&
    priority === 0 &&
    delayMs === 0 &&
    deliverAt === undefined &&
    expiresAt === undefined &&
    jobId === "" &&
    deduplicateMs === 0 &&
    tenant === ""
  )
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
  if (hasFeatures) Object.assign(options, idModeOf(given), retriesOf(given));
  checkJobOptions(options, nowMs, debounceMs !== undefined ? DEBOUNCE_NAMES : replace === true ? REPLACE_NAMES : NAMES);
  return options;
}

function idModeOf({
  unique = false,
  debounceMs,
  replace = debounceMs !== undefined,
  delayMs,
}: SendJobOptions): Partial<JobOptions> {
  if (typeof unique !== "boolean") refuse("unique", `unique is ${shown(unique)}; use true or false`);
  if (typeof replace !== "boolean") refuse("replace", `replace is ${shown(replace)}; use true or false`);
  if (debounceMs !== undefined && (delayMs !== undefined || !replace))
    refuse("debounceMs", "debounceMs sets replace and delayMs; leave these out");
  if (unique && replace)
    refuse("unique", "unique keeps the first job, and replace or debounceMs the last one; set one of them");
  return unique || replace ? { idMode: unique ? IdMode.unique : IdMode.replace } : {};
}

function retriesOf({ retries = {} }: SendJobOptions): Partial<JobOptions> {
  checkNames("retries", retries, Object.keys(RETRIES));
  const entries = Object.entries(RETRIES).flatMap(([name, option]) => {
    const value = retries[name as keyof typeof RETRIES];
    return value === undefined ? [] : [[option, checkNumber(NAMES[option], value, QUEUE_NUMBERS[option])]];
  });
  return Object.fromEntries(entries);
}

function timeOf(field: string, date: Date | undefined): number {
  if (date === undefined) return 0;
  // 0 would mean that the time is not set.
  if (date instanceof Date && !Number.isNaN(date.getTime())) return Math.max(1, date.getTime());
  const description = `is ${shown(date)}; use a valid Date`;
  throw new QuireError("INVALID_FIELD", `${field} ${description}`, {
    details: { field },
    fields: [{ field, description }],
  });
}
