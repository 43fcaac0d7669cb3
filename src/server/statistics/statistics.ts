import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { runSliced } from "../../base/scheduler/sliced.ts";
import type { PartitionReport, PartitionsQuery } from "../../core/links/broker-report.ts";
import { Collector, type CollectorOptions } from "./collector.ts";
import { DisplayNames, type DisplayNamesOptions } from "./display-names.ts";
import { History } from "./history/history.ts";
import type { Hurry } from "./hurry.ts";
import { PartitionReports, type PartitionReportsOptions } from "./partition-reports.ts";
import { Backlogs, type ExamineBacklog } from "./problems/backlogs.ts";
import type { FindProblems } from "./problems/findings.ts";
import type { Problem } from "./problems/problem.ts";
import { ProblemWatch } from "./problems/problem-watch.ts";
import type { Snapshot } from "./snapshot.ts";
import { SortedStates } from "./sorted-states.ts";

/** The state of the cluster, with its topics and groups in all orders. */
export interface ClusterStatistics {
  readonly snapshot: Snapshot;
  readonly sorted: SortedStates;
  /** What needs attention, most urgent first. */
  readonly problems: readonly Problem[];
}

export interface StatisticsOptions extends CollectorOptions, Pick<DisplayNamesOptions, "protocolNames"> {
  readonly askPartitions: PartitionReportsOptions["ask"];
  readonly protocolProblems?: () => readonly FindProblems[];
  readonly examineBacklog?: ExamineBacklog;
  readonly hurry?: Hurry;
  readonly clock: Clock;
}

/** From this number of topics on, a new state takes long enough for a user to notice the wait. */
const LARGE_TOPICS_MIN = 2_000;
/**
 * How long a large cluster's state still answers requests after the time for which it is fresh. A console asks every
 * two seconds, so only its first request can find an older state.
 */
const STALE_MS_MAX = 4_000;
/**
 * With an older state, a request waits this long for the next one. A saturated broker has little time for background
 * work, and has taken 30 s for a state of 20,000 queues.
 */
const WAIT_MS_MAX = 300;
/** An even older state would mislead. */
const AGE_MS_MAX = 60_000;
/**
 * From this age on, a request hurries the next state. Among thousands of elections, a state would otherwise take
 * minutes, and an operator needs it most then.
 */
const OVERDUE_MS = AGE_MS_MAX / 2;

/** The statistics of the whole cluster, as this broker sees them. */
export class Statistics {
  /** Empty unless a `HistoryRecorder` records it. */
  readonly history = new History();
  readonly names: DisplayNames;
  readonly #collector: Collector;
  readonly #partitions: PartitionReports;
  readonly #problems: ProblemWatch;
  readonly #protocolProblems: StatisticsOptions["protocolProblems"];
  readonly #hurry: Hurry;
  readonly #lane: Lane;
  readonly #clock: Clock;
  #newest: { readonly snapshot: Snapshot; readonly statistics: Promise<ClusterStatistics> } | undefined;
  #last: ClusterStatistics | undefined;
  /** When `#last` was complete, on the monotonic clock. */
  #lastMs = 0;

  constructor(options: StatisticsOptions) {
    this.#protocolProblems = options.protocolProblems;
    this.names = new DisplayNames(options);
    const backlogs = options.examineBacklog && new Backlogs(options.examineBacklog, options.clock);
    this.#problems = new ProblemWatch(backlogs, this.names);
    this.#hurry = options.hurry ?? ((work) => work);
    this.#lane = options.lane;
    this.#clock = options.clock;
    this.#collector = new Collector(options);
    this.#partitions = new PartitionReports({ ...options, ask: options.askPartitions });
  }

  /**
   * Returns the state of the cluster, which is at most about a second old. In a large cluster, the previous state
   * answers while the next one is made, so it can be a few seconds old, or up to a minute on a saturated broker.
   */
  async cluster(): Promise<ClusterStatistics> {
    const last = this.#last;
    const ageMs = this.#clock.monotonicMs() - this.#lastMs;
    const isOverdue = last === undefined || ageMs >= OVERDUE_MS;
    const next = (): Promise<ClusterStatistics> => (isOverdue ? this.#hurry(this.newest()) : this.newest());
    if (last === undefined || last.snapshot.topics.size < LARGE_TOPICS_MIN || ageMs >= AGE_MS_MAX) return await next();
    if (ageMs < this.#collector.freshMs + STALE_MS_MAX) {
      this.#renew();
      return last;
    }
    return await new Promise((resolve, reject) => {
      const timer = this.#clock.after(WAIT_MS_MAX, () => resolve(last));
      next()
        .then(resolve, reject)
        .finally(() => timer.cancel());
    });
  }

  /** Like `cluster`, but waits for the next state whenever one is due. */
  async newest(): Promise<ClusterStatistics> {
    const snapshot = await this.#collector.snapshot();
    if (this.#newest?.snapshot !== snapshot)
      this.#newest = { snapshot, statistics: this.#derive(snapshot, this.#newest?.statistics) };
    return await this.#newest.statistics;
  }

  async #derive(snapshot: Snapshot, before: Promise<unknown> | undefined): Promise<ClusterStatistics> {
    await before?.catch(() => undefined);
    const problems = await runSliced(this.#lane, this.#problems.problemsIn(snapshot, this.#protocolProblems?.()));
    this.#last = { snapshot, sorted: new SortedStates(snapshot, this.#lane, this.names), problems };
    this.#lastMs = this.#clock.monotonicMs();
    return this.#last;
  }

  /** If the failure lasts, the last state becomes too old, and requests get the error. */
  #renew(): void {
    this.newest().catch(() => undefined);
  }

  /** Returns the last known state without waiting, and requests a new one for the next call. */
  latest(): ClusterStatistics | undefined {
    this.#renew();
    return this.#last;
  }

  /** Returns the reports on partitions by their numbers. Partitions whose leaders do not answer are left out. */
  partitions(query: PartitionsQuery): Promise<ReadonlyMap<number, PartitionReport>> {
    return this.#partitions.of(query);
  }
}
