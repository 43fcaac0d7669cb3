import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { installedMetrics as metrics } from "../../../../src/installed/metrics.js";
import { severities } from "../../../../src/server/statistics/problems/problem.js";
import { alertRules, recordedNames, ruleExpressions } from "../../../deploy/alert-scenario.js";
import { dashboardQueries } from "../../../deploy/dashboard.js";
import { unknownMetrics } from "../../../deploy/metric-names.js";

const page = readFileSync("docs/operate/monitoring.md", "utf8").split("\n");

test("the alerts and the dashboard use only metrics and labels that exist", () => {
  assert.deepEqual(
    unknownMetrics([...ruleExpressions, ...dashboardQueries.map(({ expression }) => expression)], recordedNames),
    [],
  );
});

test("docs/operate/monitoring.md lists every alert as alerts.yml declares it", () => {
  const rows = alertRules.map(({ alert, labels, annotations: { cause, first_step: firstStep } }) => {
    const step = firstStep
      .replaceAll(/\{\{ if .*?\{\{ end \}\}/g, "")
      .replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, (_, label: string) => label.toUpperCase());
    return `| ${alert} | ${labels["severity"]} | ${cause} | ${step} |`;
  });
  assert.deepEqual(
    page.filter((line) => /^\| Quire\w+ \|/.test(line)),
    rows,
  );
});

test("docs/operate/monitoring.md lists every metric as the code declares it", () => {
  const rows = Object.entries(metrics).map(
    ([name, { type, labels, help }]) => `| \`${name}\` | ${[type, ...labels].join(", ")} | ${help} |`,
  );
  assert.deepEqual(
    page.filter((line) => line.startsWith("| `quire_")),
    rows,
  );
});

test("docs/operate/monitoring.md lists every kind of problem, most urgent first", () => {
  assert.deepEqual(
    page.flatMap((line) => /^\| ([A-Z_]+ \| \w+) \|/.exec(line)?.[1] ?? []),
    Object.entries(severities).map((row) => row.join(" | ")),
  );
});
