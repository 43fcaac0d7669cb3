import type { Acknowledgement } from "../../api/messages.ts";

/** The chart covers this time, in steps. Each step shows its slowest acknowledgement. */
const SPAN_MS = 60_000;
const STEP_MS = 500;
const KEPT_MAX = 6_000;
/** A record that waits longer counts as paused. */
const PAUSE_MS_MIN = 1_000;

/** What happened to the records that were sent since something was done to a broker. */
export interface Chapter {
  readonly startMs: number;
  readonly title: string;
  readonly records: number;
  readonly failed: number;
  /** The longest time between sending a record and its acknowledgement. */
  readonly longestMs: number;
  /** Whether records still waited when the next chapter began. */
  readonly isPaused: boolean;
}

/**
 * The outcomes of the records that the playground sends. All times but those of the chapters are of the server's clock.
 */
export interface AcknowledgementLog {
  /** The newest outcomes, in the order of their sending. */
  readonly recent: readonly Acknowledgement[];
  /** For each partition, when its newest record with an outcome was sent. Later ones still wait. */
  readonly answeredMs: ReadonlyMap<number, number>;
  /** The difference between the server's clock and that of the browser. */
  readonly clockAheadMs: number;
  /** Newest first. */
  readonly chapters: readonly Chapter[];
}

const CHAPTERS_MAX = 20;

const chapter = (startMs: number, title: string): Chapter => ({
  startMs,
  title,
  records: 0,
  failed: 0,
  longestMs: 0,
  isPaused: false,
});

export const beginLog = (nowMs: number): AcknowledgementLog => ({
  recent: [],
  answeredMs: new Map(),
  clockAheadMs: 0,
  chapters: [chapter(nowMs, "You opened this page.")],
});

export function beginChapter(log: AcknowledgementLog, startMs: number, title: string): AcknowledgementLog {
  const [newest, ...earlier] = log.chapters;
  const waitedMs = pauseMs(log, startMs);
  const ended =
    newest && waitedMs !== undefined
      ? { ...newest, longestMs: Math.max(newest.longestMs, waitedMs), isPaused: true }
      : newest;
  return {
    ...log,
    chapters: [chapter(startMs, title), ...(ended === undefined ? [] : [ended]), ...earlier].slice(0, CHAPTERS_MAX),
  };
}

/** Begins to wait for outcomes. No records were sent before, so none of them waits. */
export const beginSending = (log: AcknowledgementLog, nowMs: number): AcknowledgementLog => ({
  ...log,
  answeredMs: new Map([[0, nowMs + log.clockAheadMs]]),
});

/**
 * Adds outcomes to the newest chapter: a record that was under way when it began belongs to it, because it waited too.
 */
export function append(log: AcknowledgementLog, added: readonly Acknowledgement[], nowMs: number): AcknowledgementLog {
  const [newest, ...earlier] = log.chapters;
  const last = added.at(-1);
  if (newest === undefined || last === undefined) return log;
  const recent = [...log.recent, ...added].sort((a, b) => a.sentMs - b.sentMs);
  const beginMs = (recent.at(-1)?.sentMs ?? 0) - SPAN_MS;
  const answeredMs = new Map(log.answeredMs);
  for (const { partition, sentMs } of added)
    answeredMs.set(partition, Math.max(sentMs, answeredMs.get(partition) ?? 0));
  return {
    recent: recent.filter(({ sentMs }) => sentMs > beginMs).slice(-KEPT_MAX),
    answeredMs,
    clockAheadMs: last.tookMs === undefined ? log.clockAheadMs : last.sentMs + last.tookMs - nowMs,
    chapters: [
      {
        ...newest,
        records: newest.records + added.length,
        failed: newest.failed + added.filter(({ tookMs }) => tookMs === undefined).length,
        longestMs: added.reduce((longest, { tookMs = 0 }) => Math.max(longest, tookMs), newest.longestMs),
      },
      ...earlier,
    ],
  };
}

/** Returns how long records have waited for their acknowledgement by now, or undefined if there is no pause. */
export function pauseMs({ answeredMs, clockAheadMs }: AcknowledgementLog, nowMs: number): number | undefined {
  const longestMs = nowMs + clockAheadMs - Math.min(...answeredMs.values());
  return Number.isFinite(longestMs) && longestMs >= PAUSE_MS_MIN ? longestMs : undefined;
}

/**
 * Returns the longest wait of the records that were sent in each step. Those without an outcome have waited until now.
 */
export function waits(log: AcknowledgementLog, nowMs: number): { times: number[]; values: (number | undefined)[] } {
  const endMs = nowMs + log.clockAheadMs;
  const startMs = Math.floor(endMs / STEP_MS) * STEP_MS - SPAN_MS;
  const values: (number | undefined)[] = Array.from({ length: SPAN_MS / STEP_MS + 1 }, () => undefined);
  const raise = (index: number, ms: number): void => {
    if (index in values) values[index] = Math.max(ms, values[index] ?? 0);
  };
  for (const { sentMs, tookMs } of log.recent)
    if (tookMs !== undefined) raise(Math.floor((sentMs - startMs) / STEP_MS), tookMs);
  const firstWaitingMs =
    pauseMs(log, nowMs) === undefined ? Number.POSITIVE_INFINITY : Math.min(...log.answeredMs.values());
  for (let index = Math.max(0, Math.floor((firstWaitingMs - startMs) / STEP_MS)); index < values.length; index++)
    raise(index, Math.min(endMs - firstWaitingMs, endMs - startMs - index * STEP_MS));
  return { times: values.map((_value, index) => startMs + index * STEP_MS), values };
}
