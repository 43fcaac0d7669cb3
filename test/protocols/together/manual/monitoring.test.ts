import assert from "node:assert/strict";
import { test } from "node:test";
import { recordedNames, ruleExpressions } from "../../../deploy/alert-scenario.ts";
import { dashboardQueries } from "../../../deploy/dashboard.ts";
import { unknownMetrics } from "../../../deploy/metric-names.ts";

test("the alerts and the dashboard use only metrics and labels that exist", () => {
  assert.deepEqual(
    unknownMetrics([...ruleExpressions, ...dashboardQueries.map(({ expression }) => expression)], recordedNames),
    [],
  );
});
