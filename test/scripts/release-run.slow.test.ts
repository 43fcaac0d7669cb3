import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { SUITES } from "../../scripts/suite/suites.ts";

const skip = spawnSync("bash", ["-c", "git --version"]).status !== 0 && "needs bash and git";
const PROGRAM = resolve("scripts/suite/main.ts");
/** Notes the suite and the part, and then does what the file dist/SUITE says. */
const SUITES_SH = `run_suite() {
  echo $1 $2 >> dist/calls
  [ ! -e "dist/$1" ] || source "dist/$1"
}`;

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
  write(".ci/suites.sh", SUITES_SH);
  commit(".ci/run", "echo ci >> dist/calls");
  const suite = (...args: string[]) => {
    const calls = join(cwd, "dist/calls");
    rmSync(calls, { force: true });
    const ended = spawnSync(process.execPath, [PROGRAM, ...args], { cwd, env, encoding: "utf8" });
    return { ...ended, calls: existsSync(calls) ? readFileSync(calls, "utf8").trim().split("\n") : [] };
  };
  return { write, commit, suite, release: (...names: string[]) => suite("--release", ...names) };
}

test("a release runs CI and every suite, and resumes after an interruption", { skip }, (t) => {
  const { write, release } = project(t);
  write("dist/model", "kill $$");
  const first = release();
  assert.deepEqual([first.status, first.calls[0], first.calls.at(-1)], [1, "ci", "model"]);
  assert.match(first.stdout, /^\| ci \| \w{9} \| \d+ s \| passed \|$.*^\| model \| {2}\| {2}\| not run \|$/ms);

  write("dist/model", "");
  const second = release();
  assert.deepEqual([second.status, second.calls[0]], [0, "model"]);
  assert.match(second.stdout, /\| (\d+) of \1 passed \|/);
  const titles = SUITES.flatMap(({ name, parts }) =>
    parts.length === 0 ? name : parts.map((part) => `${name} ${part}`),
  );
  const called = new Set([...first.calls, ...second.calls]);
  assert.deepEqual(called, new Set(["ci", ...titles]));
  assert.deepEqual(release().calls, []);
});

test("a failed suite runs again only on another commit, and a new source voids all results", { skip }, (t) => {
  const { write, commit, release } = project(t);
  const both = () => release("model", "soak");
  write("dist/model", "exit 1");
  assert.deepEqual(both().calls, ["model", "soak"]);

  write("dist/model", "");
  const again = both();
  assert.deepEqual([again.status, again.calls], [1, []]);
  assert.match(again.stdout, /^\| model .* FAILED \|$/m);

  commit("test/a", "fixed");
  const fixed = both();
  assert.deepEqual([fixed.status, fixed.calls], [0, ["model"]]);

  for (const path of ["src/a", "scripts/build/a"]) {
    commit(path, "changed");
    assert.deepEqual(both().calls, ["model", "soak"]);
  }

  release("packages:manual");
  commit("docs/a", "changed");
  assert.deepEqual(release("model", "packages:manual").calls, ["packages manual"]);
});

test("a release can run one part of a suite, and later runs only the others", { skip }, (t) => {
  const { release } = project(t);
  const { calls, stdout } = release("simulation:mixed");
  assert.equal(calls.length, 1);
  assert.match(stdout, /^\| simulation mixed .* passed +\|$/m);
  assert.equal(release("simulation").calls.length, 3);
  assert.equal(release("simulation:mixes").status, 2);
});

test("a suite that skips a check, or runs on changed files, has not passed", { skip }, (t) => {
  const { write, release } = project(t);
  write("dist/bench", "echo 'skipped: minio is missing'; echo '9 passed, 0 failed, 0 skipped'");
  const skipping = release("bench");
  assert.equal(skipping.status, 1);
  assert.match(skipping.stdout, /^\| bench .* INCOMPLETE: 1 skipped \|$/m);

  write("dist/bench", "echo edited > src/a");
  const edited = release("bench");
  assert.equal(edited.status, 1);
  assert.match(edited.stderr, /the clone has changed during bench/);
  const { status, calls, stderr } = release("bench");
  assert.deepEqual([status, calls], [2, []]);
  assert.match(stderr, /commit or remove these changes:\n.*src\/a/);
});

test("without a name the suites are listed, and a suite ends with its own exit code", { skip }, (t) => {
  const { write, suite } = project(t);
  assert.match(suite().stdout, /^faults +\d+ {2}root, micromamba$/m);
  write("dist/soak", '[ "$*" != "soak  --minutes 5" ] || exit 7');
  assert.equal(suite("soak", "--minutes", "5").status, 7);
  const { status, stderr } = suite("sock");
  assert.equal(status, 2);
  assert.match(stderr, /there is no suite sock/);
});

test("a suite runs all its parts although one fails, and a part runs alone with its options", { skip }, (t) => {
  const { write, suite } = project(t);
  write("dist/faults", 'echo "got $*"; [ "$2" != tiers ]');
  const all = suite("faults");
  assert.deepEqual([all.status, all.calls], [1, ["faults tiers", "faults brokers"]]);
  assert.match(all.stdout, / s {2}faults tiers: FAILED\n +\d+ s {2}faults brokers\n/);
  const one = suite("faults", "brokers", "--keep");
  assert.deepEqual([one.status, one.stdout], [0, "got faults brokers --keep\n"]);
  const wrong = suite("faults", "tires");
  assert.deepEqual([wrong.status, wrong.calls], [2, []]);
});
