import type { Clock, EventLoopWatch, ProcessUsage } from "../../base/ports.ts";
import type { ResourceReport } from "../../core/links/broker-report.ts";
import { DiskTrend } from "./disk-trend.ts";
import type { RecentDurations } from "./recent-durations.ts";

export interface ResourceMeterOptions {
  readonly usage: ProcessUsage | undefined;
  /** Durations of syncs to disk, in seconds. */
  readonly syncs: RecentDurations;
  readonly disk: MeasuredDisk;
  readonly reserveBytes: number;
  readonly clock: Clock;
}

export interface MeasuredDisk {
  /** Both values are Infinity if the file system reports no size. */
  readonly measured: { readonly sizeBytes: number; readonly freeBytes: number };
  look(): Promise<void>;
}

/** The values that are measured over a time. */
interface Recent {
  readonly cpu: number;
  readonly eventLoopDelayMs: number;
  readonly syncMs: number | undefined;
}

/** Two such intervals are the last ten seconds. */
const SAMPLE_MS = 5_000;
const LOOK_MS_MAX = 250;
const QUANTILE = 0.99;
const NOTHING: Recent = { cpu: 0, eventLoopDelayMs: 0, syncMs: undefined };

/** Measures the resources of this broker. */
export class ResourceMeter {
  readonly #options: ResourceMeterOptions;
  readonly #trend = new DiskTrend();
  readonly #eventLoop: EventLoopWatch | undefined;
  #sampledMs: number;
  #processorMs: number;
  #earlier = NOTHING;
  #later = NOTHING;

  constructor(options: ResourceMeterOptions) {
    this.#options = options;
    this.#eventLoop = options.usage?.watchEventLoop();
    this.#sampledMs = options.clock.monotonicMs();
    this.#processorMs = options.usage?.processorMs() ?? 0;
  }

  /** Takes a sample if the last one is old enough. */
  update(): void {
    const { clock, usage, syncs } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#sampledMs < SAMPLE_MS) return;
    const processorMs = usage?.processorMs() ?? 0;
    const seconds = syncs.take(QUANTILE);
    this.#earlier = this.#later;
    this.#later = {
      cpu: (processorMs - this.#processorMs) / (nowMs - this.#sampledMs),
      eventLoopDelayMs: this.#eventLoop?.takeDelayMs() ?? 0,
      syncMs: seconds === undefined ? undefined : seconds * 1_000,
    };
    this.#processorMs = processorMs;
    this.#sampledMs = nowMs;
  }

  async report(): Promise<ResourceReport> {
    const { disk, reserveBytes, clock, usage } = this.#options;
    await this.#lookBriefly();
    this.update();
    const { sizeBytes, freeBytes } = disk.measured;
    const atMs = clock.monotonicMs();
    // Network file systems without a limit claim a size such as 8 EiB. Other brokers and clients refuse a whole message
    // that contains such a number.
    const isKnown = Number.isSafeInteger(freeBytes) && Number.isSafeInteger(sizeBytes);
    if (isKnown) this.#trend.add(freeBytes, atMs);
    const a = this.#earlier;
    const b = this.#later;
    return {
      ...(isKnown && {
        diskBytes: sizeBytes,
        diskFreeBytes: freeBytes,
        diskFullInMs: this.#trend.fullInMs({ freeBytes, reserveBytes, atMs }),
      }),
      memoryBytes: usage?.memoryBytes() ?? 0,
      cpu: (a.cpu + b.cpu) / 2,
      eventLoopDelayMs: Math.max(a.eventLoopDelayMs, b.eventLoopDelayMs),
      syncMs: a.syncMs === undefined || b.syncMs === undefined ? (a.syncMs ?? b.syncMs) : Math.max(a.syncMs, b.syncMs),
    };
  }

  /** A hung disk can block the measurement, or all threads of the pool. The last measurement then counts. */
  #lookBriefly(): Promise<void> {
    const { disk, clock } = this.#options;
    return new Promise((resolve, reject) => {
      const timer = clock.after(LOOK_MS_MAX, resolve);
      disk
        .look()
        .then(resolve, reject)
        .finally(() => timer.cancel());
    });
  }

  stop(): void {
    this.#eventLoop?.stop();
  }
}
