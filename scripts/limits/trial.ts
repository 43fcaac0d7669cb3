import type { Cluster } from "../bench/cluster.js";

/** The objects of a trial in one cluster. */
export interface Population {
  create(): Promise<unknown>;
  /**
   * Uses the objects, and throws if one has not kept its state. Round 0 is before the restart, and round 1 after it.
   * Objects that end with their connection are made here, and stay open.
   */
  use(round: number): Promise<unknown>;
}

/**
 * Tries one limit of docs/reference/limits.md. Its names differ from those of other trials, so that all can share a
 * cluster.
 */
export interface Trial {
  readonly limit: number;
  /** Further flags of the brokers. */
  readonly flags?: readonly string[];
  populate(cluster: Cluster, count: number): Population;
}

export type Trials = Readonly<Record<string, Trial>>;

/** The number of requests that a trial has in progress. */
export const AT_ONCE = 50;
const SAMPLES = 100;

/** Returns up to 100 numbers below `count`, evenly spread and with the last one. */
export const samplesOf = (count: number): number[] => [
  ...new Set(Array.from({ length: SAMPLES }, (_, at) => Math.ceil(((at + 1) * count) / SAMPLES) - 1)),
];

export function* numbersBelow(count: number): Generator<number> {
  for (let number = 0; number < count; number++) yield number;
}
