import { sumOf } from "../../../base/algorithms/sum-of.js";
import { metricsOf } from "../../../base/metrics/metrics-of.js";
import type { Metrics } from "../../../base/ports.js";
import type { QueueGroupReport } from "../../../core/links/broker-report.js";
import type { MeasuredQueue } from "../../../server/statistics/queue-meter.js";
import { amqpMetrics } from "../model/amqp-metrics.js";
import { isBuiltIn } from "../model/descriptions.js";
import { amqpOf } from "../state/local-amqp.js";
import type { AmqpRouting } from "./amqp-routing.js";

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
  metrics.gauge("quire_amqp_objects", (each) => {
    if (amqpOf(view).version === 0 && amqp.temporary.list("/").length === 0) return;
    const vhosts = amqpOf(view).vhosts();
    const total = (list: (vhost: string) => readonly unknown[]): number => sumOf(vhosts, (vhost) => list(vhost).length);
    const counts = {
      vhost: vhosts.length,
      policy: total((vhost) => amqpOf(view).policies(vhost)),
      exchange: total((vhost) =>
        amqpOf(view)
          .exchanges(vhost)
          .filter((exchange) => !isBuiltIn(exchange)),
      ),
      binding: total((vhost) => amqpOf(view).bindings(vhost)) + total((vhost) => amqp.temporary.bindings(vhost)),
      stored_queue: total((vhost) =>
        amqpOf(view)
          .queues(vhost)
          .filter(({ group }) => group !== undefined),
      ),
      stream: total((vhost) =>
        amqpOf(view)
          .queues(vhost)
          .filter(({ group }) => group === undefined),
      ),
      temporary_queue: total((vhost) => amqp.temporary.list(vhost)),
    };
    for (const [kind, count] of Object.entries(counts)) each(count, { kind });
  });
  const led = () =>
    measured().flatMap(({ info: { amqp: queue }, report }) =>
      queue && report.partitions > 0 ? { labels: { vhost: queue.vhost, queue: queue.name }, report } : [],
    );
  metrics.gauge("quire_amqp_queue_messages", (each) => {
    const series = led().flatMap(({ labels, report }) =>
      Object.entries(STATES).map(([state, read]) => ({ labels: { ...labels, state }, count: read(report) })),
    );
    for (const { labels, count } of series.sort((a, b) => b.count - a.count)) each(count, labels);
  });
  metrics.gauge("quire_amqp_queue_consumers", (each) => {
    for (const { labels, report } of led().sort((a, b) => b.report.waiting - a.report.waiting))
      each(report.workers, labels);
  });
}
