/** Decides from the stamps of a disk whether it went back in time. Pure. `README.md` explains the words. */

/** The stamps between two starts of a broker. */
export interface Run {
  /** Random, because a restored disk uses its counts a second time. */
  readonly id: number;
  /** The count before the run's first stamp. */
  readonly from: number;
  /** The broker then knew of no replica set with this id or a higher one. */
  readonly nextSetId: number;
}

export interface Timeline {
  /** The newest runs, oldest first. */
  readonly runs: readonly Run[];
  /** The count of the newest stamp. It is on the disk before another broker learns it. */
  readonly count: number;
}

/** The timeline of another broker, as this broker has last seen it. */
export interface Sighting extends Timeline {
  readonly incarnation: string;
}

const RUNS_MAX = 16;

export const withRun = ({ runs }: Timeline, run: Run): Timeline => ({
  runs: [...runs, run].slice(-RUNS_MAX),
  count: run.from,
});

/** Returns the run that began on an older state of the disk than `seen`, or undefined if `own` continues `seen`. */
export function findFork(seen: Timeline, own: Timeline): Run | undefined {
  const common = own.runs.findLastIndex(({ id }) => seen.runs.some((run) => run.id === id));
  // After many starts, the common runs are forgotten. A rollback is usually noticed in the first run after it.
  if (common === -1) return own.runs.findLast(({ from }) => from < seen.count);
  const next = own.runs[common + 1];
  return next !== undefined && next.from < seen.count ? next : undefined;
}

/**
 * Whether `seen` has a stamp that `own` has yet to make. If `own` is the present timeline of a running broker, its
 * machine was restored together with its memory. Otherwise `own` is merely old news.
 */
export function isAhead(seen: Timeline, own: Timeline): boolean {
  const newest = own.runs.at(-1);
  return seen.count > own.count && seen.runs.some(({ id }) => id === newest?.id);
}

/** Whether two brokers have seen different runs of a third one with the same counts. One of them predates a rollback. */
export function areRivals(a: Sighting, b: Sighting): boolean {
  const runOfA = a.runs.at(-1);
  const runOfB = b.runs.at(-1);
  if (a.incarnation !== b.incarnation || runOfA === undefined || runOfB === undefined) return false;
  return runOfA.id !== runOfB.id && runOfA.from < b.count && runOfB.from < a.count;
}
