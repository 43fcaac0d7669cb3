/** The table of docs/performance.md. */
import { tmpdir } from "node:os";
import { conditions } from "../../src/bench/conditions.js";
import { median } from "../../src/bench/statistics.js";
import { git } from "./builds.js";
import { formatNumber } from "./rounds.js";
import type { Figures } from "./scenario.js";
import { SCENARIOS } from "./scenarios.js";

/** The text of each row's result, by scenario. Braces enclose the label of a figure. All rows together must take less than six minutes. */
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
]);

/** Equal runs differ by a tenth or more, so further digits would mean nothing. */
const DIGITS = 2;

/** @param results the rounds of each scenario of `MANUAL_ROWS` */
export function formatManualTable(results: ReadonlyMap<string, readonly Figures[]>): string {
  const rows = [...MANUAL_ROWS].map(([name, text]) => {
    const { title, command = `npm run bench -- ${name}` } = SCENARIOS.get(name) ?? {};
    const result = text.replace(/\{(.+?)\}/g, (_, label: string) => {
      const value = median((results.get(name) ?? []).map((figures) => figures[label] ?? Number.NaN));
      if (!Number.isFinite(value)) throw new Error(`${name} has not measured "${label}"`);
      return formatNumber(value, DIGITS);
    });
    return [title, result, `\`${command}\``];
  });
  return [["Load", "Result", "Command"], ["---", "---", "---"], ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}

export function describeMachine(): string {
  const { cores, processor, memoryBytes, fileSystem, node } = conditions(tmpdir());
  const commit = git("describe", "--always", "--abbrev=8", "--exclude=*", "--dirty= with changes") ?? "unknown";
  return `Commit ${commit}, on ${cores} cores (${processor}) with ${Math.round(memoryBytes / 2 ** 30)} GiB, ${fileSystem} and Node ${node.slice(1)}.`;
}
