/** Functions that calculate figures from samples. */
// biome-ignore lint/plugin: a histogram; it reads no clock
import { createHistogram, type RecordableHistogram } from "node:perf_hooks";

/** Percentiles of latencies, in milliseconds. */
export interface LatencySummary {
  readonly samples: number;
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

const LATENCY_US_MAX = 3_600e6;

/** Collects latencies from a microsecond to an hour in an HDR histogram with three significant digits. */
export class Latencies {
  readonly #histogram: RecordableHistogram = createHistogram({ lowest: 1, highest: LATENCY_US_MAX, figures: 3 });

  addAll(latenciesUs: Iterable<number>): void {
    for (const us of latenciesUs) this.#histogram.record(Math.min(Math.max(1, us), LATENCY_US_MAX));
  }

  /** Undefined without samples. */
  get summary(): LatencySummary | undefined {
    const { count, max } = this.#histogram;
    if (count === 0) return undefined;
    const at = (percent: number): number => Math.min(max, this.#histogram.percentile(percent)) / 1e3;
    return { samples: count, p50: at(50), p99: at(99), p999: at(99.9), max: max / 1e3 };
  }
}

export interface Rate {
  readonly recordsPerSecond: number;
  readonly megabytesPerSecond: number;
}

interface Count {
  readonly atMs: number;
  readonly records: number;
  readonly bytes: number;
}

/** Returns the sum of the rates of several counters. Each pair contains two readings of one counter. */
export function rateBetween(pairs: readonly (readonly [from: Count, to: Count])[]): Rate {
  let recordsPerSecond = 0;
  let bytesPerSecond = 0;
  for (const [from, to] of pairs) {
    const seconds = (to.atMs - from.atMs) / 1e3;
    if (seconds <= 0) continue;
    recordsPerSecond += (to.records - from.records) / seconds;
    bytesPerSecond += (to.bytes - from.bytes) / seconds;
  }
  return { recordsPerSecond, megabytesPerSecond: bytesPerSecond / 1e6 };
}

/** Undefined without values. */
export function median(values: readonly number[]): number | undefined {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length / 2;
  const upper = sorted[Math.floor(middle)];
  const lower = sorted[Math.ceil(middle) - 1];
  return upper === undefined || lower === undefined ? undefined : (lower + upper) / 2;
}

/** Returns the quotient, or undefined if the divisor is 0. */
export const per = (value: number, divisor: number): number | undefined => (divisor > 0 ? value / divisor : undefined);

/** The size of a follower's data, and the size that it has to reach (`leader`), in bytes. */
export interface FollowerSize {
  readonly atMs: number;
  readonly follower: number;
  readonly leader: number;
}

/**
 * Returns the time until a follower lacked at most `slackBytes`, and the rate at which its data grew until then.
 * Undefined if it always lacked more.
 */
export function catchUpSpeed(
  observed: readonly FollowerSize[],
  slackBytes: number,
): { readonly ms: number; readonly bytesPerSecond: number } | undefined {
  const [first] = observed;
  const last = observed.find(({ follower, leader }) => leader - follower <= slackBytes);
  if (first === undefined || last === undefined) return undefined;
  const ms = last.atMs - first.atMs;
  return { ms, bytesPerSecond: ms > 0 ? ((last.follower - first.follower) / ms) * 1e3 : 0 };
}
