import { INTERNAL_TOPICS } from "../../base/topics/coordinator-topic.js";
import type { ClusterView, TopicInfo } from "./view.js";

/** Returns the topics of users and the internal ones, whose replicas need the same care. */
export function allTopics(view: Pick<ClusterView, "topics" | "topic">): readonly TopicInfo[] {
  const internal = INTERNAL_TOPICS.flatMap((name) => view.topic(name) ?? []);
  return internal.length === 0 ? view.topics() : [...view.topics(), ...internal];
}
