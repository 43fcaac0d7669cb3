import { formatCount } from "../text/format.ts";
import { ancestorsOf, type GrownTopic } from "./growth.ts";

/** The reason why a group does not get a partition yet, after partitions were added with `keepOrder`. */
export interface PartitionWait {
  /** The partition of the same topic that has earlier records of the same keys. */
  readonly partition: number;
  /** The offset that the group must reach there. Absent until the partition has stopped accepting these keys. */
  readonly offset?: number;
  /** The number of records that the group has yet to finish before `offset`. Absent if it is unknown. */
  readonly remaining?: number;
}

/** Returns, for example, "waits for partition 1 to reach offset 5,000 (1,200 to go)". */
export function describeWait({ partition, offset, remaining }: PartitionWait): string {
  if (offset === undefined) return `waits for partition ${partition} to hand over its keys`;
  const rest = remaining === undefined ? "" : ` (${formatCount(remaining)} to go)`;
  return `waits for partition ${partition} to reach offset ${formatCount(offset)}${rest}`;
}

/**
 * Whether the owners of a group show that a partition waits: a coordinator leaves a child without an owner while it
 * assigns an ancestor. Needs no offsets, and is wrong only during a rebalance.
 */
export const isLeftWaiting = (topic: GrownTopic, child: number, hasOwner: (partition: number) => boolean): boolean =>
  topic.growths !== undefined &&
  !hasOwner(child) &&
  ancestorsOf(topic, child).some(({ partition }) => hasOwner(partition));
