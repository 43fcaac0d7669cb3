/** The Remoting side of request and reply. */
import { hash } from "node:crypto";
import { MIB } from "../../../../base/limits.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import { onTopic } from "../../../../server/routing/needs.ts";
import { rocketmqMetrics } from "../../model/rocketmq-metrics.ts";
import type { Reply } from "../../service/replies.ts";
import { RequestCode, ResponseCode } from "./command.ts";
import type { Handler, Peer, RemotingEdge } from "./edge.ts";
import { BROKER_NAME } from "./names.ts";
import { Property, propertiesText, REGION } from "./properties.ts";
import { readSend } from "./read-send.ts";
import { RemotingRefusal } from "./refusal.ts";
import { type Send, type SentMessage, sendAnswer } from "./sent-message.ts";

/** As the client sends it, which compresses large bodies. In base64, it fits into a request between brokers. */
const REPLY_BYTES_MAX = 2 * MIB;
/** The default of the Java client. */
const WAIT_MS = 3_000;
const REPLY_TOPIC = `${BROKER_NAME}_REPLY_TOPIC`;

/** Clients name it after the request's cluster, and ask for its route. It holds nothing. */
export const isReplyTopic = (clientTopic: string): boolean =>
  clientTopic === REPLY_TOPIC || clientTopic.endsWith(`%${REPLY_TOPIC}`);

/** A digest, because a client chooses the length of both ids. */
function keyOf({ properties }: SentMessage): string | undefined {
  const ids = [properties.get(Property.replyTo), properties.get(Property.correlationId)];
  return ids.includes(undefined) ? undefined : hash("sha256", JSON.stringify(ids), "base64");
}

/** Notes the connection of a request. Call it for every send that is permitted. */
export function expectReply({ routing }: RemotingEdge, { topic, message }: Send, peer: Peer): void {
  const key = message.properties.has(Property.replyTo) ? keyOf(message) : undefined;
  if (key === undefined) return;
  const push = ({ fields, body }: Reply): boolean =>
    peer.send(RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT, fields, Buffer.from(body, "base64"));
  routing.replies.expect(
    key,
    { topic, push, onClose: (closed) => peer.onClose(closed) },
    Math.max(WAIT_MS, Number(message.properties.get(Property.ttl)) || 0),
  );
}

/**
 * Succeeds even if nobody waits any more. RocketMQ fails then, upon which a consumer handles the request again and
 * again, although no attempt can reach the requester.
 */
export const sendReply: Handler = async (edge, command, call, peer) => {
  const { routing, metrics } = edge;
  const { length } = command.body;
  await call.turn({ requestsPerSecond: 1, bytesInPerSecond: length });
  const send = readSend(command, peer.address);
  const { clientTopic, producerGroup, sysFlag, message, partition = 0 } = send;
  const key = keyOf(message);
  if (key === undefined)
    throw illegal(`a reply needs ${Property.replyTo} and ${Property.correlationId}; create it from its request`);
  if (length > REPLY_BYTES_MAX)
    throw illegal(`the reply has ${length} bytes; the limit is ${REPLY_BYTES_MAX}: send it to a topic instead`);
  const found = await routing.replies.find(key);
  if (found !== undefined) await call.require([onTopic("read", found.topic)]);
  const nowMs = routing.clock.wallMs();
  const given = (longName: string, shortName: string) => command.fields[longName] ?? command.fields[shortName];
  const added = { [Property.pushReplyMs]: String(nowMs), MSG_REGION: REGION, TRACE_ON: "true" };
  const fields = {
    producerGroup,
    topic: clientTopic,
    defaultTopic: given("defaultTopic", "c") ?? clientTopic,
    defaultTopicQueueNums: given("defaultTopicQueueNums", "d") ?? 1,
    queueId: partition,
    unitMode: given("unitMode", "k") ?? "false",
    sysFlag,
    bornTimestamp: message.bornMs,
    flag: message.flag,
    properties: propertiesText(message.properties, added),
    reconsumeTimes: message.reconsumeTimes,
    bornHost: peer.address,
    storeHost: edge.address,
    storeTimestamp: nowMs,
  };
  const isSent = found && (await routing.replies.push(found, key, { fields, body: command.body.toString("base64") }));
  metricsOf(metrics, rocketmqMetrics)
    .counter("quire_rocketmq_replies_total", { outcome: isSent ? "sent" : "dropped" })
    .add();
  return sendAnswer(edge, message, { partition, offset: 0 }, { transactionId: undefined });
};

const illegal = (message: string): RemotingRefusal => new RemotingRefusal(ResponseCode.MESSAGE_ILLEGAL, message);
