/** Reads the JSON bodies of heartbeats and lock requests. Each function throws INVALID_PARAMETER for a bad one. */
import { isJsonObject } from "../../../../../base/is-json-object.ts";
import { limits } from "../../../../../base/limits.ts";
import { shown } from "../../../../../base/shown.ts";
import { groupLimits } from "../../../service/groups/group-limits.ts";
import type { Consumer, Subscription } from "../../../service/groups/members.ts";
import { ResponseCode } from "../command.ts";
import { topicOf } from "../names.ts";
import { RemotingRefusal } from "../refusal.ts";

type Json = Readonly<Record<string, unknown>>;

/** A queue as a client names it. The answer to a lock request must repeat all three fields. */
export interface ClientQueue {
  readonly topic: string;
  readonly brokerName: string;
  readonly queueId: number;
}

/** Some clients send the position of a value in RocketMQ's enumeration instead of its name. */
const STARTS = new Map<unknown, Consumer["from"]>([
  ["CONSUME_FROM_LAST_OFFSET", "last"],
  [0, "last"],
  ["CONSUME_FROM_FIRST_OFFSET", "first"],
  [4, "first"],
  ["CONSUME_FROM_TIMESTAMP", "time"],
  [5, "time"],
]);

const invalid = (message: string): RemotingRefusal => new RemotingRefusal(ResponseCode.INVALID_PARAMETER, message);

export function textOf(json: Json, name: string): string {
  const text = json[name];
  if (typeof text !== "string" || text === "") throw invalid(`the request lacks the text ${name}`);
  return text;
}

export function objectsOf(json: Json, name: string, countMax: number): Json[] {
  const list = json[name] ?? [];
  if (!Array.isArray(list) || list.length > countMax || !list.every(isJsonObject))
    throw invalid(`${name} must be a list of at most ${countMax} objects`);
  return list;
}

export function clientIdOf(json: Json, name: string): string {
  const clientId = textOf(json, name);
  if (clientId.length <= groupLimits.clientIdLength && !/\p{Cc}/u.test(clientId)) return clientId;
  throw invalid(
    `${shown(clientId)} cannot be a client id; use up to ${groupLimits.clientIdLength} printable characters`,
  );
}

/** Reads an item of a heartbeat's `consumerDataSet`. */
export function consumerFrom(json: Json): Consumer {
  const { messageModel, consumeType, consumeFromWhere } = json;
  const isBroadcast = messageModel === 0 || (typeof messageModel === "string" && /^broadcasting$/i.test(messageModel));
  const isPush = consumeType === 1 || consumeType === "CONSUME_PASSIVELY";
  const from = STARTS.get(consumeFromWhere);
  const all = objectsOf(json, "subscriptionDataSet", limits.topicsPerSubscription).map(subscriptionFrom);
  const byTopic = new Map(all.map((subscription) => [subscription.topic, subscription]));
  return {
    kind: isBroadcast ? "broadcast" : isPush ? "push" : "pull",
    ...(from !== undefined && { from }),
    subscriptions: [...byTopic.values()].sort((a, b) => (a.topic < b.topic ? -1 : 1)),
  };
}

function subscriptionFrom(json: Json): Subscription {
  const { subString, expressionType, subVersion, classFilterMode } = json;
  if (classFilterMode === true) throw invalid("filter classes are not supported; use tags or SQL92");
  return {
    topic: topicOf(textOf(json, "topic")),
    type: expressionType === "SQL92" ? "SQL92" : "TAG",
    expression: typeof subString === "string" ? subString : "*",
    // The Go client counts nanoseconds, which exceed the safe integers. Rounding keeps their order.
    version: typeof subVersion === "number" ? Math.max(0, Math.min(subVersion, 2 ** 63)) : 0,
  };
}

export function detailsOf(consumer: Consumer): string {
  const details = JSON.stringify(consumer);
  const bytes = Buffer.byteLength(details);
  if (bytes <= groupLimits.detailsBytes) return details;
  throw invalid(
    `the subscriptions of a consumer have ${bytes} bytes; the limit is ${groupLimits.detailsBytes}: use more groups`,
  );
}

export const queuesOf = (json: Json): ClientQueue[] =>
  objectsOf(json, "mqSet", groupLimits.queuesPerRequest).map((queue) => {
    const { queueId = 0 } = queue;
    if (typeof queueId !== "number" || !Number.isInteger(queueId)) throw invalid("queueId must be a whole number");
    return { topic: textOf(queue, "topic"), brokerName: textOf(queue, "brokerName"), queueId };
  });
