import type { Metric } from "../../base/metrics/metrics.ts";

/**
 * All time series of one metric at one moment. Numbers and texts are in flat lists, which a broker passes to another
 * thread several times faster than an object for each series.
 */
export interface MetricFamily {
  readonly name: string;
  readonly type: Metric["type"];
  readonly help: string;
  readonly labels: readonly string[];
  /** The upper bounds of a histogram's buckets. Empty for other types. */
  readonly buckets: readonly number[];
  /** For each series, the value of each label, in the order of `labels`. */
  readonly labelValues: readonly string[];
  /**
   * For each series of a counter or gauge, its value. For each series of a histogram, the number of values in each
   * bucket alone, the number above the last bound, and the sum of all values.
   */
  readonly numbers: readonly number[];
}
