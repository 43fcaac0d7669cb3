import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import type { Metrics } from "../../../base/ports.ts";
import { rocketmqMetrics } from "../model/rocketmq-metrics.ts";
import type { LocalHalfMessages } from "../state/local-half-messages.ts";
import { countsByTopic } from "./half-message-counts.ts";

/** A topic without half messages has no series. */
export function addHalfMessageMetrics(brokerMetrics: Metrics, halfMessages: Pick<LocalHalfMessages, "report">): void {
  const metrics = metricsOf(brokerMetrics, rocketmqMetrics);
  const counts = () => countsByTopic(halfMessages.report());
  metrics.gauge("quire_half_messages", (each) => {
    for (const count of counts())
      for (const state of ["undecided", "dead"] as const) each(count[state], { topic: count.topic, state });
  });
  metrics.gauge("quire_half_message_bytes", (each) => {
    for (const { topic, bytes } of counts()) each(bytes, { topic });
  });
  metrics.gauge("quire_half_message_oldest_seconds", (each) => {
    for (const { topic, oldestAgeMs } of counts()) each(oldestAgeMs / 1_000, { topic });
  });
}
