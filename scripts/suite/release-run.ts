/** Decides what a release still has to run, and describes its results. */
import { table } from "../docs/page.ts";
import { COMPILE_CACHE } from "../lib/compile-cache.ts";
import type { Suite } from "./suites.ts";

/** The name of the steps of an ordinary `.ci/run`. */
const CI = "ci";

/** A suite, or a part of one. */
export interface Run {
  readonly suite: string;
  readonly part?: string;
}

/** The commit that is tested. */
export interface Version {
  readonly commit: string;
  /** Identifies the files from which the product is built. It stays the same when only tests or the manual change. */
  readonly source: string;
}

export interface Result extends Version {
  /** See `titleOf`. */
  readonly title: string;
  readonly seconds: number;
  readonly hasPassed: boolean;
  /** The lines of the output that report a skipped check. */
  readonly skips: number;
}

export const titleOf = ({ suite, part }: Run): string => (part === undefined ? suite : `${suite} ${part}`);

/** Returns the arguments and the environment with which bash carries out a run. */
export function commandOf({ suite, part = "" }: Run, options: readonly string[] = []) {
  // A benchmark starts its processes as a user does, without a cache.
  const env = suite === "bench" ? process.env : { NODE_COMPILE_CACHE: COMPILE_CACHE, ...process.env };
  if (suite === CI) return { args: [".ci/run"], env };
  return { args: ["-c", 'source .ci/suites.sh; run_suite "$@"', "bash", suite, part, ...options], env };
}

/** The quickest suites come first, because a fix of the source makes all earlier results void. */
export function runsOf(suites: readonly Suite[]): Run[] {
  const long = suites
    .toSorted((a, b) => a.minutes - b.minutes)
    .flatMap(({ name: suite, parts }): Run[] =>
      parts.length === 0 ? [{ suite }] : parts.map((part) => ({ suite, part })),
    );
  return [{ suite: CI }, ...long];
}

/** Returns all parts of a suite, or one for a name such as `mutants:storage`. */
export const runsNamed = (runs: readonly Run[], name: string): Run[] =>
  runs.filter(({ suite, part }) => suite === name || `${suite}:${part}` === name);

/** Matches how the suites, `npm test` and Node's test runner report something that could not run. */
export const isSkip = (line: string): boolean => /^skipped\s|(^|\s)skipped: |\(skipped[:)]|^\s*﹣ /.test(line);

/** These also depend on the manual and on all tests, so their results hold for one commit only. */
const PER_COMMIT = [CI, "packages manual", "packages publishing"];

/** Returns the last result of the run that holds for this version. */
function resultOf(run: Run, results: readonly Result[], version: Version): Result | undefined {
  const identity = PER_COMMIT.includes(titleOf(run)) ? "commit" : "source";
  return results.findLast((result) => result.title === titleOf(run) && result[identity] === version[identity]);
}

const isComplete = (result: Result | undefined): boolean => result?.hasPassed === true && result.skips === 0;

/**
 * A failed run is due again only on another commit, because a second try that passes would hide a fault. A run with
 * skips is always due: the missing tool may have been installed.
 */
export function isDue(run: Run, results: readonly Result[], version: Version): boolean {
  const result = resultOf(run, results, version);
  if (result === undefined) return true;
  return result.hasPassed ? result.skips > 0 : result.commit !== version.commit;
}

export const haveAllPassed = (runs: readonly Run[], results: readonly Result[], version: Version): boolean =>
  runs.every((run) => isComplete(resultOf(run, results, version)));

const durationOf = (seconds: number): string => (seconds < 100 ? `${seconds} s` : `${Math.round(seconds / 60)} min`);

export function resultsTable(runs: readonly Run[], results: readonly Result[], version: Version): string {
  const rows = runs.map((run) => {
    const result = resultOf(run, results, version);
    if (result === undefined) return [titleOf(run), "", "", "not run"];
    const { commit, seconds, hasPassed, skips } = result;
    const verdict = hasPassed ? (skips === 0 ? "passed" : `INCOMPLETE: ${skips} skipped`) : "FAILED";
    return [titleOf(run), commit, durationOf(seconds), verdict];
  });
  const seconds = runs.reduce((sum, run) => sum + (resultOf(run, results, version)?.seconds ?? 0), 0);
  const passed = runs.filter((run) => isComplete(resultOf(run, results, version))).length;
  const total = ["in all", "", durationOf(seconds), `${passed} of ${runs.length} passed`];
  return table(["Suite", "Commit", "Duration", "Result"], [...rows, total]);
}
