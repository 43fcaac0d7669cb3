/** What all kill loops get and return. */

import type { Quire } from "../../../src/client/index.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster/local-cluster.ts";

export type PrintFigure = (what: string, figure: string) => void;

export interface KillLoopOptions {
  readonly cluster: LocalCluster;
  readonly quire: Quire;
  /** The loop continues for this time, and at least until it has injected each of its faults. */
  readonly durationMs: number;
  readonly printFigure: PrintFigure;
}

/** Returns the broken guarantees. */
export type KillLoop = (options: KillLoopOptions) => Promise<string[]>;

export const inMs = (value: number | undefined): string => `${value?.toFixed(0) ?? "–"} ms`;

/** Lists counts, each before its name. */
export const list = (counts: ReadonlyMap<string, number>, between = " "): string =>
  [...counts].map(([what, count]) => `${count}${between}${what}`).join(", ");
