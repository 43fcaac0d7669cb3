import assert from "node:assert/strict";
import { test } from "node:test";
import { figureOutcome, outcomeOf, page } from "../../scripts/bench/results-page.js";
import { type Run, rows } from "../../scripts/bench/rows.js";
import type { NamedPhase } from "../../src/cli/bench/result.js";

const SCALE = { share: 1, halfRate: 30_000, mayDropCaches: false };
const rate = (recordsPerSecond: number) => ({ recordsPerSecond, megabytesPerSecond: recordsPerSecond / 1e4 });

function runOf(consumed: number, baseline: number, failed = 0): Run {
  const broker = { name: "broker 1", cpuSeconds: 1, cpuShare: 0.5, cpuSecondsPerGigabyte: undefined, peakBytes: 200e6, residentBytes: 1 };
  const measured: NamedPhase = {
    name: "measured",
    seconds: 10,
    acknowledged: rate(consumed),
    consumed: rate(consumed),
    acknowledgementMs: { samples: 1, p50: 1, p99: 2, p999: 3, max: 4 },
    endToEndMs: undefined,
    processes: [{ ...broker, syncsPerSecond: 10, messagesPerSecond: 5, bytesPerMessage: 1_000, loopDelayMsP99: 1.25 }],
  };
  const conditions = { date: "2026-01-02T03:04:05.678Z", node: "v20.20.0", system: "Linux", processor: "some", cores: 2, memoryBytes: 2 ** 34 };
  return {
    baseline: { recordsPerSecond: baseline, megabytesPerSecond: baseline / 1e4, consumedRecordsPerSecond: baseline, acknowledgementMs: { p50: 1, p99: 1 } },
    bench: {
      mode: "end-to-end",
      conditions: { ...conditions, loadAverage: 0.5, fileSystem: "ext4" },
      options: {},
      phases: [measured],
      totals: { acknowledged: 1, consumed: 1, missing: 0, failed, firstFailure: undefined },
      figures: {},
    },
  };
}

const endToEnd = () => {
  const [row] = rows;
  assert.ok(row !== undefined);
  return row;
};

test("the share of the baseline is the median of the ratios of all pairs, not the ratio of medians", () => {
  const outcome = outcomeOf(endToEnd(), [runOf(900_000, 1_000_000), runOf(500_000, 1_000_000), runOf(1_400_000, 2_000_000)], "quire bench …");
  const of = (label: string) => outcome?.figures.find((figure) => figure.label === label);
  assert.deepEqual([of("records/s")?.median, of("records/s")?.isReached], [900_000, false]);
  assert.deepEqual([of("share of the baseline")?.median, of("share of the baseline")?.goal, of("share of the baseline")?.isReached], [0.7, "≥ 0.9", false]);
  assert.deepEqual([of("peak memory of a broker, MB")?.median, of("peak memory of a broker, MB")?.isReached], [200, true]);
  assert.equal(of("records that failed or are missing"), undefined);
});

/** A benchmark whose brokers took these processor seconds per GB. */
function benchWith(...cpus: number[]): Run["bench"] {
  const { bench } = runOf(1_000_000, 1);
  const phases = bench.phases.map((phase) => ({
    ...phase,
    processes: phase.processes.flatMap((each) => [
      ...cpus.map((cpuSecondsPerGigabyte, at) => ({ ...each, name: `broker ${at + 1}`, cpuSecondsPerGigabyte })),
      { ...each, name: "producer 1", cpuSecondsPerGigabyte: 50 },
    ]),
  }));
  return { ...bench, phases };
}

function figuresOf(name: string, run: Run, labels: readonly string[]): unknown[] {
  const row = rows.find((each) => each.name === name);
  const figures = (row && outcomeOf(row, [run], ""))?.figures ?? [];
  return labels.flatMap((label) => figures.filter((figure) => figure.label.startsWith(label)).map(({ median, isReached }) => [median, isReached]));
}

test("the time of all brokers is compared with the released version, unless a broker has not reported its time", () => {
  const labels = ["CPU of all brokers", "CPU, times the released"];
  const figures = (bench: Run["bench"]) => figuresOf("end-to-end-1k", { bench, released: benchWith(5, 5, 5) }, labels).flat();
  assert.deepEqual(figures(benchWith(1, 2, 3)), [6, null, 0.4, true]);
  assert.deepEqual(figures(benchWith(1, 2)), [null, null, null, null]);
});

test("each mode of Kafka has a goal of its own", () => {
  const run = { bench: benchWith(), kafka: { withFsync: 40, withoutFsync: 50 } };
  assert.deepEqual(figuresOf("end-to-end-100", run, ["times Kafka"]).flat(), [2.5, false, 2, true]);
});

test("the baseline is compared with the released version and with Kafka, like the brokers", () => {
  const { bench, baseline } = runOf(1, 600_000);
  const compared = { released: benchWith(5, 5, 10), kafka: { withFsync: 40, withoutFsync: 50 } };
  const run = { bench, baseline: baseline && { ...baseline, cpuSecondsPerGigabyte: 12 }, ...compared };
  assert.deepEqual(figuresOf("end-to-end-1k", run, ["the baseline's CPU", "the baseline, times"]).flat(), [0.6, null, 1.5, null, 1.2, null]);
});

test("a figure that was never measured neither reaches nor misses its goal", () => {
  const outcome = figureOutcome({ label: "x", goal: { atMost: 3 } }, []);
  assert.deepEqual([outcome.median, outcome.min, outcome.isReached, outcome.goal], [null, null, null, "≤ 3"]);
});

test("the page shows figures, goals, processes and conditions, and a dash for unknown figures", () => {
  const outcome = outcomeOf(endToEnd(), [runOf(1_000_000, 1_000_000, 7), runOf(1_200_000, 1_000_000)], "quire bench end-to-end");
  assert.ok(outcome !== undefined);
  const text = page([outcome]);
  assert.match(text, /\| records\/s \| 1,100,000 \| 1,000,000 … 1,200,000 \| ≥ 1,000,000 \| yes \|/);
  assert.match(text, /\| records that failed or are missing \| 4 \| 0 … 7 \| ≤ 0 \| \*\*no\*\* \|/);
  assert.match(text, /\| end-to-end-100 \| broker 1 \| – \| 50 \| 200 \| 10 \| 5 \| 1,000 \| 1\.3 \|/);
  assert.match(text, /2026-01-02 03:04 \| 2 \| 0\.50 \| 2 × some, 16 GiB, ext4, Linux, Node 20\.20\.0 \| `quire bench end-to-end` \|/);
});

test("every row has a unique name, and complete arguments for quire bench", () => {
  assert.equal(new Set(rows.map(({ name }) => name)).size, rows.length);
  for (const row of rows) {
    const args = [...row.bench(SCALE), ...(row.baseline?.(SCALE) ?? [])];
    assert.ok(
      args.every((arg) => arg !== "" && !arg.includes("NaN") && !arg.includes("undefined")),
      args.join(" "),
    );
  }
});
