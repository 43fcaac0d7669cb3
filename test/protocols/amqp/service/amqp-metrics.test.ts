import assert from "node:assert/strict";
import { test } from "node:test";
import { addAmqpMetrics } from "../../../../src/protocols/amqp/service/amqp-metrics.ts";
import type { AmqpRouting } from "../../../../src/protocols/amqp/service/amqp-routing.ts";
import type { MeasuredQueue } from "../../../../src/server/statistics/queue-meter.ts";
import { MemoryMetrics } from "../../../support/memory-metrics.ts";

const measured = (name: string | undefined, waiting: number, partitions = 1) =>
  ({
    info: { amqp: name && { vhost: "/", name } },
    report: { partitions, waiting, retrying: 0, running: 1, delayed: 0, workers: 0 },
  }) as MeasuredQueue;

test("the fullest AMQP queues come first, so that they survive the limit on series, and only their leader reports them", () => {
  const metrics = new MemoryMetrics();
  addAmqpMetrics(metrics, {} as AmqpRouting, () => [
    measured("short", 2),
    measured(undefined, 99),
    measured("long", 50),
    measured("elsewhere", 0, 0),
  ]);
  const series = metrics
    .read("quire_amqp_queue_messages")
    .map(({ value, labels }) => `${Object.values(labels).join(" ")} ${value}`);
  assert.deepEqual(
    [series.length, ...series.slice(0, 3)],
    [6, "/ long ready 50", "/ short ready 2", "/ short unacknowledged 1"],
  );
});
