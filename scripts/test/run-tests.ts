import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "node:test";
import { withoutCloud } from "../../test/support/without-cloud.ts";
import { shareCompileCache } from "../lib/compile-cache.ts";
import { locatedFiles, ROOT, testFilesIn, writeProgram } from "./group-program.ts";
import { groupsOf, isSlow } from "./groups.ts";
import { TestReport } from "./test-report.ts";

export interface TestSelection {
  /** Runs only the files whose path contains one of these, if there are any. */
  readonly parts: readonly string[];
  readonly withSlow: boolean;
  /** Runs only the files that have more cases with `TEST_THOROUGH=1`, and sets it. */
  readonly isThorough?: boolean;
  /** The folder that contains the folder `test`. Default: the project's. */
  readonly folder?: string;
  /** Only ends tests that hang. Default: 10 minutes, or 90 if `isThorough`, which multiplies the cases. */
  readonly timeoutMsPerFile?: number;
}

/** Many tests wait for timers or other processes, so one process for each core would leave the cores partly idle. */
const PROCESSES = Math.min(availableParallelism() + 1, 8);

/** These take minutes, and belong to the long suite `bench`. They run only if a path names them. */
const OF_LONG_SUITES = /\/(bench-restarts|bench-command|bench-profile)\./;

/** A file has more cases if it reads the variable itself, or through a scenario with a fault at every step. */
const hasMoreCases = (path: string): boolean => /TEST_THOROUGH|EveryStep\(/.test(readFileSync(path, "utf8"));

function chooseFiles(folder: string, { parts, withSlow, isThorough }: TestSelection): string[] {
  const files = testFilesIn(folder).filter(
    (file) =>
      (parts.length === 0 ? !OF_LONG_SUITES.test(file) : parts.some((part) => file.includes(part))) &&
      (withSlow || !isSlow(file)),
  );
  return isThorough ? files.filter((file) => hasMoreCases(join(folder, file))) : files;
}

/** Runs the tests and prints the report. Returns whether all passed. */
export async function runTests(selection: TestSelection): Promise<boolean> {
  const { parts, withSlow, isThorough, folder = ROOT, timeoutMsPerFile = (isThorough ? 90 : 10) * 60_000 } = selection;
  const files = chooseFiles(folder, selection);
  if (files.length === 0) {
    const kind = isThorough ? "a test with more cases" : "a test";
    console.error(parts.length === 0 ? "there are no tests" : `no path of ${kind} contains ${parts.join(" or ")}`);
    return false;
  }
  const scratch = mkdtempSync(join(tmpdir(), "quire-tests-"));
  process.on("exit", () => rmSync(scratch, { recursive: true, force: true }));
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
  // The profiles of the person who runs the tests may name a real cluster.
  process.env["XDG_CONFIG_HOME"] = join(scratch, "config");
  delete process.env["QUIRE_PROFILE"];
  withoutCloud(process.env);
  // The tests trust only their own certificates, and Node would parse these in each of their processes, for about 100
  // ms.
  delete process.env["NODE_EXTRA_CA_CERTS"];
  shareCompileCache();
  if (isThorough) process.env["TEST_THOROUGH"] = "1";

  const startMs = performance.now();
  const report = new TestReport(parts.length > 0 ? "tests" : withSlow ? "files" : "failures");
  const groups = isThorough ? files.map((file) => [file]) : groupsOf(files);
  const programs = groups.map((group) =>
    writeProgram(scratch, { files: locatedFiles(folder, group), timeoutMsPerFile }),
  );
  // The longer limit also ends a process that is stuck in a loop.
  for await (const event of run({ files: programs, concurrency: PROCESSES, timeout: 1.5 * timeoutMsPerFile }))
    report.add(event);
  const hasPassed = report.end(performance.now() - startMs);
  if (!withSlow) console.log("test/system and *.slow.test.ts were left out; `npm test -- --all` includes them.");
  return hasPassed;
}
