import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { parse } from "yaml";
import { complaintsAbout } from "./promtool.ts";
import type { Series, Values } from "./time-series.ts";

const SCRAPE_SECONDS = 2;

interface AlertRule {
  readonly expr: string;
  readonly alert: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<"summary" | "cause" | "effect" | "first_step", string>>;
}
interface RuleFile {
  readonly groups: readonly {
    readonly rules: readonly (AlertRule | { readonly record: string; readonly expr: string })[];
  }[];
}

const rulesFile = resolve("deploy/alerts.yml");
const { groups } = parse(readFileSync(rulesFile, "utf8")) as RuleFile;
const rules = groups.flatMap((group) => group.rules);
/** The alerts of `deploy/alerts.yml`. */
export const alertRules: readonly AlertRule[] = rules.filter((rule) => "alert" in rule);
/** The names of the time series that `deploy/alerts.yml` records. */
export const recordedNames: readonly string[] = rules.flatMap((rule) => ("record" in rule ? [rule.record] : []));

export const ruleExpressions: readonly string[] = rules.map(({ expr }) => expr);

export interface ExpectedAlert {
  readonly alert: string;
  /** All labels other than `severity`. `cluster` is added if it is missing. Empty labels do not exist. */
  readonly labels?: Readonly<Record<string, string>>;
  readonly summary: string;
}

const nameCounts = (names: readonly string[]): object[] =>
  [...new Set(names)].map((name) => ({
    labels: `{alertname="${name}"}`,
    value: names.filter((other) => other === name).length,
  }));

/** Checks which alerts fire after some seconds, and what they say. No other alerts may fire then. */
export function assertFiring(series: Series, expected: ReadonlyMap<number, readonly ExpectedAlert[]>): void {
  const times = [...expected].map(([seconds, alerts]) => {
    const names = alerts.map(({ alert }) => alert);
    return {
      count: {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: `${seconds}s`,
        exp_samples: nameCounts(names),
      },
      texts: [...new Set(names)].map((alertname) => ({
        alertname,
        eval_time: `${seconds}s`,
        exp_alerts: alerts.filter(({ alert }) => alert === alertname).map(rendered),
      })),
    };
  });
  runTest(series, Math.max(...expected.keys()), {
    promql_expr_test: times.map(({ count }) => count),
    alert_rule_test: times.flatMap(({ texts }) => texts),
  });
}

/** Checks that only these alerts fired at any time until `seconds`. */
export function assertHaveFired(series: Series, seconds: number, names: readonly string[]): void {
  const expr = `count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[${seconds}s]))`;
  runTest(series, seconds, { promql_expr_test: [{ expr, eval_time: `${seconds}s`, exp_samples: nameCounts(names) }] });
}

/** Checks the values of expressions after ten seconds, whatever their labels are. */
export function assertValues(series: Series, expressions: readonly string[], values: readonly number[]): void {
  const samples = values.map((value) => ({ labels: `{value="${value}"}`, value: 1 }));
  const claims = expressions.map((expression) => ({
    expr: `count_values("value", ${expression})`,
    eval_time: "10s",
    exp_samples: samples,
  }));
  runTest(series, 10, { promql_expr_test: claims });
}

/** The format is that of https://prometheus.io/docs/prometheus/latest/configuration/unit_testing_rules/. */
function runTest(series: Series, seconds: number, claims: object): void {
  const inputs = Object.entries(series).map(([name, values]) => ({
    series: name.replace("{", '{cluster="c",'),
    values: notation(values, seconds),
  }));
  const tests = [{ interval: `${SCRAPE_SECONDS}s`, input_series: inputs, ...claims }];
  // Long tests would otherwise take many seconds.
  const interval = seconds > 200 ? "10s" : `${SCRAPE_SECONDS}s`;
  const file = JSON.stringify({ rule_files: [rulesFile], evaluation_interval: interval, tests });
  assert.equal(complaintsAbout(["test", "rules"], file), "");
}

/** `_` stands for a missing value. `stale` ends a time series at once, as a failed scrape does. */
function notation(values: Values, seconds: number): string {
  const scrapes = Array.from({ length: Math.floor(seconds / SCRAPE_SECONDS) + 1 }, (_, at) =>
    values(at * SCRAPE_SECONDS),
  );
  return scrapes.map((value, at) => value ?? (scrapes[at - 1] === undefined ? "_" : "stale")).join(" ");
}

function rendered({ alert, labels = {}, summary }: ExpectedAlert): object {
  const rule = alertRules.find((each) => each.alert === alert);
  assert.ok(rule !== undefined, alert);
  const fill = (text: string): string =>
    text
      .replaceAll(/\{\{ if \$labels\.(\w+) \}\}(.*?)\{\{ end \}\}/g, (_, label: string, part: string) =>
        labels[label] ? part : "",
      )
      .replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, (_, label: string) => labels[label] ?? "");
  const annotations = Object.entries({ ...rule.annotations, summary }).map(([name, text]) => [name, fill(text)]);
  const present = Object.entries({ cluster: "c", ...labels, ...rule.labels }).filter(([, value]) => value !== "");
  return { exp_labels: Object.fromEntries(present), exp_annotations: Object.fromEntries(annotations) };
}
