/**
 * Interfaces that a real process and the simulation implement differently. Only their implementations may read the
 * system's clock, draw random numbers or set timers; the linter enforces this.
 */
import type { CoreMetrics, LabelValues, MetricName, MetricTable } from "./metrics/metrics.ts";

/** A timer that a `Clock` has started. `cancel` prevents all further calls to the timer's function. */
export interface Timer {
  cancel(): void;
}

export interface Clock {
  /**
   * Returns the time of the system's clock in milliseconds since 1970. This time may jump forwards and back, so use it
   * only for timestamps.
   */
  wallMs(): number;
  /**
   * Returns the milliseconds since an arbitrary moment. The value never decreases. Use it for durations and deadlines.
   */
  monotonicMs(): number;
  /** Calls `run` once after `delayMs`. A pending timer does not keep the process alive. */
  after(delayMs: number, run: () => void): Timer;
  /** Calls `run` every `periodMs` until the timer is cancelled. A pending timer does not keep the process alive. */
  every(periodMs: number, run: () => void): Timer;
  /** Calls `run` after the event loop has handled the IO that is ready, like Node's `setImmediate`. */
  soon(run: () => void): void;
  /** Returns the milliseconds that the event loop has waited for events. Absent if no time passes while code runs. */
  idleMs?(): number;
  /** Only in a test cluster, whose timers run faster than `wallMs` while it works. See `src/testing/README.md`. */
  readonly calendar?: Calendar;
}

/**
 * Timers that follow `Clock.wallMs`, which a test moves. They are for the times that a user's program chooses, such as
 * the delay of a job.
 */
export interface Calendar extends Pick<Clock, "after"> {
  /**
   * Calls `wake` when `wallMs` reaches a time, if that time is in the future. Replaces the earlier call with the same
   * function; Infinity only cancels it.
   */
  wakeAt(timeMs: number, wake: () => void): void;
  /** Calls `run` before the calendar leaps, and after its last leap. Use it through `periodically`. */
  atStops(run: () => void): Timer;
}

/** Bounds of the current time, in milliseconds since 1970. */
export interface Moment {
  /** The earliest possible time. 0 while the time is unknown. */
  readonly earliestMs: number;
  /** The latest possible time, as far as the broker knows. At least `earliestMs`. */
  readonly latestMs: number;
  /**
   * Whether a date after `latestMs` is certainly wrong. If false, the clock of this broker may be slow, and a later
   * date may be correct.
   */
  readonly isCertain: boolean;
}

/**
 * The time on which the brokers of a cluster agree; `core/cluster/cluster-time.ts` explains how. Data that expires is
 * dated with `latestMs`, and this date is later compared with `earliestMs`. If the clocks are uncertain, data therefore
 * expires too late rather than too early.
 */
export interface ClusterTime {
  now(): Moment;
}

export interface Random {
  /** Returns a random whole number from 0 to `bound` − 1. `bound` is at most 2^32. */
  below(bound: number): number;
  uuid(): string;
}

/**
 * Measures this process. The simulation has no process of its own for each broker, so its brokers have no such port.
 */
export interface ProcessUsage {
  /** Returns the resident set size. */
  memoryBytes(): number;
  /** Returns the processor time that the process has used since it started, in milliseconds. */
  processorMs(): number;
  /** Starts to measure the delay of the event loop. */
  watchEventLoop(): EventLoopWatch;
}

export interface EventLoopWatch {
  /** Returns the 99th percentile of the delay in milliseconds since the last call. */
  takeDelayMs(): number;
  stop(): void;
}

/** Logs events, each with fields and a message. `observe/` formats them as lines. */
export interface Logger {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
  child(fields: object): Logger;
}

export const silentLogger: Logger = {
  debug() {},
  info() {},
  warn() {},
  error() {},
  child: () => silentLogger,
};

/** One time series of a counter. */
export interface Counter {
  /** @param count at least 0; default: 1 */
  add(count?: number): void;
}

/** One time series of a histogram. */
export interface Histogram {
  /** @param value in the unit of the metric */
  record(value: number): void;
}

/** The part of a lane of the scheduler that the collection of metrics uses. */
export interface CollectingLane {
  each<Item>(items: Iterable<Item>, visit: (item: Item) => void): Promise<void>;
}

/** Reports the series of a metric. If there can be thousands, it is a generator that yields between short steps. */
export type ReadSeries<Labels> =
  | ((report: (value: number, labels: Labels) => void) => void)
  | ((report: (value: number, labels: Labels) => void) => Generator<void, void, void>);

/**
 * The metrics of one broker, which `metrics.ts` declares. On hot paths, get a counter or histogram once, in the
 * constructor: getting it may allocate memory, but `add` and `record` do not. Gauges and totals are read only when
 * metrics are collected, so ten thousand partitions cost nothing in between.
 */
export interface Metrics<Table extends MetricTable = CoreMetrics> {
  counter<Name extends MetricName<"counter", Table>>(name: Name, labels: LabelValues<Name, Table>): Counter;
  histogram<Name extends MetricName<"histogram", Table>>(name: Name, labels: LabelValues<Name, Table>): Histogram;
  /** Stops exporting one series of a histogram, because its subject no longer exists. */
  removeHistogram<Name extends MetricName<"histogram", Table>>(name: Name, labels: LabelValues<Name, Table>): void;
  /** Registers a function that reports the current value of each time series. */
  gauge<Name extends MetricName<"gauge", Table>>(name: Name, read: ReadSeries<LabelValues<Name, Table>>): void;
  /**
   * Like `gauge`, for a counter whose totals are kept elsewhere. Each reported value is the total since the broker
   * started.
   */
  total<Name extends MetricName<"counter", Table>>(name: Name, read: ReadSeries<LabelValues<Name, Table>>): void;
  /** Sets how the readers of gauges and totals get their turns. */
  collectIn?(lane: CollectingLane): void;
}

export const noOpMetrics: Metrics = {
  counter: () => ({ add() {} }),
  histogram: () => ({ record() {} }),
  removeHistogram() {},
  gauge() {},
  total() {},
};
