import assert from "node:assert/strict";
import { test } from "node:test";
import { assertValues } from "./alert-scenario.ts";
import { dashboard, dashboardQueries, dashboardText } from "./dashboard.ts";
import { complaintsAbout, withoutPrometheus } from "./promtool.ts";
import { always } from "./time-series.ts";

test("every expression of the dashboard is valid", { skip: withoutPrometheus }, () => {
  const rules = dashboardQueries.map(({ expression }, at) => ({ record: `expression:${at}`, expr: expression }));
  assert.ok(rules.length > 0);
  assert.equal(complaintsAbout(["check", "rules"], JSON.stringify({ groups: [{ name: "dashboard", rules }] })), "");
});

test("the panels of groups keep a Quire group and a Kafka group with the same name apart", {
  skip: withoutPrometheus,
}, () => {
  const series = ["lag_records", "lag_seconds", "stalled_seconds"].flatMap((name) => [
    [`quire_group_${name}{group="billing",topic="orders"}`, always(3)] as const,
    [`quire_kafka_group_${name}{group="billing",topic="orders"}`, always(5)] as const,
  ]);
  const expressions = dashboardQueries
    .map(({ expression }) => expression.replaceAll("production", "c"))
    .filter((each) => each.includes("group:") && each.includes("group=~"));
  assert.ok(expressions.length > 0);
  assertValues(Object.fromEntries(series), expressions, [3, 5]);
});

test("the dashboard uses only variables that it declares", () => {
  const declared = new Set(dashboard.templating.list.map(({ name }) => name));
  const used = [...dashboardText.matchAll(/\$\{?(\w+)/g)]
    .map(([, name = ""]) => name)
    .filter((name) => !name.startsWith("__"));
  assert.deepEqual(
    used.filter((name) => !declared.has(name)),
    [],
  );
});

test("the panels have descriptions, and do not overlap", () => {
  const taken = new Map<string, string>();
  for (const { title, type, description, gridPos } of dashboard.panels) {
    assert.ok(type === "row" || description !== undefined, title);
    assert.ok(gridPos.x + gridPos.w <= 24, title);
    for (let x = gridPos.x; x < gridPos.x + gridPos.w; x += 1) {
      for (let y = gridPos.y; y < gridPos.y + gridPos.h; y += 1) {
        assert.equal(taken.get(`${x} ${y}`), undefined, title);
        taken.set(`${x} ${y}`, title);
      }
    }
  }
  assert.equal(new Set(dashboard.panels.map(({ id }) => id)).size, dashboard.panels.length);
});
