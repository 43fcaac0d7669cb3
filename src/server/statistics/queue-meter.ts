import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced, scan, visitEach } from "../../base/scheduler/sliced.ts";
import type { LocalQueue } from "../../core/broker/queues/local-queue.ts";
import type { QueueReport } from "../../core/broker/queues/queues-port.ts";
import type { Totals } from "../../core/broker/queues/state/group-state.ts";
import type { QueueGroupInfo } from "../../core/cluster/queue-info.ts";
import type { QueueGroupReport } from "../../core/links/broker-report.ts";
import { AgingReport } from "./aging-report.ts";
import { lifetimeCounts } from "./lifetime-counts.ts";
import { type Leadership, QueueCounters } from "./queue-counters.ts";
import { Rotation } from "./rotation.ts";
import type { RowFeed } from "./row-feed.ts";

/**
 * A report waits this long for the numbers of jobs, because counting may read from the disk. Then it uses the last
 * ones.
 */
const WAIT_MS_MAX = 300;
/** Older numbers of jobs count as unknown. */
const AGE_MS_MAX = 30_000;
/** The rates of a group that has rested for this time begin at the end of its rest. */
const RESTED_MS = 10_000;
/** More than the workers of a group, so that a worker that leaves does not hide an entry. */
const STAMP_PER_ENTRY = 2 ** 16;

/** What the meter reads of a queue group on this broker. */
export interface MeteredQueue extends Pick<LocalQueue, "info" | "hasDemand"> {
  readonly takers: readonly unknown[];
  readonly parked?: Pick<LocalQueue["parked"], "size" | "get" | "values">;
  readonly dispatchers: ReadonlyMap<
    number,
    Leadership & {
      readonly partition: { readonly isLed: boolean; readonly replica: { readonly appliedIndex: number } };
      readonly state: { readonly unusedSinceMs?: number };
      readonly consumers?: { readonly count: number } | undefined;
    }
  >;
}

export interface QueueMeterOptions<Queue> {
  readonly queues: () => readonly Queue[];
  /** Counts the jobs in the partitions that this broker leads. */
  readonly count: (queue: Queue) => Promise<QueueReport>;
  readonly rows: Pick<RowFeed, "set" | "delete">;
  readonly clock: Clock;
  readonly lane: Lane;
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

/** What the meter remembers of a queue group. */
interface Entry {
  readonly counters: QueueCounters;
  /** The last count, its time, and the `stampOf` the group before it. */
  jobs: { readonly report: QueueReport; readonly atMs: number; readonly stamp: number } | undefined;
  /** The last time at which `jobs` was known to be right. */
  validMs: number;
  /** The last measurement and its time, while only its ages can change without a change of the stamp. */
  resting: { measured: MeasuredQueue; readonly aging: AgingReport; readonly atMs: number } | undefined;
}

/** Measures the queue groups in the partitions that this broker leads. An idle group keeps its last numbers. */
export class QueueMeter<Queue extends MeteredQueue = LocalQueue> {
  readonly #options: QueueMeterOptions<Queue>;
  readonly #entries = new Map<Queue, Entry>();
  readonly #rotation: Rotation<Queue>;
  #counting: Promise<void> | undefined;
  #measuredMs: number;

  constructor(options: QueueMeterOptions<Queue>) {
    this.#options = options;
    this.#rotation = new Rotation(options.clock, () => this.#entries.keys());
    this.#measuredMs = options.clock.monotonicMs();
  }

  /** Returns the groups in the order in which this broker has met them. */
  async measure(): Promise<readonly MeasuredQueue[]> {
    const { clock, lane } = this.#options;
    const awake = await runSliced(lane, this.#wake());
    if (awake.length > 0) await this.#countInTime(awake);
    const measured: MeasuredQueue[] = [];
    await runSliced(
      lane,
      visitEach(this.#entries, ([queue, entry]) => measured.push(this.#present(queue, entry))),
    );
    this.#measuredMs = clock.monotonicMs();
    return measured;
  }

  /** Returns the groups whose jobs must be counted, and forgets the deleted ones. */
  *#wake(): Sliced<Queue[]> {
    const queues = this.#options.queues();
    const rotated = new Set(this.#rotation.next());
    const awake: Queue[] = [];
    yield* scan(queues, (queue) => {
      const entry = this.#entryOf(queue);
      const { resting, jobs, counters } = entry;
      if (resting !== undefined) {
        const isSame = jobs?.stamp === stampOf(queue) && hasPartitionsOf(queue, jobs.report);
        if (isSame && !rotated.has(queue) && resting.measured.info === queue.info) return;
        if (resting.atMs + RESTED_MS < this.#measuredMs) counters.restedUntil(this.#measuredMs);
        entry.validMs = this.#measuredMs;
        entry.resting = undefined;
      }
      awake.push(queue);
    });
    if (this.#entries.size > queues.length) yield* this.#forgetExcept(queues);
    return awake;
  }

  #entryOf(queue: Queue): Entry {
    return this.#entries.getOrInsertComputed(queue, () => ({
      counters: new QueueCounters(this.#measuredMs),
      jobs: undefined,
      validMs: 0,
      resting: undefined,
    }));
  }

  *#forgetExcept(queues: readonly Queue[]): Sliced<void> {
    const present = new Set<Queue>();
    yield* scan(queues, (queue) => present.add(queue));
    yield* scan(this.#entries.keys(), (queue) => {
      if (!present.has(queue) && this.#entries.delete(queue)) this.#options.rows.delete(queue.info.id);
    });
  }

  #present(queue: Queue, entry: Entry): MeasuredQueue {
    const nowMs = this.#options.clock.monotonicMs();
    if (entry.resting !== undefined) {
      const { resting } = entry;
      const report = resting.aging.at(nowMs);
      if (report !== resting.measured.report) resting.measured = { ...resting.measured, report };
      return resting.measured;
    }
    const last = entry.jobs;
    const isValid = last !== undefined && nowMs - entry.validMs < AGE_MS_MAX && hasPartitionsOf(queue, last.report);
    const measured = this.#measureOne(queue, entry.counters, isValid ? last : undefined);
    this.#options.rows.set(measured.report);
    if (isValid && last.stamp === stampOf(queue) && isStill(queue, last.report, measured.report))
      entry.resting = { measured, aging: new AgingReport(measured.report, nowMs), atMs: nowMs };
    return measured;
  }

  #measureOne(queue: Queue, counters: QueueCounters, last: Entry["jobs"]): MeasuredQueue {
    const nowMs = this.#options.clock.monotonicMs();
    // A follower goes on applying steps, which the new leader counts.
    const led = [...queue.dispatchers.values()].filter(({ partition }) => partition.isLed);
    counters.update(led, nowMs);
    const jobs = last?.report;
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
      oldestWaitingMs: oldestWaitingMs && oldestWaitingMs + Math.round(nowMs - (last?.atMs ?? nowMs)),
      heldKeys,
      fullPartitions,
      // An AMQP channel that only gets single messages, or has cancelled its consumer, does not count as a consumer.
      workers:
        queue.info.amqp === undefined
          ? workers
          : led.reduce((most, { consumers }) => Math.max(most, consumers?.count ?? 0), 0),
      ...(jobs?.concurrency && { concurrency: jobs.concurrency }),
      ...counters.recent(nowMs),
      ...(Number.isFinite(unusedSinceMs) && { unusedSinceMs }),
      ...(queue.info.amqp !== undefined && jobs !== undefined && lifetimeCounts(jobs)),
    };
    return { info: queue.info, report, totals: counters.totals, unfiltered: jobs?.unfiltered ?? 0 };
  }

  #countInTime(queues: readonly Queue[]): Promise<void> {
    this.#counting ??= this.#countAll(queues).finally(() => {
      this.#counting = undefined;
    });
    const counting = this.#counting;
    return new Promise((resolve, reject) => {
      const timer = this.#options.clock.after(WAIT_MS_MAX, resolve);
      counting.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  async #countAll(queues: readonly Queue[]): Promise<void> {
    const { count, clock, lane } = this.#options;
    for (const queue of queues) {
      await lane.turn();
      const stamp = stampOf(queue);
      const report = await count(queue);
      const entry = this.#entries.get(queue);
      if (entry === undefined) continue;
      entry.validMs = clock.monotonicMs();
      entry.jobs = { report, atMs: entry.validMs, stamp };
      // The group may have come to rest with the former count meanwhile.
      entry.resting = undefined;
    }
  }
}

/** Returns a number that changes with each applied entry, and when a worker comes or leaves. */
function stampOf({ dispatchers, takers, hasDemand, parked }: MeteredQueue): number {
  let stamp = takers.length + Number(hasDemand);
  for (const { parking } of parked?.values() ?? []) stamp += parking.lastIndex * STAMP_PER_ENTRY;
  for (const { partition, consumers } of dispatchers.values())
    if (partition.isLed) stamp += partition.replica.appliedIndex * STAMP_PER_ENTRY + (consumers?.count ?? 0);
  return stamp;
}

/** The stamp does not show this: a partition may be replaced by one with as many entries. */
const hasPartitionsOf = ({ dispatchers, parked }: MeteredQueue, { partitions }: QueueReport): boolean =>
  partitions.every((partition) => dispatchers.has(partition) || parked?.get(partition) !== undefined);

/** Whether time alone changes nothing but the ages. */
function isStill({ dispatchers, parked }: MeteredQueue, jobs: QueueReport, report: QueueGroupReport): boolean {
  const { delayed, retrying, fullPartitions, unwrittenDeadLetters, unfiltered = 0, waiting, oldestWaitingMs } = jobs;
  return (
    jobs.partitions.length === dispatchers.size + (parked?.size ?? 0) &&
    (dispatchers.size === 0 || delayed + retrying + fullPartitions + unwrittenDeadLetters + unfiltered === 0) &&
    (waiting === 0 || oldestWaitingMs > 0) &&
    report.donePerSecond + report.failedPerSecond === 0
  );
}
