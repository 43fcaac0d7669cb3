/** Tells which pairs of features have met in mixed runs, and which of their rare paths have run. */
import { FAULT_KINDS, isDeceptive } from "../fault-kinds.ts";
import { figureOf, type Tally } from "../tally.ts";
import { canMeet } from "./draw-names.ts";
import type { Feature, MixPlan } from "./feature.ts";
import { FEATURES } from "./features.ts";
import { RARE_LOG_LINES } from "./rare-log-lines.ts";

const pairsOf = (features: readonly Feature[]): (readonly [string, string])[] =>
  features.flatMap((a, at) => features.slice(at + 1).map((b) => [a.name, b.name] as const));

const keyOf = (pair: readonly string[]): string => pair.join(" + ");

/** Adds the pairs of one run to its tally. A feature that was drawn but did nothing meets no other. */
export function countPairs({ features }: MixPlan, tally: Tally): void {
  for (const pair of pairsOf(features.filter(({ paths }) => figureOf(tally, paths[0]) > 0)))
    tally.pairs[keyOf(pair)] = 1;
}

export interface Reach {
  readonly reached: readonly string[];
  readonly missed: readonly string[];
}

export function coverageOf(tally: Tally): { readonly pairs: Reach; readonly paths: Reach } {
  const reachOf = (names: readonly string[]): Reach => ({
    reached: names.filter((name) => figureOf(tally, name) > 0),
    missed: names.filter((name) => figureOf(tally, name) === 0),
  });
  const faults = FAULT_KINDS.filter((kind) => !isDeceptive(kind));
  return {
    pairs: reachOf(pairsOf(FEATURES).filter(canMeet).map(keyOf)),
    paths: reachOf([...new Set([...FEATURES.flatMap(({ paths }) => paths), ...faults, ...RARE_LOG_LINES])]),
  };
}
