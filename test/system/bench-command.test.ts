import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { InProcessCluster } from "../support/in-process-cluster.js";
import { ReusedQuire } from "../support/reused-quire.js";
import type { QuireResult } from "../support/run-quire.js";
import { until } from "../support/until.js";

interface Quantiles {
  readonly samples: number;
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

interface Phase {
  readonly name: string;
  readonly seconds: number;
  readonly acknowledged: { readonly recordsPerSecond: number; readonly megabytesPerSecond: number } | null;
  readonly consumed: { readonly recordsPerSecond: number; readonly megabytesPerSecond: number } | null;
  readonly acknowledgementMs: Quantiles | null;
  readonly endToEndMs: Quantiles | null;
  readonly processes: readonly Readonly<Record<string, number | string | null>>[];
}

interface Result {
  readonly mode: string;
  readonly conditions: Readonly<Record<string, unknown>>;
  readonly options: Readonly<Record<string, unknown>>;
  readonly phases: readonly Phase[];
  readonly totals: { readonly acknowledged: number; readonly consumed: number; readonly missing: number; readonly failed: number };
  readonly figures: Readonly<Record<string, number | readonly number[] | null>>;
}

const BROKERS = ["broker 1", "broker 2", "broker 3"];

const commands = new ReusedQuire();
after(() => commands.close());

const bench = (args: string, folder = tmpdir()): Promise<QuireResult> => commands.run(["bench", ...args.split(" ")], { environment: { TMPDIR: folder } });

/** Runs a benchmark with its own cluster. It must succeed and remove its files. */
async function result(args: string): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), "quire-bench-test-"));
  try {
    const { code, stdout, stderr } = await bench(`${args} --json`, folder);
    assert.equal(code, 0, stderr);
    assert.deepEqual(
      readdirSync(folder).filter((name) => name.startsWith("quire-")),
      [],
    );
    const found = JSON.parse(stdout) as Result;
    assert.deepEqual([found.totals.failed, found.totals.missing], [0, 0]);
    for (const phase of found.phases) isPlausible(phase);
    return found;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function isPlausible({ seconds, acknowledgementMs, endToEndMs, processes }: Phase): void {
  assert.ok(seconds > 0 && seconds < 200);
  for (const latency of [acknowledgementMs, endToEndMs]) {
    if (latency === null) continue;
    const { p50, p99, p999, max, samples } = latency;
    assert.ok(0 < p50 && p50 <= p99 && p99 <= p999 && p999 <= max && max < 100_000 && samples > 0, JSON.stringify(latency));
  }
  for (const { name, cpuSeconds, peakBytes, residentBytes, loopDelayMsP99 } of processes) {
    assert.ok(Number(cpuSeconds) >= 0 && Number(cpuSeconds) < seconds * 16, `${name} took ${cpuSeconds} s of CPU in ${seconds} s`);
    assert.ok(Number(residentBytes) > 20e6 && Number(peakBytes) >= Number(residentBytes) * 0.9 && Number(peakBytes) < 2e9, `${name}: ${peakBytes} bytes`);
    assert.ok(Number(loopDelayMsP99) >= 0);
  }
}

const only = <T>(list: readonly T[]): T => {
  assert.equal(list.length, 1);
  return list[0] as T;
};
const namesOf = ({ processes }: Phase): unknown[] => processes.map(({ name }) => name).sort();
const named = ({ processes }: Phase, name: string) => processes.find((each) => each["name"] === name) ?? {};

test("end-to-end: both sides count the same records, and each process reports its use of the machine", async () => {
  const { mode, conditions, options, phases, totals } = await result("end-to-end --cluster 3 --rate 2000 --duration 2s --warm-up 200ms --consumers 2");
  const phase = only(phases);
  assert.deepEqual([mode, options["partitions"], typeof conditions["cores"]], ["end-to-end", 6, "number"]);
  for (const name of Object.keys(options)) assert.match(name, /^[a-z][a-z-]+$/);
  assert.deepEqual(namesOf(phase), [...BROKERS, "consumer 1", "consumer 2", "producer 1"]);
  assert.ok(totals.acknowledged > 0);
  assert.equal(totals.consumed, totals.acknowledged);
  const { acknowledged, consumed } = phase;
  assert.ok(acknowledged !== null && consumed !== null && acknowledged.recordsPerSecond > 0 && consumed.recordsPerSecond > 0);
  assert.ok(Math.abs(acknowledged.megabytesPerSecond - acknowledged.recordsPerSecond / 1e4) < 1e-6, "a record has 100 bytes");
  assert.ok(phase.acknowledgementMs !== null && phase.endToEndMs !== null);
  for (const broker of BROKERS) {
    const { syncsPerSecond, messagesPerSecond, bytesPerMessage, cpuSecondsPerGigabyte } = named(phase, broker);
    assert.ok(Number(syncsPerSecond) > 0 && Number(messagesPerSecond) > 0 && Number(bytesPerMessage) > 5 && Number(cpuSecondsPerGigabyte) > 0);
  }
  assert.equal(named(phase, "producer 1")["syncsPerSecond"], 0);
  assert.ok(Number(named(phase, "producer 1")["bytesPerMessage"]) > 100);
});

test("latency: measures acknowledgements and end-to-end times of producers in several processes", async () => {
  const { phases, totals } = await result("latency --cluster 1 --rate 100 --duration 2s --warm-up 200ms --producers 3 --processes 2 --keys 50");
  const phase = only(phases);
  assert.deepEqual(namesOf(phase), ["broker 1", "consumer 1", "producer 1", "producer 2"]);
  const { acknowledged, acknowledgementMs, endToEndMs } = phase;
  assert.ok(acknowledged !== null && acknowledged.recordsPerSecond > 0, JSON.stringify(acknowledged));
  assert.ok(acknowledgementMs !== null && endToEndMs !== null && acknowledgementMs.samples > 0 && endToEndMs.samples > 0);
  assert.equal(totals.consumed, totals.acknowledged);
});

test("produce with one record at a time: counts an answer for each record, and writes the requested profiles", async () => {
  const profiles = mkdtempSync(join(tmpdir(), "quire-profiles-"));
  try {
    const { phases, totals } = await result(
      `produce --cluster 1 --producers 2 --under-way 1 --record-bytes 1KiB --duration 1s --warm-up 0ms --profile ${profiles}`,
    );
    const { acknowledgementMs, consumed, acknowledged } = only(phases);
    assert.ok(acknowledgementMs !== null && acknowledged !== null && consumed === null);
    assert.ok(totals.acknowledged >= acknowledgementMs.samples);
    assert.deepEqual(readdirSync(profiles).sort(), ["broker-1-measured.cpuprofile", "producer-1-measured.cpuprofile"]);
    const profile = JSON.parse(readFileSync(join(profiles, "broker-1-measured.cpuprofile"), "utf8")) as { nodes: unknown[] };
    assert.ok(profile.nodes.length > 10);
  } finally {
    rmSync(profiles, { recursive: true, force: true });
  }
});

test("consume: reads all prepared records from disk while producers write", async () => {
  const { phases, totals, figures } = await result("consume --cluster 1 --cold --bytes 2MB --rate 300 --duration 1s --warm-up 200ms --record-bytes 1KiB");
  const [before, reading] = phases;
  assert.deepEqual(
    phases.map(({ name }) => name),
    ["before", "reading"],
  );
  assert.ok(before?.consumed === null && before.acknowledged !== null && reading !== undefined && reading.consumed !== null && reading.acknowledged !== null);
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
  const { phases, figures } = await result("catch-up --down 1s --duration 200ms --warm-up 200ms --rate 50 --record-bytes 24KiB");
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

test("partitions: measures the cost of idle partitions, and of a load on all of them", async () => {
  const { phases, figures, totals } = await result("partitions --cluster 1 --partitions 30 --settle 200ms --duration 500ms --warm-up 200ms --rate 100");
  assert.deepEqual(
    phases.map(({ name }) => name),
    ["without the topic", "idle", "measured"],
  );
  assert.ok(Number(figures["createMs"]) > 0 && Number(figures["idleCpuShareMax"]) >= 0);
  assert.equal(typeof figures["residentBytesPerPartition"], "number");
  assert.ok(totals.acknowledged > 0);
});

test("on an existing cluster, a benchmark prints a table without figures of the brokers, and removes its topic", async () => {
  await using cluster = await InProcessCluster.start({ brokers: 1 });
  const brokers = `--brokers ${cluster.addresses.join(",")}`;
  const { code, stdout, stderr } = await bench(`end-to-end --rate 100 --duration 500ms --warm-up 200ms --partitions 2 ${brokers}`);
  assert.equal(code, 0, stderr);
  assert.match(stdout, /^MEASURED \(\d.* S\) +RECORDS\/S +MB\/S +P50 MS/m);
  assert.match(stdout, /^producer 1 /m);
  assert.doesNotMatch(stdout, /^broker/m);
  assert.match(stdout, /In total: [\d,]+ records acknowledged, [\d,]+ records consumed\./);
  const quire = await cluster.connect();
  assert.deepEqual(await quire.topics(), []);
});

test("impossible options are refused before a broker starts, and an interrupted run removes its files", async () => {
  const wrong = await bench("failover --brokers 127.0.0.1:1");
  assert.deepEqual([wrong.code, wrong.stdout], [2, ""]);
  assert.match(wrong.stderr, /starts its own/);
  const folder = mkdtempSync(join(tmpdir(), "quire-bench-test-"));
  try {
    const running = bench(`produce --cluster 1 --data ${folder} --duration 10min`);
    await until(() => readdirSync(folder).some((name) => existsSync(join(folder, name, "broker-1.log"))), "the broker has files to remove");
    commands.signal("SIGINT");
    const interrupted = await running;
    assert.deepEqual([interrupted.code, interrupted.stderr], [130, "quire: interrupted\n"]);
    assert.deepEqual(readdirSync(folder), []);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

/** The records of a broker are in its journal or, if a busy machine has made their batches large, in its segments. */
function recordBytesOf(broker: string): number {
  const namesIn = (folder: string): string[] => (existsSync(folder) ? readdirSync(folder).map((name) => join(folder, name)) : []);
  const files = [
    ...namesIn(join(broker, "journal")),
    ...namesIn(join(broker, "logs"))
      .filter((each) => /\d-\d+$/.test(each))
      .flatMap(namesIn),
  ];
  return files.reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0);
}

test("a benchmark removes the files of a killed one, and reports a broker that ends during the run", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quire-bench-test-"));
  try {
    const { pid = 0 } = spawnSync(process.execPath, ["-e", ""]);
    const kept = join(folder, `quire-bench-elsewhere-${pid}-a`);
    for (const left of [kept, join(folder, `quire-bench-${hostname()}-${pid}-a`), join(folder, `quire-bench-${hostname()}-${process.pid}-a`)]) mkdirSync(left);
    const running = bench(`produce --cluster 3 --data ${folder} --duration 4s --warm-up 0ms --rate 20 --record-bytes 64KiB`);
    const withRecords = (): string | undefined =>
      readdirSync(folder)
        .map((name) => join(folder, name, "broker-3"))
        .find((each) => existsSync(join(each, "broker.pid")) && recordBytesOf(each) > 300_000);
    await until(() => withRecords() !== undefined, "broker 3 has received records");
    process.kill(Number.parseInt(readFileSync(join(withRecords() ?? "", "broker.pid"), "utf8"), 10), "SIGKILL");
    const { code, stderr } = await running;
    assert.equal(code, 1, stderr);
    assert.match(stderr, /Broker 3 ended with SIGKILL during the benchmark/);
    assert.deepEqual(readdirSync(folder).sort(), [basename(kept), `quire-bench-${hostname()}-${process.pid}-a`].sort());
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

test("end-to-end without acknowledgements: records in flight at the end of the producers do not count as missing", async () => {
  await using cluster = await InProcessCluster.start();
  await cluster.untilComplete();
  const { totals } = await result(`end-to-end --acks none --record-bytes 1KiB --duration 300ms --warm-up 0ms --brokers ${cluster.addresses.join()}`);
  assert.ok(totals.acknowledged > 0);
  assert.deepEqual([totals.missing, totals.failed], [0, 0]);
});
