import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { installedMetrics as metrics } from "../../../src/installed/metrics.ts";
import type { MetricFamily } from "../../../src/server/observe/metric-family.ts";
import { formatMetrics, type MetricsFormat } from "../../../src/server/observe/metrics-text.ts";
import { withoutPrometheus } from "../../deploy/promtool.ts";

const shared = { help: "Help.", labels: [], buckets: [], labelValues: [] };
const families: readonly MetricFamily[] = [
  { ...shared, name: "quire_elections_won_total", type: "counter", numbers: [0] },
  {
    ...shared,
    name: "quire_partition_log_bytes",
    type: "gauge",
    labels: ["topic", "partition"],
    labelValues: ["a", "0", 'b"\\\n', "1"],
    numbers: [7, 8.5],
  },
  // Two values up to 1, none up to 5, and three above.
  { ...shared, name: "quire_commit_duration_seconds", type: "histogram", buckets: [1, 5], numbers: [2, 0, 3, 40.5] },
];

/** The text without the metrics of this process. */
async function textOf(format: MetricsFormat): Promise<string[]> {
  const { text } = await formatMetrics(families, format);
  return text.split("\n").filter((line) => line !== "" && !/^(# \w+ )?(process|nodejs)_/.test(line));
}

test("metrics are written in the formats of Prometheus and OpenMetrics", async () => {
  const gaugeAndHistogram = [
    "# HELP quire_partition_log_bytes Help.",
    "# TYPE quire_partition_log_bytes gauge",
    'quire_partition_log_bytes{topic="a",partition="0"} 7',
    'quire_partition_log_bytes{topic="b\\"\\\\\\n",partition="1"} 8.5',
    "# HELP quire_commit_duration_seconds Help.",
    "# TYPE quire_commit_duration_seconds histogram",
    'quire_commit_duration_seconds_bucket{le="1"} 2',
    'quire_commit_duration_seconds_bucket{le="5"} 2',
    'quire_commit_duration_seconds_bucket{le="+Inf"} 5',
    "quire_commit_duration_seconds_sum 40.5",
    "quire_commit_duration_seconds_count 5",
  ];
  const counter = (name: string): string[] => [
    `# HELP ${name} Help.`,
    `# TYPE ${name} counter`,
    "quire_elections_won_total 0",
  ];
  assert.deepEqual(await textOf("prometheus"), [...counter("quire_elections_won_total"), ...gaugeAndHistogram]);
  assert.deepEqual(await textOf("openmetrics"), [...counter("quire_elections_won"), ...gaugeAndHistogram, "# EOF"]);
});

test("Prometheus has no complaint about the name, type and help of any metric", {
  skip: withoutPrometheus,
}, async () => {
  const all = Object.entries(metrics).map(([name, metric]): MetricFamily => {
    const buckets = "buckets" in metric ? metric.buckets : [];
    const numbers = metric.type === "histogram" ? [...buckets, 1, 1] : [1];
    return {
      name,
      type: metric.type,
      help: metric.help,
      labels: metric.labels,
      buckets,
      labelValues: metric.labels.map(() => "value"),
      numbers,
    };
  });
  const { text } = await formatMetrics(all, "prometheus");
  const { status, stdout, stderr } = spawnSync("promtool", ["check", "metrics"], { input: text, encoding: "utf8" });
  assert.deepEqual([status, stdout, stderr], [0, "", ""]);
});
