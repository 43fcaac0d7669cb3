import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { SUITES } from "../../scripts/suite/suites.ts";

const skip = spawnSync("bash", ["-c", "true"]).status !== 0 && "needs bash";

/**
 * Runs .ci/run with functions that print the commands instead of running them. A command that contains `failing` fails.
 * `beforeCommand` runs before each command, and reaches the standard error of the whole run as descriptor 3.
 */
function run(args: string[] = [], failing = "nothing", beforeCommand = ":") {
  const stubs = `exec 3>&2
    stub() { ${beforeCommand}; echo "$* "; [[ "$*" != *"${failing}"* ]]; }
    for name in npm node bash; do eval "$name() { stub $name \\"\\$@\\"; }"; done
    for name in $(compgen -A function install_); do eval "$name() { :; }"; done`;
  const script = readFileSync(".ci/run", "utf8").replace("source .ci/install.sh", (line) => `${line}\n${stubs}`);
  return spawnSync("bash", ["-c", script, ".ci/run", ...args], { encoding: "utf8" });
}

const simulationsIn = (output: string) =>
  new Set(
    output.match(/^npm run sim .*/gm)?.flatMap((line) => line.match(/--(?!separately|coverage|only)[a-z]+/g) ?? []),
  );

test("every run has the checks, the tests, a slice of each simulation and a client of each protocol", { skip }, () => {
  const { status, stdout } = run();
  assert.equal(status, 0);
  assert.match(stdout, /^npm run check .*^npm test -- --all/ms);
  for (const protocol of ["kafka", "amqp", "mqtt", "rocketmq"])
    assert.match(stdout, new RegExp(`^node test/${protocol}-clients/.*--only`, "m"));
  assert.ok(simulationsIn(stdout).has("--queues"));
  assert.deepEqual(simulationsIn(stdout), simulationsIn(run(["simulation"]).stdout));
});

test("each listed suite has a function", { skip }, () => {
  const names = SUITES.map(({ name }) => name);
  assert.deepEqual(/long_suites=\((.*?)\)/s.exec(readFileSync(".ci/run", "utf8"))?.[1]?.trim().split(/\s+/), names);
  assert.equal(run(names).status, 0);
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

test("a named suite runs alone, and an unknown name runs nothing", { skip }, () => {
  assert.deepEqual(run(["faults"]).stdout.match(/^node test\S+/gm), ["node test/faults/run-faults.ts"]);
  const { status, stdout, stderr } = run(["faults", "fault"]);
  assert.deepEqual([status, stdout], [2, ""]);
  assert.match(stderr, /there is no step or option fault\n/);
});

test("a suite gets its options, or refuses them", { skip }, () => {
  assert.match(run(["amqp", "--", "--only", "pika"]).stdout, /^node \S+ --install --only pika $/m);
  assert.match(run(["soak"]).stdout, /^node \S+ --minutes=60 $/m);
  assert.match(run(["soak", "--", "--minutes", "5"]).stdout, /^node \S+ --minutes 5 $/m);
  assert.equal(run(["simulation", "--", "--seed", "5"], "--seed 5").status, 1);
  const { status, stdout, stderr } = run(["package", "--", "--quick"]);
  assert.equal(status, 2);
  assert.doesNotMatch(stdout, /runners/);
  assert.match(stderr, /the suite package has no options, but got --quick/);
});
