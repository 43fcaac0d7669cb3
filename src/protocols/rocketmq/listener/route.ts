import { toQuireError } from "../../../base/errors.ts";
import { metadataBehind, topicNotFound } from "../../../base/refusals.ts";
import type { TopicInfo } from "../../../core/cluster/view.ts";
import { audited } from "../../../server/routing/audited.ts";
import { noteMissingTopic } from "../../../server/routing/note-missing-topic.ts";
import { createTopic } from "../../../server/routing/topics.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import type { RocketmqCall, RocketmqEdge, UnaryHandler } from "./edge.ts";
import { type Endpoints, type Init, type MessageQueue, MessageType, Permission, type Resource } from "./messages.ts";
import { topicOf } from "./names.ts";
import { Code, Refusal } from "./status.ts";

const ROCKETMQ = { title: "RocketMQ", setting: "rocketmq.autoCreateTopics" };
const ORIGINAL_TYPES = [MessageType.NORMAL, MessageType.FIFO, MessageType.DELAY, MessageType.TRANSACTION];
const ALL_TYPES = [...ORIGINAL_TYPES, MessageType.PRIORITY];

/**
 * The Java and C# clients cannot start if a route has a type that their version does not know. Their newer versions
 * still send priorities, because Telemetry turns off their check of types. `send_async` of the Python client checks in
 * any case.
 */
const typesFor = ({ language }: RocketmqCall) =>
  language === "JAVA" || language === "DOTNET" ? ORIGINAL_TYPES : ALL_TYPES;

/**
 * Announces one queue, however many partitions the topic has. The broker chooses the partitions, each receive takes
 * from all of them, and producers retry on the same queue if there is no other. Its id is 0, because the Node client
 * ignores other queues.
 */
export const queryRoute: UnaryHandler<"QueryRoute"> = async (edge, { topic, endpoints }, call) => {
  await call.turn({ requestsPerSecond: 1 });
  const queue = queueOf(topic, endpoints, 0, call);
  await findTopic(edge, topicOf(topic), call);
  return { messageQueues: [queue] };
};

/**
 * The queue has the endpoints of the request, which are also right behind a proxy. It is readable and writable for
 * every user, because clients cache it, and the refusal of a send or a receive names the missing rule. @throws Refusal
 * ILLEGAL_ACCESS_POINT
 */
export function queueOf(
  topic: Resource | null,
  endpoints: Endpoints | null,
  id: number,
  call: RocketmqCall,
): Init<MessageQueue> {
  if (!endpoints?.addresses.length)
    throw new Refusal(
      Code.ILLEGAL_ACCESS_POINT,
      "the request has no endpoints; name the address by which the client connects",
    );
  return {
    topic,
    id,
    permission: Permission.READ_WRITE,
    broker: { name: "quire", id: 0, endpoints },
    acceptMessageTypes: typesFor(call),
  };
}

/**
 * Needs any permission for the topic. Creates a missing one if the settings and the rules allow it.
 *
 * @throws QuireError PERMISSION_DENIED, TOPIC_NOT_FOUND
 */
export async function findTopic(
  { routing, settings }: Pick<RocketmqEdge, "routing" | "settings">,
  name: string,
  call: SessionCall,
): Promise<TopicInfo> {
  const { view, topicLookup } = routing;
  await call.require([{ operation: "describe", resource: "topic", name }]);
  // Copies of the call, because the lookup asks the controller only once for each call.
  if (view.topic(name) === undefined) await topicLookup.checkMissing([name], { ...call });
  if (view.topic(name) === undefined && settings.autoCreateTopics && (await call.may("create", "topic", name))) {
    try {
      await audited(call, { name }, () => createTopic(routing, { name }, call));
    } catch (thrown) {
      if (toQuireError(thrown).reason !== "TOPIC_ALREADY_EXISTS") throw thrown;
      await topicLookup.checkMissing([name], { ...call });
    }
  }
  const topic = view.topic(name);
  if (topic === undefined && view.controller !== undefined) noteMissingTopic(routing, name, ROCKETMQ);
  // Without a controller, nobody has confirmed that the topic is missing.
  if (topic === undefined) throw view.controller === undefined ? metadataBehind(view.self, name) : topicNotFound(name);
  return topic;
}
