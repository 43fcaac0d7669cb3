import type { Cluster } from "../bench/cluster.ts";

/** The objects of a trial in one cluster. */
export interface Population {
  create(): Promise<unknown>;
  /**
   * Uses the objects, and throws if one has not kept its state. Round 0 is before the restart, and round 1 after it.
   * Objects that end with their connection are made here, and stay open.
   */
  use(round: number): Promise<unknown>;
  /** Makes a further object at the end, which the limit must refuse. Missing if the limit only makes work wait. */
  add?(number: number): Promise<unknown>;
}

/**
 * Tries one limit of docs/reference/limits.md. Its names differ from those of other trials, so that all can share a
 * cluster.
 */
export interface Trial {
  readonly limit: number;
  /** The size that surely fits, if other objects or an uneven hash take some of the limit. */
  readonly fullSize?: number;
  /** What the client is told at the limit. Default: an error that names the limit. */
  readonly refusal?: RegExp;
  /** Whether each object needs a broker. */
  readonly countsBrokers?: true;
  /** Further flags of the brokers. */
  readonly flags?: readonly string[];
  populate(cluster: Cluster, count: number): Population;
}

export const fullSizeOf = ({ limit, fullSize }: Trial): number => fullSize ?? limit;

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
