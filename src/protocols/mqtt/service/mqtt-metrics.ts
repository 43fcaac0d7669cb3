import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import type { Metrics } from "../../../base/ports.ts";
import { DROP_REASONS } from "../model/losses.ts";
import { mqttMetrics } from "../model/mqtt-metrics.ts";
import type { MqttParts } from "./mqtt-parts.ts";
import type { MqttRouting } from "./mqtt-routing.ts";

/**
 * Registers the metrics of MQTT. Counters exist from the start, because Prometheus sees no increase in the first value
 * of a series.
 */
export function addMqttMetrics(brokerMetrics: Metrics, { mqtt }: MqttRouting<MqttParts>): void {
  const metrics = metricsOf(brokerMetrics, mqttMetrics);
  const { local } = mqtt.operator;
  const retained = (key: "count" | "bytes"): number => sumOf(mqtt.retained.localUsage(), (usage) => usage[key]);
  metrics.gauge("quire_mqtt_sessions", (each) => {
    const totals = local.totals();
    for (const state of ["online", "offline"] as const) each(totals[state], { state });
  });
  metrics.gauge("quire_mqtt_subscriptions", (each) => each(local.totals().subscriptions, {}));
  metrics.gauge("quire_mqtt_messages", (each) => {
    const totals = local.totals();
    for (const state of ["backlog", "inflight", "outbox"] as const) each(totals[state], { state });
  });
  metrics.gauge("quire_mqtt_outbox_oldest_seconds", (each) => each(local.report().outboxWaitMs / 1_000, {}));
  metrics.gauge("quire_mqtt_coordinator_used_ratio", (each) => each(local.report().fullness, {}));
  metrics.gauge("quire_mqtt_retained_messages", (each) => each(retained("count"), {}));
  metrics.gauge("quire_mqtt_retained_bytes", (each) => each(retained("bytes"), {}));
  for (const way of ["received", "delivered"] as const) {
    metrics.total(`quire_mqtt_${way}_total`, (each) => {
      for (const qos of [0, 1, 2] as const) each(mqtt.sessions?.traffic[way][qos] ?? 0, { qos: String(qos) });
    });
  }
  metrics.total("quire_mqtt_dropped_total", (each) => {
    for (const reason of DROP_REASONS) each(mqtt.dropped.totals.get(reason) ?? 0, { reason });
  });
}
