/**
 * Runs the examples and the public-API tests of each release against today's installed package.
 * `npm run suite packages last-release` installs it.
 */
import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { run } from "node:test";
import { inspect } from "node:util";
import { RELEASES, type Release, releasedVersion } from "../support/released-version.ts";
import { withoutCloud } from "../support/without-cloud.ts";
import { INTENDED_CHANGES } from "./intended-changes.ts";
import { addRelease, linkDevelopmentDependencies } from "./released-project.ts";
import { LEFT_OUT, RELEASED_TESTS } from "./released-tests.ts";

type Counts = Record<"passed" | "changed" | "leftOut" | "skipped" | "failed", number>;

const CLONE = process.cwd();
const TSC = resolve("node_modules/.bin/tsc");
/** Only ends a file that hangs. */
const FILE_MS_MAX = 600_000;

/** Returns whether tests have run, and none has failed. */
export async function runReleases(project: string, parts: readonly string[]): Promise<boolean> {
  const counts: Counts = { passed: 0, changed: 0, leftOut: 0, skipped: 0, failed: 0 };
  isolateEnvironment(project);
  linkDevelopmentDependencies(project);
  for (const release of Object.keys(RELEASES) as Release[]) {
    const tests = RELEASED_TESTS[release].filter(
      (test) => parts.length === 0 || parts.some((part) => `${release}/${test}`.includes(part)),
    );
    if (tests.length === 0) continue;
    const built = releasedVersion(release);
    if (typeof built === "string") {
      console.log(`skipped: release ${release} ${built}`);
      counts.skipped += 1;
      continue;
    }
    console.log(`release ${release}: ${tests.length} files`);
    // The tests read files of their release from the working directory.
    process.chdir(addRelease(project, release, built));
    if (tests.some((test) => test.includes("system/examples"))) counts[examplesCompile() ? "passed" : "failed"] += 1;
    await runFiles(release, tests, counts);
    process.chdir(CLONE);
  }
  const { passed, changed, leftOut, skipped, failed } = counts;
  console.log(
    `\n${passed} passed, ${changed} changed on purpose, ${leftOut} left out, ${skipped} skipped, ${failed} failed`,
  );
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

async function runFiles(release: Release, tests: readonly string[], counts: Counts): Promise<void> {
  const files = tests.map((test) => resolve(`dist/test/${test}.test.js`));
  const leftOut = LEFT_OUT[release];
  // Node runs a test if the pattern matches its name or that of an ancestor. Node 24 also tries an empty name.
  const starts = ["<root>", ...leftOut].map((name) => name.replace(/[^\w ]/g, "\\$&"));
  const others = new RegExp(`^(?!$|${starts.join("|")})`);
  for await (const { type, data } of run({ files, concurrency: 3, timeout: FILE_MS_MAX, testNamePatterns: others })) {
    if (type === "test:stderr") process.stderr.write(data.message);
    if (type === "test:pass") counts[judgePass(data.name, data.skip, leftOut)] += 1;
    // A suite repeats the failures of its tests.
    if (type !== "test:fail" || Reflect.get(data.details.error, "failureType") === "subtestsFailed") continue;
    const failure = inspect(data.details.error.cause ?? data.details.error, { breakLength: Number.POSITIVE_INFINITY });
    const change = INTENDED_CHANGES[release].find(
      ({ test, fails }) => data.name.startsWith(test) && fails.test(failure),
    );
    console.log(
      change === undefined
        ? `✖ ${release} ${relative(".", data.file ?? "")}: ${data.name}\n${failure}\n`
        : `- ${data.name}: ${change.reason}`,
    );
    counts[change === undefined ? "failed" : "changed"] += 1;
  }
}

function judgePass(name: string, skip: string | boolean | undefined, leftOut: readonly string[]): keyof Counts {
  if (skip === undefined) return "passed";
  if (leftOut.some((start) => name.startsWith(start))) return "leftOut";
  console.log(`skipped: ${name}: ${skip}`);
  return "skipped";
}
