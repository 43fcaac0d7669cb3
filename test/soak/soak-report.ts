import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { table } from "../../src/cli/output/print.ts";
import type { Tally } from "./conversation.ts";
import type { Quantity, Sample, Trend } from "./judge-growth.ts";

/** One lost segment causes thousands of problems. */
const PROBLEMS_MAX = 100;

const QUANTITIES: Readonly<Record<Quantity, readonly [label: string, divisor: number, digits: number]>> = {
  heapBytes: ["heap MB", 1e6, 1],
  codeBytes: ["code MB", 1e6, 1],
  bufferBytes: ["buffers MB", 1e6, 1],
  openFiles: ["open files", 1, 0],
  diskBytes: ["disk MB", 1e6, 0],
  diskFiles: ["files", 1, 0],
  metadataBytes: ["metadata kB", 1e3, 1],
};

function format(quantity: Quantity, value: number | null): string {
  const [, divisor, digits] = QUANTITIES[quantity];
  return value === null ? "-" : (value / divisor).toFixed(digits);
}

/** Prints the course of a soak, and writes it to files at once, so that a killed run keeps them too. */
export class SoakReport {
  readonly #folder: string;
  #problems = 0;

  constructor(folder: string) {
    this.#folder = folder;
  }

  get problems(): number {
    return this.#problems;
  }

  append(file: string, line: string): void {
    appendFileSync(join(this.#folder, file), `${line}\n`);
  }

  print(text: string): void {
    console.log(text);
    this.append("report.txt", text);
  }

  /** Prints a line with the time of day, which the brokers' logs have too. */
  event(text: string): void {
    this.print(`${timeOfDay()} ${text}`);
  }

  readonly onProblem = (problem: string): void => {
    if (++this.#problems <= PROBLEMS_MAX) this.event(`FAILED: ${problem}`);
  };

  readonly onError = (error: string): void => this.append("client-errors.log", `${timeOfDay()} ${error}`);
}

const timeOfDay = (): string => new Date().toISOString().slice(11, 19);

/** Describes the counts of all flows, and the samples of the brokers at one time. */
export function lineOf(tallies: readonly Tally[], samples: readonly Sample[]): string {
  const counts = (["acknowledged", "visits", "errors"] as const).map(
    (name) => `${tallies.reduce((sum, tally) => sum + tally[name], 0)} ${name}`,
  );
  const sizes = (Object.keys(QUANTITIES) as Quantity[]).map(
    (quantity) => `${QUANTITIES[quantity][0]} ${samples.map((sample) => format(quantity, sample[quantity])).join(" ")}`,
  );
  return [counts.join(", "), ...sizes].join("; ");
}

export const tableOfTallies = (tallies: ReadonlyMap<string, Tally>): string =>
  table(
    ["FLOW", "ACKNOWLEDGED", "REPEATED", "VISITS", "FAILED CALLS", "LONGEST SEND, MS"],
    [...tallies].map(([name, { acknowledged, repeated, visits, errors, longestSendMs }]) => [
      ...[name, acknowledged, repeated, visits, errors],
      Math.round(longestSendMs),
    ]),
  );

export const tableOfTrends = (trends: readonly Trend[]): string =>
  table(
    ["BROKER", "MEDIAN OF", "SECOND QUARTER", "THIRD", "LAST", "ALLOWED GROWTH", ""],
    trends.map(({ nodeId, quantity, medians, allowed, verdict }) => [
      nodeId,
      QUANTITIES[quantity][0],
      ...[...medians, allowed].map((value) => format(quantity, value)),
      verdict,
    ]),
  );
