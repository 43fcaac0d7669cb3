import type { SeededRandom } from "../core/consensus/seeded-random.ts";
import type { FaultCluster } from "./fault-cluster.ts";

/** What some faults need besides namespaces and disks. */
export type Need = "power-cut" | "strace";

export interface FaultContext {
  readonly cluster: FaultCluster;
  /** The affected broker. It leads a partition, so that the fault has an effect. */
  readonly victim: number;
  readonly random: SeededRandom;
}

/** Ends a fault. @throws Error if the broker has not dealt with the fault as it must */
export type Heal = () => Promise<void>;

export interface Fault {
  readonly name: string;
  readonly needs?: Need;
  /** With fewer brokers, the fault has no effect. */
  readonly brokersMin?: number;
  /** The fault destroys data on a disk. Only one disk may be damaged at a time. */
  readonly damages?: boolean;
  /** The fault needs the other brokers, or stops some of them, so it is never combined with a second one. */
  readonly isAlone?: boolean;
  /** The fault is also part of the run through all protocols (`sick-run.ts`). */
  readonly isSickness?: boolean;
  readonly lastsMs: number;
  /**
   * Within this time from the start of the fault, all partitions acknowledge again. Undefined if the fault takes away a
   * quorum.
   */
  readonly servedMs?: number;
  /** Within this time from the end of the fault, the whole cluster serves again. */
  readonly backMs: number;
  start(context: FaultContext): Promise<Heal>;
}
