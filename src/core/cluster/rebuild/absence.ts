import type { NodeId } from "../../../base/ids.ts";

/** The reasons for which an operator or another broker holds a rebuild back. They need no alarm. */
const HOLDS = ["reachable", "drained", "cancelled"] as const;

export type ObstacleReason =
  | (typeof HOLDS)[number]
  | "several-machines"
  | "no-answer"
  | "no-quorum"
  | "no-machine"
  | "no-rack"
  | "no-room"
  | "pinned"
  | "other-moves";

/** Why a rebuild does not begin, or leaves something out. The texts name no topic, because any user may read them. */
export interface Obstacle {
  readonly reason: ObstacleReason;
  /** A clause that can follow "because". */
  readonly why: string;
  /** What to do, without a final dot. */
  readonly remedy: string;
}

/**
 * `waiting` for the delay; `held` on purpose; `blocked` until the cluster changes; `rebuilding` while moves run;
 * `rebuilt` when the broker has neither a replica nor a vote.
 */
export type AbsencePhase = "waiting" | "held" | "blocked" | "rebuilding" | "rebuilt";

/**
 * The controller's note on a broker that it does not reach.
 *
 * The note has counted time and no time of day: the controller adds the time between two of its own checks. A new
 * controller continues there, and loses at most one check. No clocks are compared, and an outage of the whole cluster
 * counts for nothing. The note also has the texts of the obstacles, so every broker reports the same problem without
 * asking the controller.
 */
export interface Absence {
  readonly nodeId: NodeId;
  /** The part of the delay that has passed. At most `delayMs`. */
  readonly countedMs: number;
  /** The controller's `balance.rebuildAfterMs`. */
  readonly delayMs: number;
  readonly phase: AbsencePhase;
  /** The number of partitions that are moving off the broker. */
  readonly moves: number;
  /** In the phases `waiting` and `rebuilding`, these concern only some partitions. */
  readonly obstacles: readonly Obstacle[];
}

export const isDue = ({ countedMs, delayMs }: Pick<Absence, "countedMs" | "delayMs">): boolean => countedMs >= delayMs;

export const isHold = ({ reason }: Obstacle): boolean => HOLDS.some((hold) => hold === reason);
