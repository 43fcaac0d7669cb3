import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { SUITES } from "../../scripts/suite/suites.ts";

const skip = spawnSync("bash", ["-c", "git --version"]).status !== 0 && "needs bash and git";
const PROGRAM = resolve("scripts/suite/main.ts");
/** Notes its arguments, and then does what the file dist/SUITE says. */
const CI_RUN = `name=\${1-ci}
echo $name $TEST_THOROUGH >> dist/calls
[ ! -e "dist/$name" ] || source "dist/$name"`;

/** A repository whose suites are stubs. */
function project(t: TestContext) {
  const cwd = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: process.env["PATH"] };
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=t", "-c", "user.email=t@example.com", ...args], { cwd, env, stdio: "pipe" });
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  };
  const commit = (path: string, text: string) => {
    write(path, text);
    git("add", "--all");
    git("commit", "--message", path);
  };
  git("init");
  for (const path of ["src/a", "proto/a", "python/a", "package-lock.json", "dist/a"]) write(path, "");
  write(".gitignore", "dist");
  commit(".ci/run", CI_RUN);
  const suite = (...args: string[]) => {
    const calls = join(cwd, "dist/calls");
    rmSync(calls, { force: true });
    const ended = spawnSync(process.execPath, [PROGRAM, ...args], { cwd, env, encoding: "utf8" });
    return { ...ended, calls: existsSync(calls) ? readFileSync(calls, "utf8").trim().split("\n") : [] };
  };
  return { write, commit, suite, release: (...names: string[]) => suite("--release", ...names) };
}

test("a release runs CI and every suite, most with more cases, and resumes after an interruption", { skip }, (t) => {
  const { write, release } = project(t);
  write("dist/faults", "kill $$");
  const first = release();
  assert.deepEqual([first.status, first.calls[0], first.calls.at(-1)], [1, "ci", "faults 1"]);
  assert.match(first.stdout, /^\| ci \| \w{9} \| \d+ s \| passed \|$.*^\| faults \| {2}\| {2}\| not run \|$/ms);

  write("dist/faults", "");
  const second = release();
  assert.deepEqual([second.status, second.calls[0]], [0, "faults 1"]);
  assert.match(second.stdout, /\| (\d+) of \1 passed \|/);
  const called = new Set([...first.calls, ...second.calls]);
  assert.deepEqual(called, new Set(["ci", ...SUITES.map(({ name }) => (name === "heavy" ? name : `${name} 1`))]));
  assert.deepEqual(release().calls, []);
});

test("a failed suite runs again only on another commit, and a new source voids all results", { skip }, (t) => {
  const { write, commit, release } = project(t);
  const both = () => release("faults", "soak");
  write("dist/faults", "exit 1");
  assert.deepEqual(both().calls, ["faults 1", "soak 1"]);

  write("dist/faults", "");
  const again = both();
  assert.deepEqual([again.status, again.calls], [1, []]);
  assert.match(again.stdout, /^\| faults .* FAILED \|$/m);

  commit("test/a", "fixed");
  const fixed = both();
  assert.deepEqual([fixed.status, fixed.calls], [0, ["faults 1"]]);

  for (const path of ["src/a", "scripts/build/a"]) {
    commit(path, "changed");
    assert.deepEqual(both().calls, ["faults 1", "soak 1"]);
  }

  release("manual");
  commit("docs/a", "changed");
  assert.deepEqual(release("faults", "manual").calls, ["manual 1"]);
});

test("a release can run one piece of a suite, and later runs only the others", { skip }, (t) => {
  const { release } = project(t);
  const { calls, stdout } = release("simulation:tiers");
  assert.equal(calls.length, 1);
  assert.match(stdout, /^\| simulation --piece tiers .* passed +\|$/m);
  assert.equal(release("simulation").calls.length, 3);
  assert.equal(release("simulation:tires").status, 2);
});

test("a suite that skips a check, or runs on changed files, has not passed", { skip }, (t) => {
  const { write, release } = project(t);
  write("dist/tiers", "echo 'skipped: minio is missing'; echo '9 passed, 0 failed, 0 skipped'");
  const skipping = release("tiers");
  assert.equal(skipping.status, 1);
  assert.match(skipping.stdout, /^\| tiers .* INCOMPLETE: 1 skipped \|$/m);

  write("dist/tiers", "echo edited > src/a");
  const edited = release("tiers");
  assert.equal(edited.status, 1);
  assert.match(edited.stderr, /the clone has changed during tiers/);
  const { status, calls, stderr } = release("tiers");
  assert.deepEqual([status, calls], [2, []]);
  assert.match(stderr, /commit or remove these changes:\n.*src\/a/);
});

test("without a name the suites are listed, and a suite ends with its own exit code", { skip }, (t) => {
  const { write, suite } = project(t);
  assert.match(suite().stdout, /^faults +\d+ {2}root$/m);
  write("dist/soak", '[ "$*" != "soak -- --minutes 5" ] || exit 7');
  assert.equal(suite("soak", "--minutes", "5").status, 7);
  const { status, stderr } = suite("sock");
  assert.equal(status, 2);
  assert.match(stderr, /there is no suite sock/);
});
