/**
 * Computes cluster time from the brokers' clocks. The functions are pure. `cluster-clock.ts` reads the clocks.
 *
 * Each system clock is compared with this broker's monotonic clock, which never jumps. The difference (`…OffsetMs`) is
 * nearly constant until the system clock is set.
 *
 * | Machines in the cluster | Known clocks | Cluster time |
 * | --- | --- | --- |
 * | 3 or more | a majority of at least 3, or 2 of up to 4 that agree | The median of these clocks. One wrong clock cannot move it beyond the clocks that agree. |
 * | 3 or more | fewer | Advances with the monotonic clock. Unknown if there has been no majority since this broker started. |
 * | 1 or 2 | any | This broker's system clock, while it advances like the monotonic clock. |
 * | 1 or 2 | any, after a jump of the system clock | Advances with the monotonic clock until the system clock agrees or has been steady for `STEADY_MS`. |
 *
 * The system clock is also compared with the last saved time, so a restart can count as a jump. If the only broker of a
 * cluster was off or suspended for a week, its records do not immediately become a week older. This delay protects the
 * records if the clock is wrong.
 */
import { majority } from "../../base/topics/quorum-settings.ts";

/**
 * Two clocks agree if they differ by less than this. The delay of a message and the duration of a quick restart are
 * shorter.
 */
export const AGREEMENT_MS = 120_000;
/**
 * In a cluster of one or two machines, a clock that has jumped is trusted again after this time without another jump.
 * An operator has this long to read the log and set the clock.
 */
export const STEADY_MS = 86_400_000;
/** The minimum number of clocks among which a wrong one can be outvoted. */
const CLOCKS_MIN = 3;

/**
 * The known clocks, one for each machine. `ownOffsetMs` and `peerOffsetsMs` contain the time of a system clock minus
 * that of this broker's monotonic clock.
 */
export interface Clocks {
  readonly monotonicMs: number;
  readonly ownOffsetMs: number;
  readonly peerOffsetsMs: readonly number[];
  /**
   * The number of machines in the cluster, including this one. Connected brokers that do not announce their clocks are
   * not counted.
   */
  readonly machines: number;
}

export interface TimeState {
  /** Cluster time minus this broker's monotonic clock; undefined while unknown. */
  readonly offsetMs: number | undefined;
  /**
   * The clocks that determine cluster time. The value is `own clock` even while that clock is ignored after a jump. It
   * is `monotonic clock` while too few system clocks are known.
   */
  readonly basis: "majority" | "own clock" | "monotonic clock";
  /**
   * Set while this broker's system clock differs from cluster time. `offsetMs` is the system clock minus the monotonic
   * clock, and `sinceMs` is the monotonic time at which this difference was first found.
   */
  readonly stray: { readonly offsetMs: number; readonly sinceMs: number } | undefined;
}

export const unknownTime: TimeState = { offsetMs: undefined, basis: "monotonic clock", stray: undefined };

export const agrees = (aMs: number, bMs: number): boolean => Math.abs(aMs - bMs) < AGREEMENT_MS;

export function timeAfter(before: TimeState, clocks: Clocks): TimeState {
  const { ownOffsetMs, peerOffsetsMs, machines, monotonicMs } = clocks;
  const known = [ownOffsetMs, ...peerOffsetsMs];
  const areTwoEnough = machines >= CLOCKS_MIN && 2 * known.length >= machines && areTwoThatAgree(known);
  const isMajority = known.length >= CLOCKS_MIN ? known.length >= majority(machines) : areTwoEnough;
  const basis = isMajority ? "majority" : machines < CLOCKS_MIN ? "own clock" : "monotonic clock";
  const offsets = {
    majority: () => lowerMedian(known),
    "own clock": () => offsetAlone(before, clocks),
    "monotonic clock": () => before.offsetMs,
  };
  const offsetMs = offsets[basis]();
  if (offsetMs === undefined || agrees(ownOffsetMs, offsetMs)) return { offsetMs, basis, stray: undefined };
  const isSteady = before.stray !== undefined && agrees(before.stray.offsetMs, ownOffsetMs);
  return { offsetMs, basis, stray: isSteady ? before.stray : { offsetMs: ownOffsetMs, sinceMs: monotonicMs } };
}

/**
 * Whether two clocks are known and agree. Like three clocks, they are right unless two are wrong. Two of three or four
 * machines can have all quorums, so they must know the time even after their restart, or no delayed job would run.
 */
const areTwoThatAgree = ([a, b]: readonly number[]): boolean => a !== undefined && b !== undefined && agrees(a, b);

function offsetAlone({ offsetMs, stray }: TimeState, { ownOffsetMs, monotonicMs }: Clocks): number {
  if (offsetMs === undefined || agrees(offsetMs, ownOffsetMs)) return ownOffsetMs;
  const isSteady =
    stray !== undefined && agrees(stray.offsetMs, ownOffsetMs) && monotonicMs - stray.sinceMs >= STEADY_MS;
  return isSteady ? ownOffsetMs : offsetMs;
}

/**
 * Returns the median. For an even number of clocks, it is the earlier of the two middle ones, so that records expire
 * late rather than early.
 */
function lowerMedian(offsetsMs: readonly number[]): number {
  const sorted = [...offsetsMs].sort((a, b) => a - b);
  return sorted[(sorted.length - 1) >> 1] as number;
}
