import type { TopicPartition } from "../../../cluster/view.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";

/** Addresses another partition of the same topic, and not one of a later topic with its name. */
export const relativeAt = (
  { services, replica, topic }: LedQueuePartition,
  partition: number,
): TopicPartition & { readonly topicId: string } => ({
  topic,
  topicId: services.view.partitionOf(replica.replicaSetId)?.topic.topicId ?? "",
  partition,
});
