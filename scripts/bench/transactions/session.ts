import type { Figures } from "../queues/rows.js";
import type { Kafka } from "./kafka.js";

/** What the rows of one run of `main.ts` share. */
export interface Session {
  /** Factor for amounts and times: 1, or less for a quick run. */
  readonly share: number;
  /** Starts Kafka at the first call. Undefined if Kafka is skipped. */
  readonly kafka: () => Promise<Kafka | undefined>;
  /** Calls `measure` once for each round. */
  readonly rounds: (measure: () => Promise<Figures>) => Promise<Figures[]>;
}

export const quantile = (values: readonly number[], part: number): number =>
  [...values].sort((a, b) => a - b)[Math.floor((values.length - 1) * part)] ?? Number.NaN;

/** Calls `run` once, and again until `forMs` have passed. */
export async function repeatFor(forMs: number, run: () => Promise<unknown>): Promise<void> {
  const endMs = performance.now() + forMs;
  do await run();
  while (performance.now() < endMs);
}
