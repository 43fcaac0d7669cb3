/** Runs the examples and the public-API tests of the last release against today's installed package. */
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { run } from "node:test";
import { inspect } from "node:util";
import { installedCommit, LAST_RELEASE, RELEASES } from "../support/released-version.ts";
import { withoutCloud } from "../support/without-cloud.ts";
import { INTENDED_CHANGES } from "./intended-changes.ts";
import { addRelease } from "./released-project.ts";
import { LEFT_OUT, RELEASED_TESTS } from "./released-tests.ts";

type Counts = Record<"passed" | "changed" | "skipped" | "failed", number>;

const TSC = resolve("node_modules/.bin/tsc");
/** Only ends a file that hangs. */
const FILE_MS_MAX = 600_000;

/** Returns whether tests have run, and none has failed. */
export async function runReleases(project: string, parts: readonly string[]): Promise<boolean> {
  const counts: Counts = { passed: 0, changed: 0, skipped: 0, failed: 0 };
  const tests = RELEASED_TESTS.filter((test) => parts.length === 0 || parts.some((part) => test.includes(part)));
  const built = installedCommit(RELEASES[LAST_RELEASE].commit);
  isolateEnvironment(project);
  console.log(`release ${LAST_RELEASE}: ${tests.length} files`);
  // The tests read files of their release from the working directory.
  process.chdir(addRelease(project, built.folder));
  if (tests.some((test) => test.includes("system/examples"))) counts[examplesCompile() ? "passed" : "failed"] += 1;
  await runFiles(tests, counts);
  const { passed, changed, skipped, failed } = counts;
  console.log(`\n${passed} passed, ${changed} changed on purpose, ${skipped} skipped, ${failed} failed`);
  return failed === 0 && passed + skipped > 0;
}

/**
 * Hides the settings and profiles of the person who runs the tests. Temporary folders are removed with the project,
 * also those of a test that was killed.
 */
function isolateEnvironment(project: string): void {
  withoutCloud(process.env);
  for (const name of Object.keys(process.env)) if (name.startsWith("QUIRE_")) delete process.env[name];
  const temporary = join(project, "tmp");
  mkdirSync(temporary, { recursive: true });
  // PostgreSQL runs as another user if the tests run as root.
  for (const folder of [project, temporary]) chmodSync(folder, 0o711);
  Object.assign(process.env, { TMPDIR: temporary, XDG_CONFIG_HOME: join(project, "no-profiles") });
}

/** Checks the types of the examples against the installed declarations. */
function examplesCompile(): boolean {
  writeFileSync("tsconfig.examples.json", JSON.stringify({ extends: "./tsconfig.json", include: ["examples"] }));
  return spawnSync(TSC, ["--project", "tsconfig.examples.json", "--noEmit"], { stdio: "inherit" }).status === 0;
}

async function runFiles(tests: readonly string[], counts: Counts): Promise<void> {
  const files = tests.map((test) => resolve(`dist/test/${test}.test.js`));
  const testSkipPatterns = LEFT_OUT.map((start) => new RegExp(`^${RegExp.escape(start)}`));
  for await (const { type, data } of run({ files, concurrency: 3, timeout: FILE_MS_MAX, testSkipPatterns })) {
    if (type === "test:stderr") process.stderr.write(data.message);
    if (type === "test:pass") counts[judgePass(data.name, data.skip)] += 1;
    // A suite repeats the failures of its tests.
    if (type !== "test:fail" || Reflect.get(data.details.error, "failureType") === "subtestsFailed") continue;
    const failure = inspect(data.details.error.cause ?? data.details.error, { breakLength: Number.POSITIVE_INFINITY });
    const change = INTENDED_CHANGES.find(({ test, fails }) => data.name.startsWith(test) && fails.test(failure));
    console.log(
      change === undefined
        ? `✖ ${relative(".", data.file ?? "")}: ${data.name}\n${failure}\n`
        : `- ${data.name}: ${change.reason}`,
    );
    counts[change === undefined ? "failed" : "changed"] += 1;
  }
}

function judgePass(name: string, skip: string | boolean | undefined): keyof Counts {
  if (skip === undefined) return "passed";
  console.log(`skipped: ${name}: ${skip}`);
  return "skipped";
}
