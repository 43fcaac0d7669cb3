import { readableOffset } from "../../readable-range.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";

/**
 * Returns the offset at which queue groups stop. A job that replaces one of an ancestor waits until the ancestor knows
 * that, because the old job could otherwise begin after the new one.
 */
export const offeredOffset = ({ replica, state }: Pick<LedQueuePartition, "replica" | "state">): number =>
  Math.min(readableOffset(replica), state.idEffects.firstOwed);
