/** Describes the verification of a broker's stored data, for the command line and the console. */
import type { VerificationStatus } from "../cluster/verification-status.ts";
import { formatDuration } from "./format.ts";

export function lastCycleText({ last, overdue }: VerificationStatus, nowMs: number): string {
  const ended = last === undefined ? "never" : `${formatDuration(Math.max(1_000, nowMs - last.endedMs))} ago`;
  return overdue ? `${ended} (overdue)` : ended;
}

/** A running cycle never shows 100 %, because the size of its data is only an estimate. */
export function nextCycleText({ running, nextMs }: VerificationStatus, nowMs: number): string {
  if (running !== undefined)
    return `running, ${Math.min(99, Math.floor((100 * running.readBytes) / Math.max(1, running.expectedBytes)))} %`;
  if (nextMs === 0) return "on request";
  return nextMs <= nowMs ? "now" : `in ${formatDuration(nextMs - nowMs)}`;
}
