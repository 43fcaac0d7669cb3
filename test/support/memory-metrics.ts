import type { LabelValues, MetricName } from "../../src/base/metrics/metrics.ts";
import type { Counter, Histogram, Metrics } from "../../src/base/ports.ts";
import type { installedMetrics } from "../../src/installed/metrics.ts";

type Table = typeof installedMetrics;
type Report<Name extends keyof Table> = (value: number, labels: LabelValues<Name, Table>) => void;

/** Keeps the metrics of one broker in memory, where tests read them. */
export class MemoryMetrics implements Metrics {
  readonly #values = new Map<string, number[]>();
  readonly #gauges = new Map<string, (report: (value: number, labels: object) => void) => void>();

  counter<Name extends MetricName<"counter", Table>>(name: Name, labels: LabelValues<Name, Table>): Counter {
    return { add: (count = 1) => void this.#valuesOf(name, labels).push(count) };
  }

  histogram<Name extends MetricName<"histogram", Table>>(name: Name, labels: LabelValues<Name, Table>): Histogram {
    return { record: (value) => void this.#valuesOf(name, labels).push(value) };
  }

  removeHistogram<Name extends MetricName<"histogram", Table>>(name: Name, labels: LabelValues<Name, Table>): void {
    this.#valuesOf(name, labels).length = 0;
  }

  gauge<Name extends MetricName<"gauge", Table>>(name: Name, read: (report: Report<Name>) => void): void {
    this.#gauges.set(name, read);
  }

  total<Name extends MetricName<"counter", Table>>(name: Name, read: (report: Report<Name>) => void): void {
    this.#gauges.set(name, read);
  }

  /** The sum of a counter's series. */
  count<Name extends MetricName<"counter", Table>>(name: Name, labels: LabelValues<Name, Table>): number {
    return this.#valuesOf(name, labels).reduce((sum, value) => sum + value, 0);
  }

  /** The recorded values of a histogram's series, in order. */
  recorded<Name extends MetricName<"histogram", Table>>(
    name: Name,
    labels: LabelValues<Name, Table>,
  ): readonly number[] {
    return this.#valuesOf(name, labels);
  }

  /** The present values of a gauge, or of a counter whose totals are kept elsewhere. */
  read<Name extends MetricName<"gauge" | "counter", Table>>(
    name: Name,
  ): { readonly value: number; readonly labels: object }[] {
    const series: { value: number; labels: object }[] = [];
    const steps: unknown = this.#gauges.get(name)?.((value, labels) => series.push({ value, labels }));
    if (typeof steps === "object") Array.from(steps as Iterable<void>);
    return series;
  }

  #valuesOf(name: string, labels: object): number[] {
    const key = `${name} ${JSON.stringify(labels)}`;
    return this.#values.getOrInsert(key, []);
  }
}
