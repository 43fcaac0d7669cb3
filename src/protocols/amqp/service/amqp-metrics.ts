import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import { reportLargestFirst } from "../../../base/metrics/report-largest-first.ts";
import type { Metrics } from "../../../base/ports.ts";
import { scan } from "../../../base/scheduler/sliced.ts";
import type { QueueGroupReport } from "../../../core/links/broker-report.ts";
import type { MeasuredQueue } from "../../../server/statistics/queue-meter.ts";
import { amqpMetrics } from "../model/amqp-metrics.ts";
import { amqpOf } from "../state/local-amqp.ts";
import type { AmqpRouting } from "./amqp-routing.ts";

const STATES: Readonly<Record<string, (report: QueueGroupReport) => number>> = {
  ready: ({ waiting, retrying }) => waiting + retrying,
  unacknowledged: ({ running }) => running,
  delayed: ({ delayed }) => delayed,
};

/**
 * Registers the metrics of AMQP's objects. If a metric has too many series, the first ones are kept, so the fullest
 * queues come first.
 */
export function addAmqpMetrics(
  brokerMetrics: Metrics,
  { view, amqp }: AmqpRouting,
  measured: () => readonly MeasuredQueue[],
): void {
  const metrics = metricsOf(brokerMetrics, amqpMetrics);
  metrics.gauge("quire_amqp_objects", function* (each) {
    const temporary = {
      queues: (yield* amqp.temporary.list()).length,
      bindings: (yield* amqp.temporary.bindings()).length,
    };
    const stored = amqpOf(view);
    if (stored.version === 0 && temporary.queues === 0) return;
    const { policies, exchanges, builtInExchanges, storedBindings, storedQueues, streams } = stored.totals;
    const counts = {
      vhost: stored.vhosts().length,
      policy: policies,
      exchange: exchanges - builtInExchanges,
      binding: storedBindings + temporary.bindings,
      stored_queue: storedQueues - streams,
      stream: streams,
      temporary_queue: temporary.queues,
    };
    for (const [kind, count] of Object.entries(counts)) each(count, { kind });
  });
  const states = Object.entries(STATES);
  function* led() {
    const rows: { vhost: string; queue: string; report: MeasuredQueue["report"] }[] = [];
    yield* scan(measured(), ({ info: { amqp: served }, report }) => {
      if (served && report.partitions > 0) rows.push({ vhost: served.vhost, queue: served.name, report });
    });
    return rows;
  }
  metrics.gauge("quire_amqp_queue_messages", function* (each) {
    const series: { vhost: string; queue: string; state: string; count: number }[] = [];
    yield* scan(yield* led(), ({ vhost, queue, report }) => {
      for (const [state, read] of states) series.push({ vhost, queue, state, count: read(report) });
    });
    yield* reportLargestFirst(
      series,
      ({ count }) => count,
      ({ vhost, queue, state, count }) => each(count, { vhost, queue, state }),
    );
  });
  metrics.gauge("quire_amqp_queue_consumers", function* (each) {
    yield* reportLargestFirst(
      yield* led(),
      ({ report }) => report.waiting,
      ({ vhost, queue, report }) => each(report.workers, { vhost, queue }),
    );
  });
}
