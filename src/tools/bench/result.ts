import type { Conditions } from "./conditions.ts";
import type { Phase, Totals } from "./load.ts";

/** Figures that only some benchmarks have: their names in JSON, and their descriptions in the text output. */
export const FIGURES = {
  createMs: "topic created, ms",
  leadersMovedMs: "preferred brokers lead, ms after that",
  idleCpuShareMax: "CPU of the busiest idle broker, share of a core",
  residentBytesPerPartition: "memory per partition and broker, bytes",
  longestPauseMsMedian: "longest pause in acknowledgements, median of the rounds, ms",
  longestPauseMsMax: "longest pause in acknowledgements, worst round, ms",
  longestPausesMs: "longest pause of each round, ms",
  logBytes: "log of the broker, bytes",
  stoppedListensMs: "restart after a clean stop: broker listens, ms",
  stoppedWholeMs: "restart after a clean stop: cluster complete, ms",
  killedListensMs: "restart after SIGKILL: broker listens, ms",
  killedWholeMs: "restart after SIGKILL: cluster complete, ms",
  caughtUpMs: "follower caught up, ms after it listened",
  caughtUpMegabytesPerSecond: "data that it wrote meanwhile, MB/s",
  caughtUpToProduceRate: "ratio of that to the data produced while it was down",
  replacedMs: "lost broker replaced, ms",
  replacedMegabytesPerSecond: "data that the new broker wrote meanwhile, MB/s",
  replacedToProduceRate: "ratio of that to the acknowledged data",
  replacingToBeforeP99: "p99 meanwhile, times the p99 before",
  fillMegabytesPerSecond: "filling the topic, MB/s",
  readSeconds: "time to read all records, s",
  acknowledgedOfWanted: "acknowledged records, share of the intended rate",
} as const;

export type Figures = { readonly [Name in keyof typeof FIGURES]?: number | readonly number[] | undefined };

export interface NamedPhase extends Phase {
  readonly name: string;
}

export interface BenchResult {
  readonly mode: string;
  readonly conditions: Conditions;
  readonly options: Readonly<Record<string, unknown>>;
  readonly phases: readonly NamedPhase[];
  readonly totals: Totals;
  readonly figures: Figures;
}

/** The part of a result that the benchmark itself measures. */
export type Measured = Pick<BenchResult, "phases" | "totals"> & Partial<Pick<BenchResult, "figures">>;
