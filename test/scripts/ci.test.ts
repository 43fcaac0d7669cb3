import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { SUITES } from "../../scripts/suite/suites.ts";

const skip = spawnSync("bash", ["-c", "true"]).status !== 0 && "needs bash";

/**
 * Runs a script with functions that print the commands instead of running them. A command that contains `failing`
 * fails. `beforeCommand` runs before each command, and reaches the standard error of the whole run as descriptor 3.
 */
function runScript(script: string, args: string[], failing = "nothing", beforeCommand = ":") {
  const stubs = `exec 3>&2
    stub() { ${beforeCommand}; echo "$* "; [[ "$*" != *"${failing}"* ]]; }
    for name in npm node bash; do eval "$name() { stub $name \\"\\$@\\"; }"; done
    for name in apt_install $(compgen -A function install_); do eval "$name() { :; }"; done`;
  const stubbed = script.replace(
    "source .ci/install.sh",
    (line) => `${line}
${stubs}`,
  );
  return spawnSync("bash", ["-c", stubbed, ".ci/run", ...args], { encoding: "utf8" });
}

const run = (args: string[] = [], failing?: string, beforeCommand?: string) =>
  runScript(readFileSync(".ci/run", "utf8"), args, failing, beforeCommand);

const runSuite = (args: string[], failing?: string) =>
  runScript(
    `${readFileSync(".ci/suites.sh", "utf8")}
run_suite "$@"`,
    args,
    failing,
  );

test("every run has the checks, the tests, a slice of each simulation and a client of each protocol", { skip }, () => {
  const { status, stdout } = run();
  assert.equal(status, 0);
  assert.match(stdout, /^npm run check .*^npm test -- --all $/ms);
  for (const protocol of ["kafka", "amqp", "mqtt", "rocketmq"])
    assert.match(stdout, new RegExp(`^node test/${protocol}-clients/.*--only`, "m"));
  assert.match(stdout, /^npm run sim .*--separately --queues /m);
  assert.match(stdout, /^npm run sim -- --mixed /m);
});

test("there are at most eight suites, and each part runs a command", { skip }, () => {
  assert.ok(SUITES.length <= 8);
  for (const { name, parts } of SUITES) {
    for (const part of parts.length === 0 ? [""] : parts) {
      const { status, stdout } = runSuite([name, part]);
      assert.equal(status, 0, `${name} ${part}`);
      assert.match(stdout, /^(node|npm|bash) /);
    }
  }
});

test("a step that fails ends the run with its time", { skip }, () => {
  const { status, stdout } = run([], "--seeds 1..4");
  assert.equal(status, 1);
  assert.match(stdout, /\d s {2}checks\n +\d+ s {2}simulation_slices: FAILED\n/);
  assert.doesNotMatch(stdout, /--rocketmq|npm test/);
});

test("a failure of the real clients in the background ends the run before the tests, with their output", {
  skip,
}, () => {
  const { status, stdout } = run([], "amqp-clients");
  assert.equal(status, 1);
  assert.match(stdout, /== real_clients\nnode test.kafka-clients.*\nnode test.amqp-clients.*\n\n== times/);
  assert.match(stdout, /\d s {2}real_clients: FAILED\n/);
});

test("a failed check ends the real clients, which have started beside it", { skip }, () => {
  const { status, stdout, stderr } = run(
    [],
    "run check",
    `case "$*" in
      *kafka-clients*) sh -c 'echo started; sleep 60; echo survived >&3' ;;
      *check) until [ -s "$background_output" ]; do sleep 0.05; done ;;
    esac`,
  );
  assert.equal(status, 1);
  assert.match(stdout, /\d s {2}checks: FAILED\n/);
  assert.doesNotMatch(stderr, /survived/);
});

test("a named step runs alone, and a suite is no step", { skip }, () => {
  assert.deepEqual(run(["checks"]).stdout.match(/^npm .*/gm), ["npm run check "]);
  const { status, stdout, stderr } = run(["checks", "faults"]);
  assert.deepEqual([status, stdout], [2, ""]);
  assert.match(stderr, /there is no step or option faults\n.*npm run suite/s);
});

test("a suite gets its options, or refuses them", { skip }, () => {
  assert.match(runSuite(["clients", "amqp", "--only", "pika"]).stdout, /^node \S+ --install --only pika $/m);
  assert.match(runSuite(["mutants", "storage", "--seeds=5"]).stdout, /mutants.ts --part=storage --seeds=5 $/m);
  assert.match(runSuite(["soak", ""]).stdout, /^node \S+ --minutes=60 $/m);
  assert.match(runSuite(["soak", "", "--minutes", "5"]).stdout, /^node \S+ --minutes 5 $/m);
  for (const [args, message] of [
    [["packages", "installed", "--quick"], /packages installed has no options, but got --quick/],
    [["clients", "", "--only", "pika"], /use npm run suite clients PART -- --only pika/],
  ] as const) {
    const { status, stdout, stderr } = runSuite([...args]);
    assert.deepEqual([status, stdout], [2, ""]);
    assert.match(stderr, message);
  }
});

test("the chosen seeds all run after a failure, which fails the part", { skip }, () => {
  const { status, stdout } = runSuite(["simulation", "chosen"], "found");
  assert.equal(status, 1);
  assert.match(stdout, /--tiers --jobs/);
});
