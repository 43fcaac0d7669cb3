/** The cases of `check-alerts.ts` for tiered storage. */
import { from } from "../time-series.ts";

export const storeCases = [
  {
    claim: "a store that fails is one alert, although uploads are late too",
    series: {
      'quire_tier_failing_seconds{instance="b2"}': from(10, 5, 90),
      'quire_tier_upload_overdue_seconds{instance="b1",topic="orders"}': from(10, 0, 900),
    },
    notAfter: 8,
    after: 20,
    alerts: [{ alert: "QuireStoreFailing", summary: "Uploads to the object store have failed for 1m 30s" }],
  },
  {
    claim: "late uploads, lasting damage and a broker without the store are alerts",
    series: {
      'quire_tier_upload_overdue_seconds{instance="b1",topic="orders"}': from(10, 30, 900),
      'quire_tier_damaged_objects{instance="b1"}': from(2, 0, 1),
      'quire_tier_store_missing{instance="b2"}': from(10, 0, 1),
    },
    notAfter: 8,
    after: 80,
    alerts: [
      {
        alert: "QuireStoreDamaged",
        labels: { instance: "b1" },
        summary: "Broker b1 has found damaged objects in the store",
      },
      {
        alert: "QuireStoreMissing",
        labels: { instance: "b2" },
        summary: "Broker b2 leads tiered partitions without an object store",
      },
      {
        alert: "QuireStoreBehind",
        labels: { topic: "orders" },
        summary: "The uploads of topic orders are 15m 0s late",
      },
    ],
  },
] as const;
