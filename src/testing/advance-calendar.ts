import { refuse } from "../client/options/option-checks.ts";
import type { TestTimeline } from "./test-timeline.ts";

/** The dates at which one call stops. Each takes about a millisecond. */
const STOPS_MAX = 10_000;
/**
 * A cluster that has been inactive for this protocol time has done what was due. The longest wait of a result before it
 * is written is shorter.
 */
const STOP_QUIET_MS = 200;
/**
 * The same for the start and the end of the call. Brokers look for expired jobs and records at least once in this time.
 */
const END_QUIET_MS = 1_100;
/** Periodic work runs before the calendar gets this far from its last run. */
const PERIOD_MS = 1_000;
/** Periodic work that has written nothing within this protocol time has found nothing to do. */
const LOOK_MS = 30;
/** One round can cause work for the next: a job expires, and then its mark is swept. */
const ROUNDS_MAX = 5;
/** The longest wait for inactivity, because a program may send without end. */
const BUSY_MS_MAX = 10_000;

/** The protocol time that passes at most because of a fault. It covers the default time limits of the client. */
const OUTAGE_MS_MAX = 35_000;
const OUTAGE_STEP_MS = 500;

export interface AdvanceParts {
  readonly timeline: TestTimeline;
  /** Resolves after this much protocol time. Rejects if the cluster ends before. */
  readonly run: (durationMs: number) => Promise<void>;
  /** Returns the protocol time of the last write or call. */
  readonly activeMs: () => number;
  /** Whether a time limit or a recovery may be running because of a fault. */
  readonly isDisturbed: () => boolean;
}

/**
 * Moves the calendar from one due date to the next, and lets the cluster work at each, so that a retry or occurrence
 * can cause the next one.
 */
export async function advanceCalendar(parts: AdvanceParts, durationMs: number): Promise<void> {
  const { timeline } = parts;
  const endMs = timeline.dateMs + durationMs;
  for (let leftMs = Math.min(durationMs, OUTAGE_MS_MAX); leftMs > 0 && parts.isDisturbed(); leftMs -= OUTAGE_STEP_MS) {
    await parts.run(Math.min(leftMs, OUTAGE_STEP_MS));
  }
  await settle(parts, END_QUIET_MS);
  for (let stops = 0, workedMs = timeline.dateMs; ; stops++) {
    const isLast = (): boolean => timeline.dateMs >= endMs && timeline.nextDateMs > endMs;
    if (Math.min(endMs, timeline.nextDateMs) - workedMs >= PERIOD_MS || isLast()) {
      workedMs = timeline.dateMs;
      await doPeriodicWork(parts);
    }
    if (isLast()) return;
    if (stops === STOPS_MAX) {
      const reached = new Date(timeline.dateMs).toISOString();
      refuse(
        "duration",
        `the clock has stopped at ${reached}, after ${STOPS_MAX} times at which something was due; ` +
          "advance it by less, or remove the schedule",
      );
    }
    timeline.leapTo(Math.min(endMs, timeline.nextDateMs));
    await settle(parts, timeline.dateMs < endMs ? STOP_QUIET_MS : END_QUIET_MS);
  }
}

async function doPeriodicWork(parts: AdvanceParts): Promise<void> {
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const activeMs = parts.activeMs();
    parts.timeline.startPeriodicWork();
    await parts.run(LOOK_MS);
    if (parts.activeMs() === activeMs) return;
    await settle(parts, STOP_QUIET_MS);
  }
}

async function settle({ timeline, run, activeMs }: AdvanceParts, quietMs: number): Promise<void> {
  const limitMs = timeline.nowMs + BUSY_MS_MAX;
  for (let leftMs = quietMs; leftMs >= 1 && timeline.nowMs < limitMs; leftMs = activeMs() + quietMs - timeline.nowMs)
    await run(leftMs);
}
