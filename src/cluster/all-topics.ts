import { COORDINATOR_TOPIC } from "../base/coordinator-topic.js";
import type { ClusterView, TopicInfo } from "./view.js";

/** Returns the topics of users and the internal one, whose replicas need the same care. */
export function allTopics(view: Pick<ClusterView, "topics" | "topic">): readonly TopicInfo[] {
  const internal = view.topic(COORDINATOR_TOPIC);
  return internal === undefined ? view.topics() : [...view.topics(), internal];
}
