import { formatDuration } from "../../base/text/format.ts";
import type { GroupPartitionDescription } from "../../client/index.ts";

export type Lag = Pick<GroupPartitionDescription, "lag" | "lagMs" | "recordsPerSecond" | "owner"> &
  Partial<Pick<GroupPartitionDescription, "committedMs" | "waitsFor">>;

/**
 * Returns the milliseconds until all records that wait now are processed, at the present rate. Undefined if the lag or
 * the rate is unknown, infinite if records wait but none are processed.
 */
export function catchUpMs({ lag, recordsPerSecond, owner }: Lag): number | undefined {
  if (lag === undefined || recordsPerSecond === undefined) return undefined;
  if (lag === 0) return 0;
  return recordsPerSecond <= 0 || owner === undefined ? Number.POSITIVE_INFINITY : (lag / recordsPerSecond) * 1_000;
}

/**
 * The time that a record must wait before its partition counts as stuck. After a shorter time, the record may still be
 * in its handler.
 */
const STUCK_MS = 30_000;

/** Whether a partition has an owner and a record that has waited for `STUCK_MS`, but no records are processed. */
export const isStuck = (partition: Lag): boolean =>
  partition.owner !== undefined &&
  partition.waitsFor === undefined &&
  catchUpMs(partition) === Number.POSITIVE_INFINITY &&
  (partition.lagMs ?? 0) >= STUCK_MS;

/**
 * Returns the time since which the next record has waited for its turn or for the end of its handler, in milliseconds
 * since 1970: the time of the last commit, or of the record if it is newer.
 */
export const waitingSinceMs = ({ lagMs = 0, committedMs = 0 }: Lag, nowMs: number): number =>
  Math.min(nowMs, Math.max(nowMs - lagMs, committedMs));

/** Formats the result of `catchUpMs`. Without a finite time, the text is `waits`, `no owner`, `stuck` or `?`. */
export function catchUpText(partition: Lag): string {
  const ms = catchUpMs(partition);
  if (ms === undefined) return "?";
  if (ms === 0) return "-";
  if (ms !== Number.POSITIVE_INFINITY) return formatDuration(ms);
  if (partition.waitsFor !== undefined) return "waits";
  if (partition.owner === undefined) return "no owner";
  return isStuck(partition) ? "stuck" : "?";
}
