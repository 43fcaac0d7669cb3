/** A message as a producer sends it, and its record. That is the record which a gRPC producer would have written. */
import type { PlainRecord } from "../../../../server/routing/plain-record.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { RocketmqHeader } from "../headers.ts";
import { addHeader, addUserProperties, type Header, keysText } from "../record-headers.ts";
import type { Answer, Fields } from "./command.ts";
import type { Peer, RemotingEdge } from "./edge.ts";
import { offsetMessageId, type Place, positionOf } from "./position.ts";
import { BROKER_PROPERTIES, Property, REGION } from "./properties.ts";

export interface SentMessage {
  readonly properties: Map<string, string>;
  /** Uncompressed. */
  readonly body: Buffer;
  readonly flag: number;
  readonly reconsumeTimes: number;
  readonly bornMs: number;
  /** The producer's `host:port`, or the name that a gRPC producer has stated. */
  readonly bornHost: string;
}

/** A request with one message. */
export interface Send {
  /** Quire's name. */
  readonly topic: string;
  readonly clientTopic: string;
  /** Undefined if the producer leaves the choice to the broker. */
  readonly partition: number | undefined;
  readonly producerGroup: string;
  readonly sysFlag: number;
  readonly maxReconsumeTimes: number | undefined;
  readonly message: SentMessage;
}

/** Handles a message that is not simply appended to its topic. It charges the quotas. */
export type SpecialSend = (edge: RemotingEdge, send: Send, call: SessionCall, peer: Peer) => Promise<Answer>;

/** These properties have a header of their own, are instructions for the broker, or describe an earlier pull. */
const NOT_USER_PROPERTIES: ReadonlySet<string> = new Set([
  Property.id,
  Property.tag,
  Property.keys,
  Property.messageGroup,
  Property.bornHost,
  Property.traceContext,
  Property.deliveryMs,
  Property.delayLevel,
  Property.delaySeconds,
  Property.delayMs,
  Property.isPrepared,
  "WAIT",
  "MIN_OFFSET",
  "MAX_OFFSET",
]);

/** The record gets the broker's time, so that a wrong clock of a client cannot affect searches by time. */
export function recordOf(message: SentMessage): PlainRecord {
  const { properties, body, flag, reconsumeTimes, bornMs, bornHost } = message;
  const headers: Header[] = [];
  const keys = properties.get(Property.keys);
  addHeader(headers, RocketmqHeader.id, properties.get(Property.id));
  addHeader(headers, RocketmqHeader.tag, properties.get(Property.tag));
  addHeader(headers, RocketmqHeader.keys, keys?.startsWith("[") ? keysText(keys.split(" ")) : keys);
  addHeader(headers, RocketmqHeader.bornMs, bornMs);
  addHeader(headers, RocketmqHeader.bornHost, properties.get(Property.bornHost) ?? bornHost);
  addHeader(headers, RocketmqHeader.traceContext, properties.get(Property.traceContext));
  addHeader(headers, RocketmqHeader.deliveryMs, properties.get(Property.deliveryMs));
  const level = properties.get(Property.delayLevel);
  if (properties.get(Property.isPrepared) === "true") addHeader(headers, RocketmqHeader.isTransactional, "true");
  else if (Number(level) > 0) addHeader(headers, RocketmqHeader.delayLevel, level);
  if (flag !== 0) addHeader(headers, RocketmqHeader.flag, flag);
  if (reconsumeTimes !== 0) addHeader(headers, RocketmqHeader.reconsumeTimes, reconsumeTimes);
  const others: [string, string][] = [];
  for (const [name, value] of properties)
    if (!NOT_USER_PROPERTIES.has(name) && BROKER_PROPERTIES.get(name) !== value) others.push([name, value]);
  if (others.length > 0) addUserProperties(headers, others);
  const messageGroup = properties.get(Property.messageGroup);
  return messageGroup ? { key: Buffer.from(messageGroup), value: body, headers } : { value: body, headers };
}

/**
 * Returns the answer to a send whose message is stored at this place. RocketMQ repeats the id of any single message as
 * its transaction id. The Go client traces a send only after TRACE_ON.
 */
export const sendAnswer = (
  { storeHost }: Pick<RemotingEdge, "storeHost">,
  { properties }: SentMessage,
  place: Place,
  more?: Fields,
): Answer => ({
  fields: {
    msgId: offsetMessageId(storeHost, positionOf(place)),
    queueId: place.partition,
    queueOffset: place.offset,
    transactionId: properties.get(Property.id),
    MSG_REGION: REGION,
    TRACE_ON: true,
    ...more,
  },
});
