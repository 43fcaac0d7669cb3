/** The time over which the trend is calculated, and the length of its samples. */
const SPAN_MS = 3_600_000;
const SAMPLE_MS = 60_000;
/** Two samples need this time. */
const SPAN_MS_MIN = 60_000;
/** The recent rate covers two such steps. A broker that nobody watches measures its disk about every ten seconds. */
const STEP_MS = 9_000;

/** The least free space in a minute, and when it was measured. */
interface Sample {
  readonly sinceMs: number;
  atMs: number;
  freeBytes: number;
}

/**
 * Estimates when the free space of a disk ends. Expired records are deleted in whole segments, often of many partitions
 * at once, so the free space goes up and down although the disk does not fill. Only its lowest values show a trend.
 *
 * The rate is that of the last hour, or that of the last seconds if it is higher. The first alone would promise hours
 * to a disk that has just begun to fill within minutes.
 */
export class DiskTrend {
  readonly #samples: Sample[] = [];
  /** The least free space of the last hour, as it was at each recent measurement. */
  readonly #lows: Low[] = [];

  /** Adds a measurement. @param atMs a monotonic time */
  add(freeBytes: number, atMs: number): void {
    const last = this.#samples.at(-1);
    if (last === undefined || atMs - last.sinceMs >= SAMPLE_MS) this.#samples.push({ sinceMs: atMs, atMs, freeBytes });
    else if (freeBytes < last.freeBytes) Object.assign(last, { atMs, freeBytes });
    while (atMs - (this.#samples[0] as Sample).sinceMs > SPAN_MS) this.#samples.shift();
    this.#lows.push({ atMs, freeBytes: lowest(this.#samples).freeBytes });
    while (atMs - (this.#lows[0] as Low).atMs > SAMPLE_MS) this.#lows.shift();
  }

  /**
   * Returns the time until only `reserveBytes` are left. Undefined while the free space does not shrink, or the trend
   * is not known yet.
   */
  fullInMs({
    freeBytes,
    reserveBytes,
    atMs,
  }: {
    readonly freeBytes: number;
    readonly reserveBytes: number;
    readonly atMs: number;
  }): number | undefined {
    const bytesPerMs = Math.max(this.#rateOfHour({ freeBytes, atMs }), this.#recentRate());
    if (bytesPerMs === 0) return undefined;
    const fullInMs = Math.round(Math.max(0, freeBytes - reserveBytes) / bytesPerMs);
    // Other brokers and clients refuse a whole message that contains a larger number.
    return Number.isSafeInteger(fullInMs) ? fullInMs : undefined;
  }

  #rateOfHour(now: Low): number {
    const [first] = this.#samples;
    if (first === undefined || now.atMs - first.sinceMs < SPAN_MS_MIN) return 0;
    const half = Math.ceil(this.#samples.length / 2);
    return rateBetween(lowest(this.#samples.slice(0, half)), lowest([...this.#samples.slice(half), now]));
  }

  /** Returns the lower rate of the last two steps, because a single large file is no trend. */
  #recentRate(): number {
    const stepBefore = (later: Low | undefined): Low | undefined =>
      later && this.#lows.findLast(({ atMs }) => later.atMs - atMs >= STEP_MS);
    const last = this.#lows.at(-1);
    const middle = stepBefore(last);
    const first = stepBefore(middle);
    return first && middle && last ? Math.min(rateBetween(first, middle), rateBetween(middle, last)) : 0;
  }
}

/** Returns the bytes per millisecond by which the free space has shrunk, or 0. */
const rateBetween = (before: Low, after: Low): number =>
  after.freeBytes < before.freeBytes ? (before.freeBytes - after.freeBytes) / (after.atMs - before.atMs) : 0;

type Low = Pick<Sample, "atMs" | "freeBytes">;
const lowest = (samples: readonly Low[]): Low =>
  samples.reduce((low, sample) => (sample.freeBytes <= low.freeBytes ? sample : low));
