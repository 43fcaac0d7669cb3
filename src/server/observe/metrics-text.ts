/** Writes metrics in the text formats of Prometheus, with `prom-client`. */
import {
  Counter,
  collectDefaultMetrics,
  Gauge,
  Histogram,
  type OpenMetricsContentType,
  openMetricsContentType,
  Registry,
} from "prom-client";
import type { MetricFamily } from "./metric-family.ts";

export type MetricsFormat = "prometheus" | "openmetrics";

export interface MetricsText {
  readonly contentType: string;
  readonly text: string;
}

/** The metrics of prom-client that concern the whole process, whichever thread reads them. */
const PROCESS_METRICS = [
  "process_start_time_seconds",
  "process_resident_memory_bytes",
  "process_virtual_memory_bytes",
  "process_open_fds",
  "process_max_fds",
  "nodejs_version_info",
] as const;
/**
 * prom-client also measures the delays of this thread's event loop, which nobody reads. With this period, its timer
 * never runs.
 */
const NEVER_MS = 2 ** 30;

let processRegistry: Registry | undefined;

/** Formats the metrics, and adds those of this process. */
export async function formatMetrics(families: readonly MetricFamily[], format: MetricsFormat): Promise<MetricsText> {
  // A registry changes the names of its counters when it writes OpenMetrics, so each text needs its own.
  const registry = createRegistry(format);
  for (const family of families) {
    if (family.type === "histogram") new CollectedHistogram(family, registry);
    else addValues(family, registry);
  }
  if (processRegistry === undefined) {
    processRegistry = new Registry();
    collectDefaultMetrics({ register: processRegistry, eventLoopMonitoringPrecision: NEVER_MS });
  }
  for (const name of PROCESS_METRICS) {
    const metric = processRegistry.getSingleMetric(name);
    if (metric !== undefined) registry.registerMetric(metric);
  }
  return { contentType: registry.contentType, text: await registry.metrics() };
}

type AnyRegistry = Registry | Registry<OpenMetricsContentType>;

function createRegistry(format: MetricsFormat): AnyRegistry {
  if (format === "prometheus") return new Registry();
  const registry = new Registry<OpenMetricsContentType>();
  registry.setContentType(openMetricsContentType);
  return registry;
}

function addValues({ name, help, type, labels, labelValues, numbers }: MetricFamily, registry: AnyRegistry): void {
  const declaration = { name, help, labelNames: labels, registers: [registry] };
  const metric = type === "counter" ? new Counter(declaration) : new Gauge(declaration);
  // prom-client gives metrics without labels the value 0. Here, a metric without a series has no value.
  if (labels.length === 0) metric.remove();
  for (const [at, value] of numbers.entries()) metric.inc(labelsAt(labels, labelValues, at), value);
}

/** A histogram whose values have been counted elsewhere. */
class CollectedHistogram extends Histogram {
  readonly #family: MetricFamily;

  constructor(family: MetricFamily, registry: AnyRegistry) {
    super({
      name: family.name,
      help: family.help,
      labelNames: family.labels,
      buckets: [...family.buckets],
      registers: [registry],
    });
    this.#family = family;
  }

  /** The registry prefers this method to `get`. */
  getForPromString(): object {
    const { name, help, type, labels, buckets, labelValues, numbers } = this.#family;
    const bounds = [...buckets, "+Inf"];
    const width = buckets.length + 2;
    const values: { readonly metricName: string; readonly labels: object; readonly value: number }[] = [];
    for (let first = 0; first < numbers.length; first += width) {
      const own = labelsAt(labels, labelValues, first / width);
      let count = 0;
      for (const [bucket, le] of bounds.entries()) {
        count += numbers[first + bucket] ?? 0;
        values.push({ metricName: `${name}_bucket`, labels: { ...own, le }, value: count });
      }
      values.push({ metricName: `${name}_sum`, labels: own, value: numbers[first + width - 1] ?? 0 });
      values.push({ metricName: `${name}_count`, labels: own, value: count });
    }
    return { name, help, type, values };
  }
}

/** Returns the labels of the series at this position. */
const labelsAt = (names: readonly string[], values: readonly string[], at: number): Record<string, string> =>
  Object.fromEntries(names.map((name, label) => [name, values[at * names.length + label] ?? ""]));
