/** The benchmarks in which brokers end and start again. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempDisposableSync, readdirSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { runQuire } from "../support/run-quire.ts";
import { commands, namesOf, only, result } from "./run-bench.ts";

after(() => commands.close());

test("consume: reads all prepared records from disk while producers write", async () => {
  const { phases, totals, figures } = await result(
    "consume --cluster 1 --cold --bytes 2MB --rate 100 --duration 1s --warm-up 500ms --record-bytes 1KiB",
  );
  const [before, reading] = phases;
  assert.deepEqual(
    phases.map(({ name }) => name),
    ["before", "reading"],
  );
  assert.ok(
    before?.consumed === null &&
      before.acknowledged !== null &&
      reading !== undefined &&
      reading.consumed !== null &&
      reading.acknowledged !== null,
  );
  assert.ok(totals.consumed * 1024 >= 2e6 && totals.acknowledged > totals.consumed);
  assert.ok(Number(figures["readSeconds"]) > 0 && Number(figures["fillMegabytesPerSecond"]) > 0);
});

test("failover: reports the pause after each kill, and the producer loses no record", async () => {
  const { phases, figures, totals } = await result("failover --rounds 1 --duration 3s --warm-up 200ms --rate 50");
  assert.equal(only(phases).processes.length, 3, "two brokers and a producer are left");
  const pause = Number(figures["longestPauseMsMax"]);
  assert.ok(pause > 50 && pause < 60_000, `${pause} ms`);
  assert.deepEqual(figures["longestPausesMs"], [pause]);
  assert.ok(totals.acknowledged > 0);
});

test("recovery: measures the start of a broker with a large log, after a stop and after a kill", async () => {
  const { phases, figures } = await result("recovery --cluster 1 --bytes 2MB --record-bytes 1KiB");
  assert.ok(Number(figures["logBytes"]) > 2e6);
  for (const how of ["stopped", "killed"]) {
    const [listensMs, wholeMs] = [Number(figures[`${how}ListensMs`]), Number(figures[`${how}WholeMs`])];
    assert.ok(listensMs > 0 && listensMs <= wholeMs, `${how}: ${listensMs} and ${wholeMs} ms`);
  }
  assert.deepEqual(namesOf(only(phases)), ["broker 1"]);
});

test("catch-up: measures until a follower that was down has all records", async () => {
  const { phases, figures } = await result(
    "catch-up --down 1s --duration 200ms --warm-up 200ms --rate 10 --record-bytes 128KiB",
  );
  assert.deepEqual(
    phases.map(({ name, processes }) => [name, processes.length]),
    [
      ["before", 4],
      ["down", 3],
      ["catching up", 4],
    ],
  );
  assert.ok(Number(figures["caughtUpMs"]) >= 0);
});

test("a benchmark removes the files of a killed one, and reports a broker that ends during the run", async () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "quire-bench-test-"));
  const folder = temporary.path;
  const { pid = 0 } = spawnSync(process.execPath, ["-e", ""]);
  const kept = join(folder, `quire-bench-elsewhere-${pid}-a`);
  for (const left of [
    kept,
    join(folder, `quire-bench-${hostname()}-${pid}-a`),
    join(folder, `quire-bench-${hostname()}-${process.pid}-a`),
  ])
    mkdirSync(left);
  const environment = { NODE_OPTIONS: `--import=${new URL("kill-in-phase-program.ts", import.meta.url)}` };
  const { code, stderr } = await runQuire(
    `bench produce --cluster 3 --data ${folder} --duration 200ms --warm-up 0ms --rate 20`.split(" "),
    { environment },
  );
  assert.equal(code, 1, stderr);
  assert.match(stderr, /Broker 3 ended with SIGKILL during the benchmark/);
  assert.deepEqual(readdirSync(folder).sort(), [basename(kept), `quire-bench-${hostname()}-${process.pid}-a`].sort());
});
