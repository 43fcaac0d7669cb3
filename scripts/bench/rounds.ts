/** Runs the sides of a comparison in turns, and formats their figures. */

import { table } from "../../src/cli/output/print.ts";
import { median } from "../../src/tools/bench/statistics.ts";
import type { Figures, Turn } from "./scenario.ts";

/** The figures of one side in each round. */
export interface SideResult {
  readonly name: string;
  readonly rounds: readonly Figures[];
}

/** The results of a scenario, or of one of its parts. */
export interface Comparison {
  readonly scenario: string;
  readonly part?: string | undefined;
  readonly sides: readonly [SideResult, ...SideResult[]];
}

/**
 * Returns the figures of each side. Every second round has the reverse order, so that a machine whose speed drifts
 * favours no side.
 */
export async function alternate(turns: readonly Turn[], rounds: number): Promise<Figures[][]> {
  const sides = turns.map((turn) => ({ turn, figures: [] as Figures[] }));
  for (let round = 0; round < rounds; round++) {
    for (const { turn, figures } of round % 2 === 0 ? sides : sides.toReversed()) figures.push(await turn());
  }
  return sides.map(({ figures }) => figures);
}

export const formatNumber = (value: number | undefined, digits = 3): string =>
  value !== undefined && Number.isFinite(value)
    ? value.toLocaleString("en", { maximumSignificantDigits: digits })
    : "–";

/** The median, with the range if there are several values. */
function summary(values: readonly number[]): string {
  const known = values.filter(Number.isFinite);
  const range = known.length > 1 ? ` (${formatNumber(Math.min(...known))} to ${formatNumber(Math.max(...known))})` : "";
  return `${formatNumber(median(known))}${range}`;
}

/**
 * A ratio divides the first side by another one within each round. That is steadier than the ratio of their medians.
 */
export function formatRounds([own, ...others]: readonly [SideResult, ...SideResult[]]): string {
  const valuesOf = ({ rounds }: SideResult, label: string): number[] =>
    rounds.map((figures) => figures[label] ?? Number.NaN);
  const labels = new Set([own, ...others].flatMap(({ rounds }) => rounds.flatMap(Object.keys)));
  const rows = [...labels].map((label) => {
    const values = valuesOf(own, label);
    const compared = others.map((other) => valuesOf(other, label));
    return [
      label,
      summary(values),
      ...compared.flatMap((each) => [
        summary(each),
        summary(each.map((value, at) => (values[at] ?? Number.NaN) / value)),
      ]),
    ];
  });
  return table(["", own.name, ...others.flatMap(({ name }) => [name, `times ${name}`])], rows);
}
