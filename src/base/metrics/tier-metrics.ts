/** The part of the table in `metrics.ts` for tiered storage. */
export const tierMetrics = {
  quire_tier_stored_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: ["topic"],
    help: "Size in the object store of the partitions that this broker leads.",
  },
  quire_tier_objects: {
    type: "gauge",
    labels: ["topic"],
    help: "Objects with records of the partitions that this broker leads.",
  },
  quire_tier_upload_lag_bytes: {
    type: "gauge",
    unit: "bytes",
    labels: ["topic"],
    help: "Approximate size of the records that wait for their upload.",
  },
  quire_tier_upload_lag_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["topic"],
    help: "Longest time for which records have waited for their upload. Use the maximum, not the sum.",
  },
  quire_tier_upload_overdue_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: ["topic"],
    help: "The part of the upload lag beyond tiering.uploadAfterMs.",
  },
  quire_tier_failing_seconds: {
    type: "gauge",
    unit: "seconds",
    labels: [],
    help: "Longest time for which the uploads of a partition have failed.",
  },
  quire_tier_damaged_objects: {
    type: "gauge",
    labels: [],
    help: "Missing or damaged objects of the partitions that this broker leads, up to 100.",
  },
  quire_tier_store_missing: {
    type: "gauge",
    labels: [],
    help: "1 while this broker leads a tiered partition without tiering.store.",
  },
  quire_tier_requests_total: {
    type: "counter",
    labels: ["method", "outcome"],
    help: "Requests to the object store, by method (put, get, list or delete) and outcome (ok or failed).",
  },
  quire_tier_cache_hits_total: { type: "counter", labels: [], help: "Reads of history that the cache has served." },
  quire_tier_cache_misses_total: {
    type: "counter",
    labels: [],
    help: "Reads of history that needed a request to the object store.",
  },
  quire_tier_cache_bytes: { type: "gauge", unit: "bytes", labels: [], help: "Size of the history in the cache." },
} as const;
