import assert from "node:assert/strict";
import { test } from "node:test";
import { recordedNames, ruleExpressions } from "../../../deploy/alert-scenario.js";
import { dashboardQueries } from "../../../deploy/dashboard.js";
import { unknownMetrics } from "../../../deploy/metric-names.js";

test("the alerts and the dashboard use only metrics and labels that exist", () => {
  assert.deepEqual(
    unknownMetrics([...ruleExpressions, ...dashboardQueries.map(({ expression }) => expression)], recordedNames),
    [],
  );
});
