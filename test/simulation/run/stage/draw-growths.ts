import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { PlayPlan } from "./topic-clients.ts";

/** Draws the first number of partitions of a topic, and two growths within the time of the faults. */
export function drawGrowths(
  random: RandomStream,
  faultsMs: number,
): Pick<PlayPlan, "growths"> & { partitions: number } {
  const [partitions, ...grown] = random.pick([
    [1, 2, 4],
    [1, 2, 6],
    [1, 3, 6],
    [2, 4, 8],
  ]) as [number, ...number[]];
  // A second growth that follows at once meets the waits of the first.
  const pauseMs = (at: number): number => (at > 0 && random.oneIn(3) ? 0 : faultsMs * random.between(0.15, 0.4));
  return { partitions, growths: grown.map((count, at) => ({ partitions: count, pauseMs: pauseMs(at) })) };
}
