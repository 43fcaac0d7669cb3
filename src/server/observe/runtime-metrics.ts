/**
 * Metrics of the thread that runs the broker, with the names that prom-client gives them: processor time, memory,
 * garbage collection and event loop delay.
 */
import { monitorEventLoopDelay, PerformanceObserver, performanceConstants } from "../../base/system-ports.ts";
import type { MetricFamily } from "./metric-family.ts";

/**
 * How often the delay of the event loop is measured. prom-client's default of 10 ms would wake an idle broker 100 times
 * a second.
 */
const DELAY_PERIOD_MS = 100;
const GC_BUCKETS = [0.0001, 0.001, 0.01, 0.1, 1];
const GC_KINDS = new Map([
  [performanceConstants.NODE_PERFORMANCE_GC_MAJOR, "major"],
  [performanceConstants.NODE_PERFORMANCE_GC_MINOR, "minor"],
  [performanceConstants.NODE_PERFORMANCE_GC_INCREMENTAL, "incremental"],
  [performanceConstants.NODE_PERFORMANCE_GC_WEAKCB, "weakcb"],
]);

export interface RuntimeMetrics {
  collect(): MetricFamily[];
  close(): void;
}

export function measureRuntime(): RuntimeMetrics {
  const delay = monitorEventLoopDelay({ resolution: DELAY_PERIOD_MS });
  delay.enable();
  const collections = measureCollections();
  return {
    collect() {
      const { user, system } = process.cpuUsage();
      const { heapTotal, heapUsed, external } = process.memoryUsage();
      const families = [
        value(
          "counter",
          "process_cpu_user_seconds_total",
          "Processor time of this process in user mode, in seconds.",
          user / 1e6,
        ),
        value(
          "counter",
          "process_cpu_system_seconds_total",
          "Processor time of this process in system mode, in seconds.",
          system / 1e6,
        ),
        value(
          "counter",
          "process_cpu_seconds_total",
          "Processor time of this process, in seconds.",
          (user + system) / 1e6,
        ),
        value("gauge", "nodejs_heap_size_total_bytes", "Size of the JavaScript heap of the broker.", heapTotal),
        value("gauge", "nodejs_heap_size_used_bytes", "Used part of the JavaScript heap of the broker.", heapUsed),
        value(
          "gauge",
          "nodejs_external_memory_bytes",
          "Memory of buffers and other objects outside the JavaScript heap.",
          external,
        ),
        ...delaysOf(delay),
        collections.family(),
      ];
      delay.reset();
      return families;
    },
    close() {
      delay.disable();
      collections.close();
    },
  };
}

const value = (type: "counter" | "gauge", name: string, help: string, number: number): MetricFamily => ({
  name,
  type,
  help,
  labels: [],
  buckets: [],
  labelValues: [],
  numbers: [number],
});

/**
 * Returns the delays of the event loop. Node measures the time between two runs of a timer. What exceeds the period of
 * the timer is the delay.
 */
function delaysOf(delay: ReturnType<typeof monitorEventLoopDelay>): MetricFamily[] {
  if (delay.count === 0) return [];
  const seconds = (nanoseconds: number): number => Math.max(0, nanoseconds / 1e9 - DELAY_PERIOD_MS / 1e3);
  const since = "of the broker's event loop since metrics were last collected.";
  return [
    value("gauge", "nodejs_eventloop_lag_mean_seconds", `Mean delay ${since}`, seconds(delay.mean)),
    value("gauge", "nodejs_eventloop_lag_max_seconds", `Maximum delay ${since}`, seconds(delay.max)),
    value("gauge", "nodejs_eventloop_lag_p50_seconds", `Median delay ${since}`, seconds(delay.percentile(50))),
    value(
      "gauge",
      "nodejs_eventloop_lag_p90_seconds",
      `90th percentile of the delay ${since}`,
      seconds(delay.percentile(90)),
    ),
    value(
      "gauge",
      "nodejs_eventloop_lag_p99_seconds",
      `99th percentile of the delay ${since}`,
      seconds(delay.percentile(99)),
    ),
  ];
}

/** Counts the garbage collections of this thread by kind and duration. */
function measureCollections(): { family(): MetricFamily; close(): void } {
  const width = GC_BUCKETS.length + 2;
  const kinds = [...GC_KINDS.values()];
  const numbers = new Array<number>(kinds.length * width).fill(0);
  const add = (at: number, amount: number): void => {
    numbers[at] = (numbers[at] ?? 0) + amount;
  };
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const kind = kinds.indexOf(GC_KINDS.get(kindOf(entry)) ?? "");
      if (kind < 0) continue;
      const seconds = entry.duration / 1e3;
      const bucket = GC_BUCKETS.findIndex((bound) => seconds <= bound);
      add(kind * width + (bucket < 0 ? GC_BUCKETS.length : bucket), 1);
      add(kind * width + width - 1, seconds);
    }
  });
  observer.observe({ entryTypes: ["gc"] });
  return {
    family: () => ({
      name: "nodejs_gc_duration_seconds",
      type: "histogram",
      help: "Duration of the broker's garbage collections, by kind.",
      labels: ["kind"],
      buckets: GC_BUCKETS,
      labelValues: kinds,
      numbers,
    }),
    close: () => observer.disconnect(),
  };
}

/** Returns the kind of a garbage collection. The types of Node lack the details of an entry. */
function kindOf(entry: object): number {
  const detail = "detail" in entry ? entry.detail : undefined;
  return typeof detail === "object" && detail !== null && "kind" in detail ? Number(detail.kind) : 0;
}
