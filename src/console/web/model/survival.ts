/**
 * Plays through failures of the brokers that have the replicas of one partition, by the rules in
 * `base/topics/tolerance.ts`.
 */
import type { QuorumSettings } from "../../../base/topics/quorum-settings.ts";
import { type Flush, tolerance } from "../../../base/topics/tolerance.ts";

/** `lost`: the broker is down, and its disk with the replica is gone for good. */
export type BrokerFate = "up" | "down" | "lost";

export interface Survival {
  /** One for each replica. */
  readonly fates: readonly BrokerFate[];
  /** The position of the leader in `fates`. Undefined if the partition has none. */
  readonly leader: number | undefined;
  /** What the last change did to the leader. */
  readonly event: "none" | "elected" | "stopped";
}

export interface Outcome {
  readonly writes: boolean;
  readonly reads: boolean;
  /** Whether a new leader could be elected if the present one failed now, or if there is none. */
  readonly elections: boolean;
  /** Whether every acknowledged record is still on a disk. */
  readonly data: boolean;
  /** The number of further brokers that may fail, whichever they are, before writes and reads stop. */
  readonly mayStillFail: number;
}

export const healthy = (n: number): Survival => ({
  fates: Array.from({ length: n }, () => "up"),
  leader: 0,
  event: "none",
});

/**
 * Gives the broker at `position` a new fate. A leader that reaches fewer than W replicas steps down; an election needs
 * max(W, R).
 */
export function change(
  { fates, leader }: Survival,
  position: number,
  fate: BrokerFate,
  quorum: QuorumSettings,
): Survival {
  const after = fates.map((old, index) => (index === position ? fate : old));
  const failed = after.filter((one) => one !== "up").length;
  const limits = tolerance(quorum, "batch");
  const keeps = leader !== undefined && after[leader] === "up" && failed <= limits.downForWrites;
  if (keeps) return { fates: after, leader, event: "none" };
  if (failed > limits.downForElections)
    return { fates: after, leader: undefined, event: leader === undefined ? "none" : "stopped" };
  return { fates: after, leader: after.indexOf("up"), event: "elected" };
}

export function outcomeOf({ fates, leader }: Survival, quorum: QuorumSettings, flush: Flush): Outcome {
  const limits = tolerance(quorum, flush);
  const failed = fates.filter((fate) => fate !== "up").length;
  const next = leader === undefined ? failed : failed + 1;
  return {
    writes: leader !== undefined,
    reads: leader !== undefined,
    elections: next <= limits.downForElections,
    data: fates.filter((fate) => fate === "lost").length <= limits.disksLost,
    mayStillFail: leader === undefined ? 0 : Math.max(0, limits.downForElections - failed),
  };
}
