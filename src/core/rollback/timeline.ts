/** Decides from the stamps of a disk whether it went back in time. Pure. `README.md` explains the words. */

/** The stamps between two starts of a broker. */
export interface Run {
  /** Random, because a restored disk uses its counts a second time. */
  readonly id: number;
  /** The count before the run's first stamp. */
  readonly from: number;
  /** The run began after a rollback that was noticed before any replica set had moved on. */
  readonly isHarmless?: true;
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

const lastCommonRun = (seen: Timeline, own: Timeline): number =>
  own.runs.findLastIndex(({ id }) => seen.runs.some((run) => run.id === id));

export const withRun = ({ runs }: Timeline, run: Run): Timeline => ({
  runs: [...runs, run].slice(-RUNS_MAX),
  count: run.from,
});

/** Returns the run that began on an older state of the disk than `seen`, or undefined if `own` continues `seen`. */
export function findFork(seen: Timeline, own: Timeline): Run | undefined {
  const common = lastCommonRun(seen, own);
  if (common === -1) return guessFork(seen, own);
  const next = own.runs[common + 1];
  return next !== undefined && next.from < seen.count ? next : undefined;
}

/**
 * No run is common after many starts, or if the restored folder is older than the first stamp. A run that began among
 * the stamps of `seen` follows the rollback. Otherwise the rollback is probably noticed in the first run after it.
 */
function guessFork(seen: Timeline, own: Timeline): Run | undefined {
  const earlier = own.runs.filter(({ from }) => from < seen.count);
  return earlier.find(({ from }) => from >= (seen.runs[0]?.from ?? 0)) ?? earlier.at(-1);
}

/**
 * Whether `seen` has a stamp that `own` has yet to make. If `own` is the present timeline of a running broker, its
 * machine was restored together with its memory. Otherwise `own` is merely old news.
 */
export function isAhead(seen: Timeline, own: Timeline): boolean {
  const newest = own.runs.at(-1);
  return seen.count > own.count && seen.runs.some(({ id }) => id === newest?.id);
}

/** Whether two brokers have seen a third one on different sides of a rollback that was not harmless. */
export function areRivals(a: Sighting, b: Sighting): boolean {
  if (a.incarnation !== b.incarnation) return false;
  if (lastCommonRun(a, b) !== -1) {
    const forks = [findFork(a, b), findFork(b, a)].filter((fork) => fork !== undefined);
    return forks.length > 0 && !forks.some(({ isHarmless }) => isHarmless);
  }
  const shareCounts = (a.runs[0]?.from ?? 0) < b.count && (b.runs[0]?.from ?? 0) < a.count;
  return shareCounts && ![...a.runs, ...b.runs].some(({ isHarmless }) => isHarmless);
}

/** Whether `later` is the same disk as `earlier`, with more stamps and without a rollback. */
export function continues(later: Sighting, earlier: Sighting): boolean {
  const hasItsRun = later.runs.some(({ id }) => id === earlier.runs.at(-1)?.id);
  const isSameDisk = later.incarnation === earlier.incarnation;
  return isSameDisk && hasItsRun && later.count > earlier.count && findFork(earlier, later) === undefined;
}
