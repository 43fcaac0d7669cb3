import assert from "node:assert/strict";
import { existsSync, mkdtempDisposableSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { InProcessCluster, STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { until } from "../support/until.ts";
import { bench, commands, named, namesOf, only, result } from "./run-bench.ts";

const BROKERS = ["broker 1", "broker 2", "broker 3"];

after(() => commands.close());

test("end-to-end: both sides count the same records, and each process reports its use of the machine", async () => {
  const { mode, conditions, options, phases, totals } = await result(
    "end-to-end --cluster 3 --rate 200 --duration 3s --warm-up 1s --consumers 2",
  );
  const phase = only(phases);
  assert.deepEqual([mode, options["partitions"], typeof conditions["cores"]], ["end-to-end", 6, "number"]);
  for (const name of Object.keys(options)) assert.match(name, /^[a-z][a-z-]+$/);
  assert.deepEqual(namesOf(phase), [...BROKERS, "consumer 1", "consumer 2", "producer 1"]);
  assert.ok(totals.acknowledged > 0);
  assert.equal(totals.consumed, totals.acknowledged);
  const { acknowledged, consumed } = phase;
  assert.ok(
    acknowledged !== null && consumed !== null && acknowledged.recordsPerSecond > 0 && consumed.recordsPerSecond > 0,
  );
  assert.ok(
    Math.abs(acknowledged.megabytesPerSecond - acknowledged.recordsPerSecond / 1e4) < 1e-6,
    "a record has 100 bytes",
  );
  assert.ok(phase.acknowledgementMs !== null && phase.endToEndMs !== null);
  for (const broker of BROKERS) {
    const { syncsPerSecond, messagesPerSecond, bytesPerMessage, cpuSecondsPerGigabyte } = named(phase, broker);
    assert.ok(
      Number(syncsPerSecond) > 0 &&
        Number(messagesPerSecond) > 0 &&
        Number(bytesPerMessage) > 5 &&
        Number(cpuSecondsPerGigabyte) > 0,
    );
  }
  assert.equal(named(phase, "producer 1")["syncsPerSecond"], 0);
  assert.ok(Number(named(phase, "producer 1")["bytesPerMessage"]) > 100);
});

test("latency: measures acknowledgements and end-to-end times of producers in several processes", async () => {
  const { phases, totals } = await result(
    "latency --cluster 1 --rate 100 --duration 2s --warm-up 1s --producers 3 --processes 2 --keys 50",
  );
  const phase = only(phases);
  assert.deepEqual(namesOf(phase), ["broker 1", "consumer 1", "producer 1", "producer 2"]);
  const { acknowledged, acknowledgementMs, endToEndMs } = phase;
  assert.ok(acknowledged !== null && acknowledged.recordsPerSecond > 0, JSON.stringify(acknowledged));
  assert.ok(
    acknowledgementMs !== null && endToEndMs !== null && acknowledgementMs.samples > 0 && endToEndMs.samples > 0,
  );
  assert.equal(totals.consumed, totals.acknowledged);
});

test("a phase lasts until a record is acknowledged and consumed, even if the first one is due after the duration", async () => {
  await using cluster = await InProcessCluster.start({ brokers: 1 });
  const { phases } = await result(
    `end-to-end --rate 1 --duration 100ms --warm-up 0ms --partitions 1 --brokers ${cluster.addresses.join()}`,
  );
  const { acknowledged, consumed, acknowledgementMs, endToEndMs } = only(phases);
  assert.ok(Number(acknowledged?.recordsPerSecond) > 0 && Number(consumed?.recordsPerSecond) > 0);
  assert.ok(acknowledgementMs !== null && endToEndMs !== null);
});

test("produce with one record at a time: counts an answer for each record, and writes the requested profiles", async () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "quire-profiles-"));
  const profiles = temporary.path;
  const { phases, totals } = await result(
    `produce --cluster 1 --producers 2 --under-way 1 --record-bytes 1KiB --duration 1s --warm-up 500ms --profile ${profiles}`,
  );
  const { acknowledgementMs, consumed, acknowledged } = only(phases);
  assert.ok(acknowledgementMs !== null && acknowledged !== null && consumed === null);
  assert.ok(totals.acknowledged >= acknowledgementMs.samples);
  assert.deepEqual(readdirSync(profiles).sort(), ["broker-1-measured.cpuprofile", "producer-1-measured.cpuprofile"]);
  const profile = JSON.parse(readFileSync(join(profiles, "broker-1-measured.cpuprofile"), "utf8")) as {
    nodes: unknown[];
  };
  assert.ok(profile.nodes.length > 10);
});

test("partitions: measures the cost of idle partitions, and of a load on all of them", async () => {
  const { phases, figures, totals } = await result(
    "partitions --cluster 1 --partitions 30 --settle 200ms --duration 500ms --warm-up 200ms --rate 100",
  );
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
  const { code, stdout, stderr } = await bench(
    `end-to-end --rate 100 --duration 500ms --warm-up 200ms --partitions 2 ${brokers}`,
  );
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
  using temporary = mkdtempDisposableSync(join(tmpdir(), "quire-bench-test-"));
  const folder = temporary.path;
  const running = bench(`produce --cluster 1 --data ${folder} --duration 10min`);
  await until(
    () => readdirSync(folder).some((name) => existsSync(join(folder, name, "broker-1.log"))),
    "the broker has files to remove",
  );
  commands.signal("SIGINT");
  const interrupted = await running;
  assert.deepEqual([interrupted.code, interrupted.stderr], [130, "quire: interrupted\n"]);
  assert.deepEqual(readdirSync(folder), []);
});

test("end-to-end without acknowledgements: records in flight at the end of the producers do not count as missing", async () => {
  await using cluster = await InProcessCluster.start({ flags: STEADY_LEADERS });
  await cluster.untilComplete();
  const { totals } = await result(
    `end-to-end --acks none --record-bytes 1KiB --duration 300ms --warm-up 0ms --brokers ${cluster.addresses.join()}`,
  );
  assert.ok(totals.acknowledged > 0);
  assert.deepEqual([totals.missing, totals.failed], [0, 0]);
});
