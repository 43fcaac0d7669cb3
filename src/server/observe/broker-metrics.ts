import { assert } from "../../base/assert.ts";
import { coreMetrics, type LabelValues, type MetricName, type MetricTable } from "../../base/metrics/metrics.ts";
import type { Clock, CollectingLane, Counter, Histogram, Metrics, ReadSeries } from "../../base/ports.ts";
import { Scheduler } from "../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced } from "../../base/scheduler/sliced.ts";
import type { MetricFamily } from "./metric-family.ts";

/** The maximum number of time series of one metric. */
const SERIES_MAX = 1_000;

type Labels = Readonly<Record<string, string>>;
type Report = (value: number, labels: Labels) => void;

interface Series {
  readonly labelValues: readonly string[];
  /** Adds the numbers of this series to `MetricFamily.numbers`. */
  write(numbers: number[]): void;
}

class CounterSeries implements Counter, Series {
  readonly labelValues: readonly string[];
  #total = 0;

  constructor(labelValues: readonly string[]) {
    this.labelValues = labelValues;
  }

  add(count = 1): void {
    this.#total += count;
  }

  write(numbers: number[]): void {
    numbers.push(this.#total);
  }
}

class HistogramSeries implements Histogram, Series {
  readonly labelValues: readonly string[];
  readonly #bounds: readonly number[];
  /** The number of values in each bucket, the number above the last bound, and the sum of all values. */
  readonly #numbers: Float64Array;

  constructor(labelValues: readonly string[], bounds: readonly number[]) {
    this.labelValues = labelValues;
    this.#bounds = bounds;
    this.#numbers = new Float64Array(bounds.length + 2);
  }

  record(value: number): void {
    const bounds = this.#bounds;
    const numbers = this.#numbers;
    let bucket = 0;
    while (bucket < bounds.length && value > (bounds[bucket] ?? 0)) bucket += 1;
    numbers[bucket] = (numbers[bucket] ?? 0) + 1;
    numbers[bounds.length + 1] = (numbers[bounds.length + 1] ?? 0) + value;
  }

  write(numbers: number[]): void {
    numbers.push(...this.#numbers);
  }
}

/** The series and readers of one metric. */
interface Metric {
  readonly series: Map<string, Series>;
  readonly readers: ReadSeries<Labels>[];
  /** Series that are not exported because there are too many. The set has the same limit as the exported series. */
  readonly omitted: Set<string>;
}

/**
 * Keeps the metrics of a broker as plain numbers until somebody collects them. The number of series of each metric is
 * limited. The metric `quire_series_omitted` counts the series that are missing for this reason.
 */
export class BrokerMetrics implements Metrics {
  /** A lane of its own, until the broker has a scheduler. */
  #lane: CollectingLane;
  readonly #table: MetricTable;
  readonly #seriesMax: number;
  readonly #metrics = new Map<MetricName, Metric>();

  constructor({
    clock,
    table = coreMetrics,
    seriesMax = SERIES_MAX,
  }: { readonly clock: Clock; readonly table?: MetricTable; readonly seriesMax?: number }) {
    this.#lane = new Scheduler(clock).background("statistics");
    this.#table = table;
    this.#seriesMax = seriesMax;
  }

  counter<Name extends MetricName<"counter">>(name: Name, labels: LabelValues<Name>): Counter {
    return this.#seriesOf(name, labels, (labelValues) => new CounterSeries(labelValues));
  }

  histogram<Name extends MetricName<"histogram">>(name: Name, labels: LabelValues<Name>): Histogram {
    return this.#seriesOf(
      name,
      labels,
      (labelValues) => new HistogramSeries(labelValues, this.#declarationOf(name).buckets),
    );
  }

  removeHistogram<Name extends MetricName<"histogram">>(name: Name, labels: LabelValues<Name>): void {
    this.#metrics.get(name)?.series.delete(JSON.stringify(valuesOf(this.#declarationOf(name).labels, labels)));
  }

  gauge<Name extends MetricName<"gauge">>(name: Name, read: ReadSeries<LabelValues<Name>>): void {
    this.#metric(name).readers.push(read);
  }

  total<Name extends MetricName<"counter">>(name: Name, read: ReadSeries<LabelValues<Name>>): void {
    this.#metric(name).readers.push(read);
  }

  collectIn(lane: CollectingLane): void {
    this.#lane = lane;
  }

  /** Reads all metrics. If this takes long, other work of the event loop is done in between. */
  async collect(): Promise<MetricFamily[]> {
    const omitted: { readonly name: MetricName; readonly count: number }[] = [];
    const families: MetricFamily[] = [];
    for (const [name, metric] of this.#metrics) {
      const { family, count } = await runSliced(this.#lane, this.#read(name, metric));
      families.push(family);
      if (count > 0) omitted.push({ name, count });
    }
    families.push({
      ...this.#declarationOf("quire_series_omitted"),
      labelValues: omitted.map(({ name }) => name),
      numbers: omitted.map(({ count }) => count),
    });
    return families;
  }

  *#read(name: MetricName, { series, readers, omitted }: Metric): Sliced<{ family: MetricFamily; count: number }> {
    const declaration = this.#declarationOf(name);
    const labelValues: string[] = [];
    const numbers: number[] = [];
    for (const one of series.values()) {
      labelValues.push(...one.labelValues);
      one.write(numbers);
    }
    let left = this.#seriesMax - series.size;
    const report: Report = (value, labels) => {
      left -= 1;
      if (left < 0) return;
      for (const label of declaration.labels) labelValues.push(labels[label] ?? "");
      numbers.push(value);
    };
    for (const read of readers) {
      const steps = read(report);
      if (typeof steps === "object") yield* steps;
    }
    return { family: { ...declaration, labelValues, numbers }, count: omitted.size + Math.max(0, -left) };
  }

  #metric(name: MetricName): Metric {
    return this.#metrics.getOrInsertComputed(name, () => ({ series: new Map(), readers: [], omitted: new Set() }));
  }

  /** Returns the series with these labels. Above the limit, the returned series is never exported. */
  #seriesOf<S extends Series>(name: MetricName, labels: Labels, create: (labelValues: readonly string[]) => S): S {
    const metric = this.#metric(name);
    const labelValues = valuesOf(this.#declarationOf(name).labels, labels);
    const key = JSON.stringify(labelValues);
    const known = metric.series.get(key);
    // The cast is safe, because all series of a metric have the type that the table declares for it.
    if (known !== undefined) return known as S;
    const created = create(labelValues);
    if (metric.series.size < this.#seriesMax) metric.series.set(key, created);
    else if (metric.omitted.size < this.#seriesMax) metric.omitted.add(key);
    return created;
  }

  #declarationOf(name: string): Omit<MetricFamily, "labelValues" | "numbers"> {
    const metric = this.#table[name];
    assert(metric !== undefined, () => `the metric ${name} is declared`);
    return { name, type: metric.type, help: metric.help, labels: metric.labels, buckets: metric.buckets ?? [] };
  }
}

const valuesOf = (names: readonly string[], labels: Labels): string[] => names.map((name) => labels[name] ?? "");
