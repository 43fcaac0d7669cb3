import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";

const skip = spawnSync("bash", ["-c", "git rev-parse HEAD"]).status !== 0 && "needs bash and a git clone";

const RUN = `set -euo pipefail
source .ci/steps.sh
npm() { :; }
node() { :; }
suite slow src ':!src/console' docs/manual.md
slow() {
  \${SLOW-true}
  echo "slow ended"
}
before_release() { echo "thorough: $QUIRE_THOROUGH"; }
tests() { echo "tests ended"; }
run_steps "$@"
`;

/** A project with one slow suite. */
function project(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "quire-ci-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const write = (file: string, text: string) => {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  };
  for (const file of ["src/a.ts", "docs/manual.md", "package-lock.json"]) write(file, "first");
  write(".ci/run", RUN);
  cpSync(".ci/steps.sh", join(folder, ".ci/steps.sh"));
  spawnSync("git", ["init"], { cwd: folder });
  const run = (args: string[] = [], env = {}) => spawnSync("bash", [".ci/run", ...args], { cwd: folder, env: { ...process.env, ...env }, encoding: "utf8" });
  return { folder, write, run, runsSlow: () => run().stdout.includes("slow ended") };
}

test("a slow suite runs again only after a change of its files or commands", { skip }, (t) => {
  const { folder, write, runsSlow } = project(t);
  assert.deepEqual([runsSlow(), runsSlow()], [true, false]);
  for (const file of ["src/README.md", "src/console/page.ts", "docs/other.md"]) write(file, "second");
  assert.equal(runsSlow(), false);
  for (const file of ["src/a.ts", "src/new.ts", "docs/manual.md", "package-lock.json"]) {
    write(file, "second");
    assert.equal(runsSlow(), true, file);
  }
  renameSync(join(folder, "src/new.ts"), join(folder, "src/renamed.ts"));
  assert.equal(runsSlow(), true);
  write(".ci/run", RUN.replace("SLOW-true", "SLOW-:"));
  assert.deepEqual([runsSlow(), runsSlow()], [true, false]);
});

test("a suite that fails ends the run with its time, and neither it nor one that skips a part is noted as passed", { skip }, (t) => {
  const { run, runsSlow } = project(t);
  const failed = run([], { SLOW: "false" });
  assert.equal(failed.status, 1);
  assert.match(failed.stdout, /\d s {2}checks\n +\d+ s {2}slow: FAILED\n/);
  assert.doesNotMatch(failed.stdout, /ended/);
  for (const line of ["skipped: all faults (needs root)", "python 2.16 skipped: needs pip", "ℹ skipped 2"]) {
    assert.match(run([], { SLOW: `echo ${line}` }).stdout, /slow is not noted as passed/, line);
  }
  assert.equal(runsSlow(), true);
});

test("a release runs the suites that have passed too", { skip }, (t) => {
  const { run } = project(t);
  run();
  assert.match(run(["--release"]).stdout, /slow ended.*thorough: 1.*tests ended/s);
});

test("a covered path without a file is an error, and the project has none", { skip }, (t) => {
  const { folder, run } = project(t);
  rmSync(join(folder, "docs"), { recursive: true });
  const { status, stderr } = run();
  assert.equal(status, 1);
  assert.match(stderr, /suite slow covers docs\/manual.md, which has no file/);
  const listed = spawnSync("bash", [".ci/run", "--list"], { encoding: "utf8" });
  assert.equal(listed.status, 0, listed.stderr);
});
