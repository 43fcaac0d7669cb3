import assert from "node:assert/strict";
import { test } from "node:test";
import { installedMetrics as metrics } from "../../../src/installed/metrics.ts";

test("the names of metrics follow the conventions of Prometheus", () => {
  for (const [name, metric] of Object.entries(metrics)) {
    const unit = "unit" in metric ? `_${metric.unit}` : "";
    const total = metric.type === "counter" ? "_total" : "";
    assert.match(name, /^(quire|rabbitmq)(_[a-z]+)+$/);
    assert.ok(name.endsWith(`${unit}${total}`), `${name} ends with ${unit}${total}`);
    assert.equal(
      name.endsWith("_total"),
      metric.type === "counter",
      `${name}: counters, and nothing else, end with _total`,
    );
  }
});

test("a histogram has buckets in ascending order", () => {
  for (const [name, metric] of Object.entries(metrics)) {
    assert.equal("buckets" in metric, metric.type === "histogram", name);
    if ("buckets" in metric)
      assert.deepEqual(
        [...new Set(metric.buckets)].sort((a, b) => a - b),
        metric.buckets,
        name,
      );
  }
});
