import { queueLimits } from "../../../base/limits.ts";
import { type JobOptions, NO_JOB_OPTIONS } from "../../../base/queues/job-options.ts";

/**
 * Returns the options with which a message expires in queue groups too. An interval of 0 lasts a second, and one beyond
 * the longest TTL is no limit.
 */
export const jobOfExpiry = (seconds: number | undefined): JobOptions | null =>
  seconds === undefined || seconds * 1_000 > queueLimits.ttlMs
    ? null
    : { ...NO_JOB_OPTIONS, ttlMs: Math.max(1, seconds) * 1_000 };
