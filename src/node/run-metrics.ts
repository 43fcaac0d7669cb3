import type { Metrics, ReadSeries } from "../base/ports.js";

type Reader = ReadSeries<never>;

/** The readers of one metric. The `Metrics` port cannot remove a reader, so each run fills the same slots. */
interface Slots {
  readers: Reader[];
  registered: number;
}

/**
 * The metrics of a broker that may reopen its data folder. Counters and histograms continue. The gauges and totals of
 * one run are replaced by those of the next, because both together would report each series twice.
 */
export class RunMetrics implements Metrics {
  readonly counter: Metrics["counter"];
  readonly histogram: Metrics["histogram"];
  readonly removeHistogram: Metrics["removeHistogram"];
  readonly gauge: Metrics["gauge"];
  readonly total: Metrics["total"];
  readonly collectIn: NonNullable<Metrics["collectIn"]>;
  readonly #slots = new Map<string, Slots>();

  constructor(metrics: Metrics) {
    this.counter = (name, labels) => metrics.counter(name, labels);
    this.histogram = (name, labels) => metrics.histogram(name, labels);
    this.removeHistogram = (name, labels) => metrics.removeHistogram(name, labels);
    this.gauge = (name, read) => this.#add(name, read, (slot) => metrics.gauge(name, slot));
    this.total = (name, read) => this.#add(name, read, (slot) => metrics.total(name, slot));
    this.collectIn = (lane) => metrics.collectIn?.(lane);
  }

  endRun(): void {
    for (const slots of this.#slots.values()) slots.readers = [];
  }

  #add<Labels>(name: string, read: ReadSeries<Labels>, register: (slot: ReadSeries<Labels>) => void): void {
    const slots = this.#slots.get(name) ?? { readers: [], registered: 0 };
    this.#slots.set(name, slots);
    const at = slots.readers.push(read as Reader) - 1;
    if (at < slots.registered) return;
    slots.registered += 1;
    register((report: (value: number, labels: Labels) => void) => slots.readers[at]?.(report));
  }
}
