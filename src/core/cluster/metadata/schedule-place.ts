/** Chooses the partition that appends the occurrences of a schedule. */
import { partitionOfKey } from "../../../base/algorithms/murmur2.ts";
import { type GrownTopic, routedByOf, routeKey } from "../../../base/topics/growth.ts";
import type { ScheduleInfo, ScheduleSpec } from "../queue-info.ts";

export function placeOf(
  { name, record }: ScheduleSpec,
  topic: GrownTopic,
): Pick<ScheduleInfo, "partition" | "routedBy"> {
  const partition = routeKey(topic, record.key === undefined ? Buffer.from(name) : Buffer.from(record.key, "base64"));
  return { partition, ...(topic.growths && { routedBy: routedByOf(topic, partition) }) };
}

/**
 * Returns the schedule after the newest fence of its partition, or undefined if nothing changes. A schedule stays if it
 * has no key, or if its key had left the partition before, when partitions were added without `keepOrder`.
 */
export function afterFences(schedule: ScheduleInfo, { growths }: GrownTopic): ScheduleInfo | undefined {
  const { partition, routedBy = 0, formerPartitions = [], record } = schedule;
  const growth = growths?.at(-1);
  if (typeof growth?.fences[partition] !== "number" || routedBy >= growth.to) return undefined;
  const next = record.key === undefined ? partition : partitionOfKey(Buffer.from(record.key, "base64"), growth.to);
  const isMoved = next !== partition && next % growth.from === partition;
  return {
    ...schedule,
    routedBy: growth.to,
    ...(isMoved && { partition: next, formerPartitions: [...formerPartitions, partition] }),
  };
}
