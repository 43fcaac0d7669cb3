/** Converts between the nested lists of requests and responses, and flat lists of partitions. */
import { isInternalTopic } from "../../../../base/topics/coordinator-topic.ts";
import type { ClusterView, PartitionInfo, TopicPartition } from "../../../../core/cluster/view.ts";
import { checkCount, distinct } from "./admin-steps.ts";
import { refuse, shown } from "./refusal.ts";

/** Returns each partition once. @throws QuireError as `checkCount` */
export function namedPartitions(
  topics: readonly { readonly name: string; readonly partitionIndexes: readonly number[] }[],
): TopicPartition[] {
  const named = topics.flatMap(({ name, partitionIndexes }) =>
    partitionIndexes.map((partition) => ({ topic: name, partition })),
  );
  checkCount(named.length, "partitions");
  return byTopic(named).flatMap(({ partitions }) =>
    distinct(partitions, ({ partition }) => String(partition)).map(({ item }) => item),
  );
}

export function byTopic<Item extends { readonly topic: string }>(
  items: readonly Item[],
): { readonly name: string; readonly partitions: Item[] }[] {
  const topics = Map.groupBy(items, ({ topic }) => topic);
  return [...topics].map(([name, partitions]) => ({ name, partitions }));
}

/** Keeps internal topics out of reach. @throws QuireError PARTITION_NOT_FOUND */
export const userPartition = (view: ClusterView, at: TopicPartition): PartitionInfo =>
  (isInternalTopic(at.topic) ? undefined : view.partition(at)) ??
  refuse(
    "UNKNOWN_TOPIC_OR_PARTITION",
    `topic ${shown(at.topic)} does not exist, or has no partition ${at.partition}`,
    "PARTITION_NOT_FOUND",
  );
