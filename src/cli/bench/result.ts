import { formatBytes } from "../../config/units.js";
import { plural, print, printJson, table } from "../output/print.js";
import type { Conditions } from "./conditions.js";
import type { Phase, ProcessFigures, Totals } from "./load.js";
import type { LatencySummary, Rate } from "./statistics.js";

/** Figures that only some benchmarks have: their names in JSON, and their descriptions in the text output. */
const FIGURES = {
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

const UNKNOWN = "–";

export function printResult(result: BenchResult, { json }: { readonly json: boolean }): void {
  if (json) printJson(withNulls(result));
  else print(resultText(result));
}

/** Replaces undefined with null, so that JSON output contains figures without a value. `JSON.stringify` would leave them out. */
const withNulls = (result: BenchResult): unknown => JSON.parse(JSON.stringify(result, (_, value: unknown) => (value === undefined ? null : value)));

function resultText({ mode, conditions, options, phases, totals, figures }: BenchResult): string {
  const { node, system, cores, memoryBytes, fileSystem, loadAverage } = conditions;
  const given = Object.entries(options).map(([name, value]) => `${name}=${String(value)}`);
  const memory = formatBytes(Math.round(memoryBytes / 2 ** 30) * 2 ** 30);
  const parts = [
    `${mode}: ${given.join(" ")}`,
    `${plural(cores, "core")}, ${memory}, ${system}, Node ${node}, file system ${fileSystem ?? "unknown"}, load average ${number(loadAverage, 2)} before`,
    ...phases.flatMap(phaseText),
  ];
  const known = Object.entries(figures).filter(([, value]) => value !== undefined);
  if (known.length > 0) {
    parts.push(
      table(
        ["FIGURE", ""],
        known.map(([name, value]) => [
          FIGURES[name as keyof Figures],
          [value]
            .flat()
            .map((each) => number(each))
            .join(", "),
        ]),
      ),
    );
  }
  parts.push(totalsText(totals));
  return parts.join("\n\n");
}

function phaseText(phase: NamedPhase): string[] {
  const { name, seconds, acknowledged, consumed, acknowledgementMs, endToEndMs, processes } = phase;
  const title = `${name} (${seconds.toFixed(1)} s)`.toUpperCase();
  const rows = [...rateRow("acknowledged", acknowledged, acknowledgementMs), ...rateRow("consumed", consumed, endToEndMs)];
  const rates = rows.length === 0 ? title : table([title, "RECORDS/S", "MB/S", "P50 MS", "P99 MS", "P99.9 MS", "MAX MS", "SAMPLES"], rows);
  return processes.length === 0 ? [rates] : [rates, processTable(processes)];
}

const rateRow = (what: string, rate: Rate | undefined, latency: LatencySummary | undefined): string[][] => {
  if (rate === undefined) return [];
  const { p50, p99, p999, max, samples } = latency ?? {};
  return [[what, number(rate.recordsPerSecond), number(rate.megabytesPerSecond), ...[p50, p99, p999, max].map((ms) => number(ms, 2)), number(samples)]];
};

const processTable = (processes: readonly ProcessFigures[]): string =>
  table(
    ["PROCESS", "CPU S/GB", "CPU %", "MEMORY MIB", "PEAK MIB", "FSYNCS/S", "MESSAGES/S", "BYTES/MESSAGE", "LOOP DELAY P99 MS"],
    processes.map((each) => [
      each.name,
      number(each.cpuSecondsPerGigabyte, 2),
      number(each.cpuShare === undefined ? undefined : each.cpuShare * 100, 1),
      number(each.residentBytes / 2 ** 20),
      number(each.peakBytes / 2 ** 20),
      number(each.syncsPerSecond),
      number(each.messagesPerSecond),
      number(each.bytesPerMessage),
      number(each.loopDelayMsP99, 1),
    ]),
  );

function totalsText({ acknowledged, consumed, missing, failed, firstFailure }: Totals): string {
  const parts = [`${plural(acknowledged, "record")} acknowledged`, ...(consumed > 0 ? [`${plural(consumed, "record")} consumed`] : [])];
  if (missing > 0) parts.push(`${plural(missing, "record")} missing`);
  if (failed > 0) parts.push(`${plural(failed, "record")} failed, the first with ${firstFailure ?? "an unknown error"}`);
  return `In total: ${parts.join(", ")}.`;
}

/** @param digits the number of digits after the decimal point; by default 0 for integers, and otherwise fewer for larger numbers */
function number(value: number | undefined, digits?: number): string {
  if (value === undefined || !Number.isFinite(value)) return UNKNOWN;
  const shown = digits ?? (Math.abs(value) >= 100 || Number.isInteger(value) ? 0 : Math.abs(value) >= 1 ? 1 : 3);
  return value.toLocaleString("en", { minimumFractionDigits: shown, maximumFractionDigits: shown });
}
