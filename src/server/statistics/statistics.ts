import type { Clock } from "../../base/ports.js";
import type { Lane } from "../../base/scheduler/scheduler.js";
import { runSliced } from "../../base/scheduler/sliced.js";
import type { PartitionReport, PartitionsQuery } from "../../core/links/broker-report.js";
import { Collector, type CollectorOptions } from "./collector.js";
import { DisplayNames, type DisplayNamesOptions } from "./display-names.js";
import { History } from "./history/history.js";
import { PartitionReports, type PartitionReportsOptions } from "./partition-reports.js";
import { Backlogs, type ExamineBacklog } from "./problems/backlogs.js";
import type { FindProblems } from "./problems/findings.js";
import type { Problem } from "./problems/problem.js";
import { ProblemWatch } from "./problems/problem-watch.js";
import type { Snapshot } from "./snapshot.js";
import { SortedStates } from "./sorted-states.js";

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
  readonly clock: Clock;
}

/** The statistics of the whole cluster, as this broker sees them. */
export class Statistics {
  /** Empty unless a `HistoryRecorder` records it. */
  readonly history = new History();
  readonly names: DisplayNames;
  readonly #collector: Collector;
  readonly #partitions: PartitionReports;
  readonly #problems: ProblemWatch;
  readonly #protocolProblems: StatisticsOptions["protocolProblems"];
  readonly #lane: Lane;
  #newest: { readonly snapshot: Snapshot; readonly statistics: Promise<ClusterStatistics> } | undefined;
  #last: ClusterStatistics | undefined;

  constructor(options: StatisticsOptions) {
    this.#protocolProblems = options.protocolProblems;
    this.names = new DisplayNames(options);
    const backlogs = options.examineBacklog && new Backlogs(options.examineBacklog, options.clock);
    this.#problems = new ProblemWatch(backlogs, this.names);
    this.#lane = options.lane;
    this.#collector = new Collector(options);
    this.#partitions = new PartitionReports({ ...options, ask: options.askPartitions });
  }

  /** Returns the present state of the cluster, which is at most about a second old. */
  async cluster(): Promise<ClusterStatistics> {
    const snapshot = await this.#collector.snapshot();
    if (this.#newest?.snapshot !== snapshot)
      this.#newest = { snapshot, statistics: this.#derive(snapshot, this.#newest?.statistics) };
    return await this.#newest.statistics;
  }

  async #derive(snapshot: Snapshot, before: Promise<unknown> | undefined): Promise<ClusterStatistics> {
    await before?.catch(() => undefined);
    const problems = await runSliced(this.#lane, this.#problems.problemsIn(snapshot, this.#protocolProblems?.()));
    this.#last = { snapshot, sorted: new SortedStates(snapshot, this.#lane, this.names), problems };
    return this.#last;
  }

  /** Returns the last known state without waiting, and requests a new one for the next call. */
  latest(): ClusterStatistics | undefined {
    this.cluster().catch(() => undefined);
    return this.#last;
  }

  /** Returns the reports on partitions by their numbers. Partitions whose leaders do not answer are left out. */
  partitions(query: PartitionsQuery): Promise<ReadonlyMap<number, PartitionReport>> {
    return this.#partitions.of(query);
  }
}
