import type { TrafficLog } from "../traffic/traffic-log.ts";
import type { ConnectionSubscription } from "./connection-description.ts";

/**
 * Notes what a connection reads, for the list of connections. Note a subscription only after its names and permissions
 * were checked.
 */
export interface SubscriptionLog extends TrafficLog {
  /** Lists the subscription of a stream until the returned function is called. That function is idempotent. */
  hold(subscription: ConnectionSubscription): () => void;
  /** Lists the subscription of a single request for about a minute. */
  touch(subscription: ConnectionSubscription): void;
}

export const topicSubscription = (topic: string): ConnectionSubscription => ({ kind: "topic", topic, group: "" });
export const keyedWrites = (topic: string): ConnectionSubscription => ({ kind: "keyedWrites", topic, group: "" });
export const groupSubscription = (group: string): ConnectionSubscription => ({ kind: "group", topic: "", group });
export const kafkaGroupSubscription = (group: string): ConnectionSubscription => ({
  kind: "kafkaGroup",
  topic: "",
  group,
});
export const queueSubscription = ({
  topic,
  name,
}: {
  readonly topic: string;
  readonly name: string;
}): ConnectionSubscription => ({
  kind: "queue",
  topic,
  group: name,
});
