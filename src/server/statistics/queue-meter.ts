import type { Clock } from "../../base/ports.js";
import type { LocalQueue } from "../../core/broker/queues/local-queue.js";
import type { QueueReport } from "../../core/broker/queues/queues-port.js";
import type { Totals } from "../../core/broker/queues/state/group-state.js";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.js";
import type { QueueGroupReport } from "../../core/links/broker-report.js";
import { type Leadership, QueueCounters } from "./queue-counters.js";

/**
 * A report waits this long for the numbers of jobs, because counting may read from the disk. Then it uses the last
 * ones.
 */
const WAIT_MS_MAX = 300;
/** Older numbers of jobs count as unknown. */
const AGE_MS_MAX = 30_000;
/** The time after which counting lets other work run. */
const SLICE_MS = 4;

/** What the meter reads of a queue group on this broker. */
export interface MeteredQueue extends Pick<LocalQueue, "info" | "hasDemand"> {
  readonly takers: readonly unknown[];
  readonly dispatchers: ReadonlyMap<
    number,
    Leadership & {
      readonly partition: { readonly isLed: boolean };
      readonly state: { readonly unusedSinceMs?: number };
      readonly consumers?: { readonly count: number } | undefined;
    }
  >;
}

export interface QueueMeterOptions<Queue> {
  readonly queues: () => readonly Queue[];
  /** Counts the jobs in the partitions that this broker leads. */
  readonly count: (queue: Queue) => Promise<QueueReport>;
  readonly clock: Clock;
}

/** The report on a queue group, and what only the metrics of this broker contain. */
export interface MeasuredQueue {
  readonly info: QueueGroupInfo;
  readonly report: QueueGroupReport;
  /** What has happened in partitions while this broker led them. No value ever falls. */
  readonly totals: Totals;
  /** See `QueueReport.unfiltered`. */
  readonly unfiltered: number;
}

/** Measures the queue groups in the partitions that this broker leads. */
export class QueueMeter<Queue extends MeteredQueue = LocalQueue> {
  readonly #options: QueueMeterOptions<Queue>;
  readonly #counters = new WeakMap<Queue, QueueCounters>();
  readonly #jobs = new WeakMap<Queue, { readonly atMs: number; readonly report: QueueReport }>();
  #counting: Promise<void> | undefined;
  #measuredMs: number;

  constructor(options: QueueMeterOptions<Queue>) {
    this.#options = options;
    this.#measuredMs = options.clock.monotonicMs();
  }

  /** Returns the groups in the order in which this broker has met them. */
  async measure(): Promise<readonly MeasuredQueue[]> {
    const { queues, clock } = this.#options;
    if (queues().length > 0) await this.#countInTime();
    const nowMs = clock.monotonicMs();
    const measured = queues().map((queue) => this.#measureOne(queue, nowMs));
    this.#measuredMs = nowMs;
    return measured;
  }

  #measureOne(queue: Queue, nowMs: number): MeasuredQueue {
    const counters = this.#counters.get(queue) ?? new QueueCounters(this.#measuredMs);
    this.#counters.set(queue, counters);
    // A follower goes on applying steps, which the new leader counts.
    const led = [...queue.dispatchers.values()].filter(({ partition }) => partition.isLed);
    counters.update(led, nowMs);
    const last = this.#jobs.get(queue);
    const isValid =
      last !== undefined &&
      nowMs - last.atMs < AGE_MS_MAX &&
      last.report.partitions.every((partition) => queue.dispatchers.has(partition));
    const jobs = isValid ? last.report : undefined;
    const {
      waiting = 0,
      delayed = 0,
      running = 0,
      retrying = 0,
      oldestWaitingMs = 0,
      heldKeys = 0,
      fullPartitions = 0,
    } = jobs ?? {};
    // The unwritten dead letters of an AMQP queue are only on their way to its exchange.
    const dead = (jobs?.dead ?? 0) - (queue.info.amqp === undefined ? 0 : (jobs?.unwrittenDeadLetters ?? 0));
    const unusedSinceMs = led.reduce(
      (first, { state }) => Math.min(first, state.unusedSinceMs || first),
      Number.POSITIVE_INFINITY,
    );
    // A worker that uses Take has no connection. It shows only while it holds jobs or waits for some.
    const workers = Math.max(queue.takers.length, jobs?.workers.length ?? 0, Number(queue.hasDemand));
    const report: QueueGroupReport = {
      id: queue.info.id,
      partitions: jobs?.partitions.length ?? 0,
      waiting,
      delayed,
      running,
      retrying,
      dead,
      oldestWaitingMs,
      heldKeys,
      fullPartitions,
      // An AMQP channel that only gets single messages, or has cancelled its consumer, does not count as a consumer.
      workers:
        queue.info.amqp === undefined
          ? workers
          : led.reduce((most, { consumers }) => Math.max(most, consumers?.count ?? 0), 0),
      ...counters.recent(nowMs),
      ...(Number.isFinite(unusedSinceMs) && { unusedSinceMs }),
    };
    return { info: queue.info, report, totals: counters.totals, unfiltered: jobs?.unfiltered ?? 0 };
  }

  #countInTime(): Promise<void> {
    this.#counting ??= this.#countAll().finally(() => {
      this.#counting = undefined;
    });
    const counting = this.#counting;
    return new Promise((resolve, reject) => {
      const timer = this.#options.clock.after(WAIT_MS_MAX, resolve);
      counting.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  async #countAll(): Promise<void> {
    const { queues, count, clock } = this.#options;
    let untilMs = clock.monotonicMs() + SLICE_MS;
    for (const queue of queues()) {
      const report = await count(queue);
      this.#jobs.set(queue, { atMs: clock.monotonicMs(), report });
      if (clock.monotonicMs() < untilMs) continue;
      await new Promise<void>((resolve) => clock.soon(resolve));
      untilMs = clock.monotonicMs() + SLICE_MS;
    }
  }
}
