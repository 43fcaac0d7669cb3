/** The metrics with RabbitMQ's names that are read when they are collected. */

import { sumOf } from "../../../base/algorithms/sum-of.ts";
import type { MetricName } from "../../../base/metrics/metrics.ts";
import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import { type Sliced, scan } from "../../../base/scheduler/sliced.ts";
import { shownLeader } from "../../../core/cluster/shown-leader.ts";
import type { BrokerReport } from "../../../core/links/broker-report.ts";
import type { MeasuredQueue } from "../../../server/statistics/queue-meter.ts";
import { nodeName } from "../model/node-name.ts";
import { rabbitmqMetrics } from "../model/rabbitmq-metrics.ts";
import { amqpOf } from "../state/local-amqp.ts";
import type { AmqpRouting } from "./amqp-routing.ts";
import type { RabbitmqCounters } from "./rabbitmq-counters.ts";

interface BrokerFacts {
  readonly release: string;
  readonly diskReserveBytes: number;
  /** Undefined before the first measurement. */
  latest(): { readonly report: BrokerReport; readonly queues: readonly MeasuredQueue[] } | undefined;
}

export function addRabbitmqGauges(routing: AmqpRouting, { opened }: RabbitmqCounters, broker: BrokerFacts): void {
  const { view, clock, brokerMetrics } = routing;
  const { temporary } = routing.amqp;
  const metrics = metricsOf(brokerMetrics, rabbitmqMetrics);
  const startedMs = clock.monotonicMs();
  type Plain = Exclude<MetricName<"gauge", typeof rabbitmqMetrics>, `${string}_info`>;
  const gauge = (name: Plain, read: () => number | undefined): void =>
    metrics.gauge(name, (each) => {
      const value = read();
      if (value !== undefined) each(value, {});
    });
  const slowGauge = (name: Plain, read: () => Sliced<number>): void =>
    metrics.gauge(name, function* (each) {
      each(yield* read(), {});
    });

  metrics.gauge("rabbitmq_identity_info", (each) => {
    if (view.ready)
      each(1, {
        rabbitmq_node: nodeName(view.self),
        rabbitmq_cluster: view.clusterId,
        rabbitmq_endpoint: "aggregated",
      });
  });
  metrics.gauge("rabbitmq_build_info", (each) => each(1, { rabbitmq_version: `Quire ${broker.release}` }));
  gauge("rabbitmq_erlang_uptime_seconds", () => Math.floor((clock.monotonicMs() - startedMs) / 1_000));
  gauge("rabbitmq_disk_space_available_bytes", () => broker.latest()?.report.diskFreeBytes);
  gauge("rabbitmq_disk_space_available_limit_bytes", () => broker.diskReserveBytes);

  const open = {
    connections: () => temporary.channels.connectionCount,
    channels: () => temporary.channels.channelsOf(undefined),
  };
  for (const kind of ["connections", "channels"] as const) {
    gauge(`rabbitmq_${kind}`, open[kind]);
    metrics.total(`rabbitmq_${kind}_opened_total`, (each) => each(opened[kind], {}));
    metrics.total(`rabbitmq_${kind}_closed_total`, (each) => each(opened[kind] - open[kind](), {}));
  }
  gauge("rabbitmq_global_consumers", () => temporary.consumers.size);
  slowGauge("rabbitmq_global_publishers", () => temporary.channels.countPublishers());
  slowGauge("rabbitmq_queues", () => countLedQueues(routing));

  function* messages(
    ofStored: (report: MeasuredQueue["report"]) => number,
    field: "ready" | "unacknowledged",
  ): Sliced<number> {
    let sum = 0;
    yield* scan(broker.latest()?.queues ?? [], ({ info, report }) => (sum += info.amqp ? ofStored(report) : 0));
    yield* scan(temporary.ownQueues(), ({ counts }) => (sum += counts[field]));
    return sum;
  }
  slowGauge("rabbitmq_queue_messages_ready", () => messages(({ waiting, retrying }) => waiting + retrying, "ready"));
  slowGauge("rabbitmq_queue_messages_unacked", () => messages(({ running }) => running, "unacknowledged"));
}

/** A queue on a topic with several partitions counts where the first one is led. */
function* countLedQueues({ view, amqp }: AmqpRouting): Sliced<number> {
  const stored = amqpOf(view);
  let count = sumOf(stored.vhosts(), (vhost) => amqp.temporary.ownCount(vhost));
  for (const vhost of stored.vhosts())
    yield* scan(stored.queues(vhost), ({ topic }) => {
      const first = view.topic(topic)?.assignments[0];
      if (first !== undefined && shownLeader(view, first.replicaSetId)?.nodeId === view.self) count += 1;
    });
  return count;
}
