/**
 * The failures that a partition survives. They follow from the quorum rules: a commit needs W replicas, an election
 * needs R, and a pre-vote needs max(W, R), because a new leader must also be able to commit. Only the number of failed
 * brokers matters, and whether the leader is one of them.
 */
import type { QuorumSettings } from "./quorum-settings.ts";

export type Flush = "batch" | "interval";

/** The maximum numbers of simultaneous failures that a partition survives, from 0 to N. */
export interface Tolerance {
  /** Brokers other than the leader that may be down while writes continue. */
  readonly downForWrites: number;
  /** Brokers that may be down while a new leader can be elected and can write. */
  readonly downForElections: number;
  /** Disks that may be lost permanently without the loss of an acknowledged record. */
  readonly disksLost: number;
  /** Machines that may lose power at the same moment without the loss of an acknowledged record. */
  readonly powerLost: number;
}

export const tolerance = ({ n, w, r }: QuorumSettings, flush: Flush): Tolerance => ({
  downForWrites: n - w,
  downForElections: n - Math.max(w, r),
  disksLost: w - 1,
  powerLost: flush === "batch" ? n : w - 1,
});
