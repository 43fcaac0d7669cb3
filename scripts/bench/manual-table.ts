/** The table of docs/performance.md. */
import { tmpdir } from "node:os";
import { conditions } from "../../src/tools/bench/conditions.js";
import { median } from "../../src/tools/bench/statistics.js";
import { git } from "./builds.js";
import { type Comparison, formatNumber, type SideResult } from "./rounds.js";
import { SCENARIOS } from "./scenarios.js";

/**
 * The text of each row's result, by scenario. Braces enclose the label of a figure. A scenario with parts has a row for
 * each.
 */
export const MANUAL_ROWS: ReadonlyMap<string, string> = new Map([
  ["end-to-end-100", "{records/s} records/s, with {peak memory of a broker, MB} MB of memory in a broker"],
  ["end-to-end-1k", "{MB/s} MB/s"],
  ["latency", "p50 {to the consumer, p50, ms} ms, p99 {to the consumer, p99, ms} ms until the consumer has a record"],
  ["one-at-a-time", "p50 {acknowledgement, p50, ms} ms, p99 {acknowledgement, p99, ms} ms until the acknowledgement"],
  ["many-senders", "{records/s} records/s"],
  ["many-clients", "{records/s} records/s"],
  ["failover", "acknowledgements pause for {pause, median of the kills, ms} ms"],
  ["jobs", "{jobs/s} jobs/s"],
  ["transactions", "{transactions/s} transactions/s"],
  ["like-for-like", "{records/s} records/s"],
]);

export const manualPeers = (scenario: string): string[] => (scenario === "like-for-like" ? ["kafka"] : []);

export const titleOf = ({ scenario, part }: Omit<Comparison, "sides">): string =>
  [SCENARIOS.get(scenario)?.title, part].filter(Boolean).join(": ");

/** Equal runs differ by a tenth or more, so further digits would mean nothing. */
const DIGITS = 2;

function resultOf({ scenario, sides: [own, kafka] }: Comparison): string {
  const valuesOf = ({ rounds }: SideResult, label: string): number[] =>
    rounds.map((figures) => figures[label] ?? Number.NaN);
  const textOf = (side: SideResult): string =>
    (MANUAL_ROWS.get(scenario) ?? "").replace(/\{(.+?)\}/g, (_, label: string) => {
      const value = median(valuesOf(side, label));
      if (!Number.isFinite(value)) throw new Error(`${scenario} has not measured "${label}"`);
      return formatNumber(value, DIGITS);
    });
  if (kafka === undefined) return textOf(own);
  const ratios = valuesOf(own, "records/s").map((rate, at) => rate / Number(valuesOf(kafka, "records/s")[at]));
  return `${textOf(own)}, ${formatNumber(median(ratios), DIGITS)} times Kafka's ${textOf(kafka)}`;
}

export function formatManualTable(results: readonly Comparison[]): string {
  const rows = results.map((result) => {
    const { scenario } = result;
    const command =
      SCENARIOS.get(scenario)?.command ??
      `npm run bench -- ${[scenario, ...manualPeers(scenario)].join(" --against ")}`;
    return [titleOf(result), resultOf(result), `\`${command}\``];
  });
  return [["Load", "Result", "Command"], ["---", "---", "---"], ...rows]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}

export function describeMachine(): string {
  const { cores, processor, memoryBytes, fileSystem, node } = conditions(tmpdir());
  const commit = git("describe", "--always", "--abbrev=8", "--exclude=*", "--dirty= with changes") ?? "unknown";
  return (
    `Commit ${commit}, on ${cores} cores (${processor}) with ${Math.round(memoryBytes / 2 ** 30)} GiB, ` +
    `${fileSystem} and Node ${node.slice(1)}.`
  );
}
