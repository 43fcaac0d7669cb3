import { reportLargestFirst } from "../base/metrics/report-largest-first.js";
import type { Metrics } from "../base/ports.js";
import { scan } from "../base/scheduler/sliced.js";
import type { TierSizes } from "../base/topics/tier-sums.js";
import type { BrokerReport } from "../core/links/broker-report.js";

/** A broker without a store and without tiered partitions has no series. */
export function addUploadGauges(metrics: Metrics, report: () => BrokerReport | undefined): void {
  const ofTopics = [
    ["quire_tier_stored_bytes", (tier: TierSizes) => tier.storedBytes],
    ["quire_tier_objects", (tier: TierSizes) => tier.objects],
    ["quire_tier_upload_lag_bytes", (tier: TierSizes) => tier.lagBytes],
    ["quire_tier_upload_lag_seconds", (tier: TierSizes) => tier.lagMs / 1_000],
    ["quire_tier_upload_overdue_seconds", (tier: TierSizes, dueMs: number) => Math.max(0, tier.lagMs - dueMs) / 1_000],
  ] as const;
  for (const [name, read] of ofTopics) {
    metrics.gauge(name, function* (each) {
      const { topics = [], store } = report() ?? {};
      const values: { topic: string; value: number }[] = [];
      yield* scan(
        topics,
        ({ topic, tier }) => tier && values.push({ topic, value: read(tier, store?.uploadAfterMs ?? 0) }),
      );
      yield* reportLargestFirst(
        values,
        ({ value }) => value,
        ({ topic, value }) => each(value, { topic }),
      );
    });
  }
  metrics.gauge("quire_tier_failing_seconds", (each) => {
    const store = report()?.store;
    if (store) each(store.failingMs / 1_000, {});
  });
  metrics.gauge("quire_tier_damaged_objects", (each) => {
    const store = report()?.store;
    if (store) each(store.damaged.length, {});
  });
  metrics.gauge("quire_tier_store_missing", (each) => {
    const { topics = [], store } = report() ?? {};
    if (store || topics.some(({ tier }) => tier)) each(store ? 0 : 1, {});
  });
}
