import { formatBytes } from "../../base/text/exact-units.ts";
import type { ProcessFigures, Totals } from "../../tools/bench/load.ts";
import { type BenchResult, FIGURES, type Figures, type NamedPhase } from "../../tools/bench/result.ts";
import type { LatencySummary, Rate } from "../../tools/bench/statistics.ts";
import { plural, print, printJson, table } from "../output/print.ts";

const UNKNOWN = "–";

export function printResult(result: BenchResult, { json }: { readonly json: boolean }): void {
  if (json) printJson(withNulls(result));
  else print(resultText(result));
}

/**
 * Replaces undefined with null, so that JSON output contains figures without a value. `JSON.stringify` would leave them
 * out.
 */
const withNulls = (result: BenchResult): unknown =>
  JSON.parse(JSON.stringify(result, (_, value: unknown) => (value === undefined ? null : value)));

function resultText({ mode, conditions, options, phases, totals, figures }: BenchResult): string {
  const { node, system, cores, memoryBytes, fileSystem, loadAverage } = conditions;
  const given = Object.entries(options).map(([name, value]) => `${name}=${String(value)}`);
  const memory = formatBytes(Math.round(memoryBytes / 2 ** 30) * 2 ** 30);
  const parts = [
    `${mode}: ${given.join(" ")}`,
    `${plural(cores, "core")}, ${memory}, ${system}, Node ${node}, file system ${fileSystem ?? "unknown"}, ` +
      `load average ${number(loadAverage, 2)} before`,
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
  const rows = [
    ...rateRow("acknowledged", acknowledged, acknowledgementMs),
    ...rateRow("consumed", consumed, endToEndMs),
  ];
  const rates =
    rows.length === 0
      ? title
      : table([title, "RECORDS/S", "MB/S", "P50 MS", "P99 MS", "P99.9 MS", "MAX MS", "SAMPLES"], rows);
  return processes.length === 0 ? [rates] : [rates, processTable(processes)];
}

const rateRow = (what: string, rate: Rate | undefined, latency: LatencySummary | undefined): string[][] => {
  if (rate === undefined) return [];
  const { p50, p99, p999, max, samples } = latency ?? {};
  return [
    [
      what,
      number(rate.recordsPerSecond),
      number(rate.megabytesPerSecond),
      ...[p50, p99, p999, max].map((ms) => number(ms, 2)),
      number(samples),
    ],
  ];
};

const processTable = (processes: readonly ProcessFigures[]): string =>
  table(
    [
      "PROCESS",
      "CPU S/GB",
      "CPU %",
      "MEMORY MIB",
      "PEAK MIB",
      "FSYNCS/S",
      "MESSAGES/S",
      "BYTES/MESSAGE",
      "LOOP DELAY P99 MS",
    ],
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
  const parts = [
    `${plural(acknowledged, "record")} acknowledged`,
    ...(consumed > 0 ? [`${plural(consumed, "record")} consumed`] : []),
  ];
  if (missing > 0) parts.push(`${plural(missing, "record")} missing`);
  if (failed > 0)
    parts.push(`${plural(failed, "record")} failed, the first with ${firstFailure ?? "an unknown error"}`);
  return `In total: ${parts.join(", ")}.`;
}

/**
 * @param digits the number of digits after the decimal point; by default 0 for integers, and otherwise fewer for larger
 *   numbers
 */
function number(value: number | undefined, digits?: number): string {
  if (value === undefined || !Number.isFinite(value)) return UNKNOWN;
  const shown = digits ?? (Math.abs(value) >= 100 || Number.isInteger(value) ? 0 : Math.abs(value) >= 1 ? 1 : 3);
  return value.toLocaleString("en", { minimumFractionDigits: shown, maximumFractionDigits: shown });
}
