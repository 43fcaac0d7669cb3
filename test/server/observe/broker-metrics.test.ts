import assert from "node:assert/strict";
import { test } from "node:test";
import { BrokerMetrics } from "../../../src/server/observe/broker-metrics.ts";
import { FakeClock } from "../../support/fake-clock.ts";

/** The labels and numbers of the collected metrics that have a series. */
async function valuesOf(metrics: BrokerMetrics): Promise<Record<string, readonly (readonly (string | number)[])[]>> {
  const families = await metrics.collect();
  return Object.fromEntries(
    families
      .filter(({ numbers }) => numbers.length > 0)
      .map(({ name, labelValues, numbers }) => [name, [labelValues, numbers]]),
  );
}

test("each metric has a limited number of series, and the missing ones are counted", async () => {
  const metrics = new BrokerMetrics({ clock: new FakeClock(), seriesMax: 2 });
  for (const reason of ["THROTTLED", "DISK_FULL", "INTERNAL", "THROTTLED", "INTERNAL"])
    metrics.counter("quire_requests_refused_total", { reason }).add();
  metrics.gauge("quire_partition_log_bytes", (report) => {
    for (const partition of ["0", "1", "2", "3", "4"]) report(100 + Number(partition), { topic: "orders", partition });
  });
  assert.deepEqual(await valuesOf(metrics), {
    quire_requests_refused_total: [
      ["THROTTLED", "DISK_FULL"],
      [2, 1],
    ],
    quire_partition_log_bytes: [
      ["orders", "0", "orders", "1"],
      [100, 101],
    ],
    quire_series_omitted: [
      ["quire_requests_refused_total", "quire_partition_log_bytes"],
      [1, 3],
    ],
  });
});

test("other work gets a turn while many metrics are collected", async () => {
  const clock = new FakeClock();
  const metrics = new BrokerMetrics({ clock });
  const events: string[] = [];
  for (const name of ["quire_partitions_led", "quire_replicas", "quire_brokers"] as const) {
    metrics.gauge(name, (report) => {
      events.push(name);
      clock.stall(2);
      report(1, {});
    });
  }
  setImmediate(() => events.push("other work"));
  await metrics.collect();
  assert.deepEqual(events, ["quire_partitions_led", "other work", "quire_replicas", "quire_brokers"]);
});

test("other work gets a turn within a metric that has many series", async () => {
  const clock = new FakeClock();
  const metrics = new BrokerMetrics({ clock });
  let read = 0;
  metrics.gauge("quire_topic_log_bytes", function* (report) {
    for (; read < 100; read++) {
      clock.stall(1);
      yield report(1, { topic: String(read) });
    }
  });
  const before = new Promise((resolve) => setImmediate(() => resolve(read)));
  assert.equal((await metrics.collect())[0]?.numbers.length, 100);
  assert.equal(await before, 7);
});
