/**
 * Transactional messages, which wait as half messages until their producer decides. A decision is one-way, so nobody
 * repeats a lost one: the check repairs that.
 */
import { shown } from "../../../../base/shown.ts";
import { bytesOfRecords } from "../../../../server/security/quotas/bytes-of-records.ts";
import { decideHalfMessage, storeHalfMessage } from "../../service/half-messages.ts";
import { userOf } from "../../service/live-producers.ts";
import { type HalfOutcome, halfLimits } from "../../state/half-messages-port.ts";
import { warnIgnored } from "../warn-ignored.ts";
import { ResponseCode } from "./command.ts";
import type { Handler, RemotingEdge } from "./edge.ts";
import { integerIn, textIn } from "./fields.ts";
import { producerSent } from "./producers.ts";
import { Property } from "./properties.ts";
import { RemotingRefusal } from "./refusal.ts";
import { recordOf, type Send, type SentMessage, type SpecialSend, sendAnswer } from "./sent-message.ts";
import { clientTransactionId, transactionOf } from "./transaction-id.ts";

/** By `commitOrRollback`. A producer that does not know the outcome sends 0. */
const OUTCOMES: Readonly<Record<number, HalfOutcome>> = { 8: "committed", 12: "discarded" };
/** The number of discarded transactions with the same message that a send looks past. */
const DISCARDED_MAX = 16;
/** Tracing libraries change these properties when a client retries a send, so they do not identify a message. */
const PER_ATTEMPT: ReadonlySet<string> = new Set([Property.traceContext, "traceparent", "tracestate", "sw8"]);

export const isPrepared = ({ properties }: SentMessage): boolean => properties.get(Property.isPrepared) === "true";

/**
 * A client repeats a failed send unchanged, which must not become a second message. But a program may also send one
 * message object in a second transaction, and that must not take the outcome of the first. Clients note the id of each
 * transaction in the message, so only a send whose answer was lost needs the look at the outcome.
 */
export const sendHalf: SpecialSend = async (edge, send, call, peer) => {
  const { routing, settings } = edge;
  const { topic, message } = send;
  const properties = new Map(message.properties);
  let follows = properties.get(Property.transactionId);
  properties.delete(Property.transactionId);
  const record = recordOf({ ...message, properties });
  const turn = call.turn({ requestsPerSecond: 1, recordsInPerSecond: 1, bytesInPerSecond: bytesOfRecords([record]) });
  peer.hold(turn);
  await turn;
  const { messageId, producerGroup } = checkHalf(send);
  if (record.key !== undefined) warnIgnored(edge, "__SHARDINGKEY in a transactional message", topic);
  const half = {
    topic,
    record,
    messageId,
    producerGroup,
    clientId: producerSent(edge, peer, call, producerGroup),
    sentTo: send.clientTopic,
    checkAfterMs: checkAfterMsOf(edge, message),
    checkIntervalMs: settings.transactionCheckIntervalMs,
    checksMax: settings.transactionChecksMax,
  };
  // A consumer that forwards a message keeps its id, so id and body do not tell two services' messages apart.
  const lasting = [...properties].filter(([name]) => !PER_ATTEMPT.has(name)).sort(([a], [b]) => (a < b ? -1 : 1));
  for (let discarded = 0; discarded <= DISCARDED_MAX; discarded++) {
    const identity = [producerGroup, message.flag, lasting, follows];
    const { transactionId, partition, isDiscarded } = await storeHalfMessage(routing, { ...half, identity }, call);
    follows = clientTransactionId(topic, transactionId);
    if (!isDiscarded) return sendAnswer(edge, message, { partition, offset: 0 }, { transactionId: follows });
  }
  throw illegal(`message ${shown(messageId)} was rolled back more than ${DISCARDED_MAX} times; create a new message`);
};

export const endTransaction: Handler = async ({ routing }, command, call) => {
  const { topic, transactionId } = transactionOf(textIn(command, "transactionId"));
  await call.require([{ operation: "write", resource: "topic", name: topic }]);
  const type = integerIn(command, "commitOrRollback");
  const outcome = OUTCOMES[type];
  if (outcome !== undefined)
    await decideHalfMessage(routing, topic, { transactionId, outcome, user: userOf(call) }, call);
  else if (type !== 0)
    throw new RemotingRefusal(ResponseCode.INVALID_PARAMETER, `commitOrRollback is ${type}; use 8, 12 or 0`);
  return {};
};

/** A delay level is ignored, as in RocketMQ. */
function checkHalf({ message: { properties }, producerGroup }: Send): { messageId: string; producerGroup: string } {
  if ([Property.deliveryMs, Property.delayMs, Property.delaySeconds].some((name) => properties.has(name)))
    throw illegal("a transactional message cannot have a delivery time; send it without one");
  const messageId = properties.get(Property.id);
  // Without an id, two messages with equal bodies would be taken for one.
  if (messageId === undefined) throw illegal(`a transactional message needs the property ${Property.id}`);
  const group = properties.get(Property.producerGroup) ?? producerGroup;
  if (group === "") throw illegal("a transactional message needs a producer group, which is asked for its outcome");
  return { messageId, producerGroup: group };
}

/** RocketMQ also uses its default for a value that is no number of seconds. */
function checkAfterMsOf({ settings }: RemotingEdge, { properties }: SentMessage): number {
  const seconds = properties.get(Property.checkAfterSeconds) ?? "";
  if (!/^\d+$/.test(seconds)) return settings.transactionCheckAfterMs;
  const checkAfterMs = Number(seconds) * 1_000;
  if (checkAfterMs <= halfLimits.checkMs) return checkAfterMs;
  throw illegal(`${Property.checkAfterSeconds} is ${shown(seconds)}; the limit is ${halfLimits.checkMs / 1_000}`);
}

const illegal = (message: string): RemotingRefusal => new RemotingRefusal(ResponseCode.MESSAGE_ILLEGAL, message);
