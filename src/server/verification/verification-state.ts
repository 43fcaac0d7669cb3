/** The saved state of a broker's verification, and the pure functions that derive its schedule. */
import type { VerificationCycle } from "../../base/cluster/verification-status.ts";
import type { ReplicaSetId } from "../../base/ids.ts";
import type { Damage } from "../../core/storage/log-verifier.ts";

const HOUR_MS = 3_600_000;

/** The unit of work. Without `log`, the database. With `from` 0, the log's checkpoint, and otherwise a segment. */
export interface Part {
  readonly log?: ReplicaSetId;
  readonly from: number;
}

export interface DamagedPart extends Part, Damage {}

export interface VerificationState {
  running?: VerificationCycle | undefined;
  /** The part with which the running cycle continues. */
  next: Part;
  last?: VerificationCycle | undefined;
  /** Whether an operator has asked for a cycle that has not begun yet. */
  isRequested: boolean;
  /** The repairs since the last cycle ended. */
  repairedFiles: number;
  damaged: DamagedPart[];
}

export interface Schedule {
  /** 0: cycles run only on request. */
  readonly periodMs: number;
  /** The start of this process. */
  readonly startedMs: number;
}

export const DATABASE: Part = { from: 0 };

export const initialState = (): VerificationState => ({
  next: DATABASE,
  isRequested: false,
  repairedFiles: 0,
  damaged: [],
});

/**
 * Returns the time at which the next cycle is due, or Infinity. The first one waits up to an hour, because a new broker
 * has other work. A cycle that began in the future, by a wrong clock, counts as none.
 */
export function nextCycleMs(state: VerificationState, { periodMs, startedMs }: Schedule, nowMs: number): number {
  if (state.isRequested) return nowMs;
  if (periodMs === 0) return Number.POSITIVE_INFINITY;
  const beganMs = (state.running ?? state.last)?.beganMs;
  if (beganMs !== undefined && beganMs <= nowMs) return beganMs + periodMs;
  return startedMs + Math.min(periodMs, HOUR_MS);
}

export function isOverdue({ last, running }: VerificationState, schedule: Schedule, nowMs: number): boolean {
  const sinceMs = last?.endedMs ?? running?.beganMs ?? schedule.startedMs;
  return schedule.periodMs > 0 && nowMs - sinceMs > 2 * schedule.periodMs + HOUR_MS;
}
