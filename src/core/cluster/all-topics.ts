import { placeOf } from "../../base/algorithms/sorted-names.ts";
import type { Sliced } from "../../base/scheduler/sliced.ts";
import { INTERNAL_TOPICS } from "../../base/topics/coordinator-topic.ts";
import type { ClusterView, PartitionInfo, TopicInfo } from "./view.ts";

/** Returns the topics of users and the internal ones, whose replicas need the same care. */
export function allTopics(view: Pick<ClusterView, "topics" | "topic">): readonly TopicInfo[] {
  const internal = INTERNAL_TOPICS.flatMap((name) => view.topic(name) ?? []);
  return internal.length === 0 ? view.topics() : [...view.topics(), ...internal];
}

/** A yield costs more than a look at a partition. */
const PARTITIONS_PER_YIELD = 32;

/** Visits the partitions that `allTopics` has when the computation begins. It also yields within a large topic. */
export function* scanPartitions(
  view: Pick<ClusterView, "topics" | "topic">,
  visit: (partition: PartitionInfo, topic: TopicInfo) => void,
): Sliced<void> {
  let count = 0;
  for (const topic of allTopics(view)) {
    for (const partition of topic.assignments) {
      visit(partition, topic);
      if (++count % PARTITIONS_PER_YIELD === 0) yield;
    }
  }
}

/**
 * Returns a lookup of the ids that the topics have now. It copies nothing, because a change replaces the view's list.
 */
export function presentTopicIds(view: Pick<ClusterView, "topics" | "topic">): (name: string) => string | undefined {
  const sorted = view.topics();
  const internal = INTERNAL_TOPICS.flatMap((name) => view.topic(name) ?? []);
  return (name) => [sorted[placeOf(sorted, name)], ...internal].find((topic) => topic?.name === name)?.topicId;
}
