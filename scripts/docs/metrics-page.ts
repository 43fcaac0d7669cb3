/** The manual's tables of problems, alerts and metrics. */
import { installedMetrics } from "../../src/installed/metrics.ts";
import { type ProblemKind, severities } from "../../src/server/statistics/problems/problem.ts";
import { alertRules } from "../../test/deploy/alert-scenario.ts";
import { code, type Page, page, table } from "./page.ts";
import { PROBLEM_TEXTS } from "./problem-texts.ts";

const problems = (): string[] => [
  "## Problems",
  "The console, `quire top` and the API list problems in this order, most urgent first. Each cause is reported once: " +
    "a dead broker is one problem, however many partitions it affects. A problem appears and clears within two " +
    "seconds, unless the table gives a time. Brokers that cannot reach each other report different lists.",
  table(
    ["Kind", "Severity", "Meaning", "First step"],
    (Object.keys(severities) as ProblemKind[]).map((kind) => {
      const { meaning, firstStep } = PROBLEM_TEXTS[kind];
      return [kind, severities[kind], meaning, firstStep];
    }),
  ),
];

/** Drops the optional parts of a Prometheus template, and turns its labels into placeholders such as `TOPIC`. */
const withPlaceholders = (template: string): string =>
  template
    .replaceAll(/\{\{ if .*?\{\{ end \}\}/g, "")
    .replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, (_, label: string) => label.toUpperCase());

const alerts = (): string[] => [
  "## Alerts",
  "These are the Prometheus rules in [alerts.yml](deploy/alerts.yml). If the first step does not help, continue with " +
    "[Troubleshooting and recovery](docs/operate/disasters.md).",
  table(
    ["Alert", "Severity", "Cause", "First step"],
    alertRules.map(({ alert, labels, annotations }) => [
      alert,
      labels["severity"] ?? "",
      annotations.cause,
      withPlaceholders(annotations.first_step),
    ]),
  ),
];

const metrics = (): string[] => [
  "## Metrics",
  "Each broker exports its own values. Sum them across brokers unless the table says otherwise. The usual " +
    "`nodejs_…` and `process_…` metrics are exported too.",
  table(
    ["Metric", "Type", "Labels", "Meaning"],
    Object.entries(installedMetrics).map(([name, { type, labels, help }]) => [
      code(name),
      type,
      labels.join(", "),
      help,
    ]),
  ),
  "Queue counters stay with their broker when leadership moves, so `sum(rate(…))` is correct. They can miss the " +
    "last few seconds before a move; `quire queue describe` shows exact totals.",
  "The six transaction coordinators and twelve Kafka group coordinators are internal partitions, created on first " +
    "use. They are included in the counts of replicas, leaders, and leaderless or under-replicated partitions, but " +
    "not in topic lists or topic metrics.",
];

export const metricsPage = (): Page =>
  page({ path: "docs/reference/metrics.md", title: "Problems, alerts and metrics" }, [
    "[Monitoring](docs/operate/monitoring.md) explains how to set up Prometheus and watch a cluster.",
    ...problems(),
    ...alerts(),
    ...metrics(),
  ]);
