/** Sends with a delay level or a timer, and their recalls. */
import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { QuireError } from "../../../../base/errors.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { shown } from "../../../../base/shown.ts";
import { queueTime } from "../../../../core/broker/queues/queue-services.ts";
import { awaitTime } from "../../../../server/routing/await-time.ts";
import { delayOfLevel } from "../../model/delay-levels.ts";
import { appendLater, dueTimeOf, recallHeld } from "../../service/delays/hold.ts";
import { recallRecordOf } from "../recall.ts";
import { warnIgnored } from "../warn-ignored.ts";
import { ResponseCode } from "./command.ts";
import type { Handler, RemotingEdge } from "./edge.ts";
import { textIn } from "./fields.ts";
import { BROKER_NAME, topicOf } from "./names.ts";
import { Property, REGION } from "./properties.ts";
import { RemotingRefusal } from "./refusal.ts";
import { recordOf, type SentMessage, type SpecialSend, sendAnswer } from "./sent-message.ts";

/**
 * The time in which the same message counts as a retry. A client gives all its attempts 3 s by default. A longer time
 * would drop more of the messages that a program sends again on purpose.
 */
const RETRIES_MS = 15_000;
/** The Java client reads the first five words, and sends the handle to the broker with the third. */
const HANDLE = /^v1 (\S+) \S+ ([1-9]\d{0,14}) (.*) ([\w-]{27})$/s;

function numberIn({ properties }: SentMessage, name: string): number | undefined {
  const text = properties.get(name);
  if (text === undefined || /^-?\d{1,19}$/.test(text)) return text === undefined ? undefined : Number(text);
  throw new RemotingRefusal(ResponseCode.MESSAGE_ILLEGAL, `the property ${name} is ${shown(text)}; use a whole number`);
}

interface Delay {
  readonly dueMs: number;
  readonly isTimer: boolean;
}

/** As in RocketMQ, a level comes first, and then the timers in this order. Only a timer can be recalled. */
function delayOf({ settings }: RemotingEdge, message: SentMessage, nowMs: number): Delay | undefined {
  const level = numberIn(message, Property.delayLevel) ?? 0;
  if (level > 0) return { dueMs: nowMs + delayOfLevel(settings.delayLevels, level), isTimer: false };
  const seconds = numberIn(message, Property.delaySeconds);
  const delayMs = seconds === undefined ? numberIn(message, Property.delayMs) : seconds * 1_000;
  if (delayMs !== undefined) return delayMs > 0 ? { dueMs: nowMs + delayMs, isTimer: true } : undefined;
  const dueMs = numberIn(message, Property.deliveryMs) ?? 0;
  // The retry of a send may arrive after the time.
  return dueMs > Math.max(0, nowMs - RETRIES_MS) ? { dueMs, isTimer: true } : undefined;
}

/** Returns undefined for a message without a delay. @throws RemotingRefusal MESSAGE_ILLEGAL */
export function delayedSendOf(edge: RemotingEdge, message: SentMessage): SpecialSend | undefined {
  const { routing } = edge;
  const now = (): number => Math.ceil(routing.time.now().latestMs);
  const isTimeKnown = queueTime(routing) > 0;
  const delay = delayOf(edge, message, isTimeKnown ? now() : 0);
  if (delay === undefined) return undefined;
  if (isTimeKnown) return sendWhenDue(edge, message, delay, now());
  return async (_edge, send, call, peer) => {
    await awaitTime(routing, call);
    return await sendWhenDue(edge, message, delayOf(edge, message, now()) ?? delay, now())(edge, send, call, peer);
  };
}

/** @throws RemotingRefusal MESSAGE_ILLEGAL */
function sendWhenDue(edge: RemotingEdge, message: SentMessage, { dueMs, isTimer }: Delay, nowMs: number): SpecialSend {
  const { routing } = edge;
  if (dueMs > nowMs + queueLimits.delayMs)
    throw new RemotingRefusal(ResponseCode.MESSAGE_ILLEGAL, "the delivery time must be at most 366 days from now");
  return async (_edge, { topic, clientTopic, partition }, call) => {
    const messageId = message.properties.get(Property.id);
    if (message.properties.has(Property.cancelsTimer)) warnIgnored(edge, Property.cancelsTimer, topic);
    // A consumer that sends a received message again keeps its id, but its client has added properties. The Go
    // client sends them in another order with each attempt.
    const sorted = [...message.properties].map(String).sort();
    const id = `${crc32(message.body)} ${sorted.join()} ${messageId ?? routing.random.uuid()}`;
    const properties = new Map(message.properties);
    if (isTimer) properties.set(Property.deliveryMs, String(dueMs));
    else properties.delete(Property.deliveryMs);
    const record = recordOf({ ...message, properties });
    const held = await appendLater(routing, { topic, partition, record, dueMs, id, deduplicateMs: RETRIES_MS }, call);
    if (!isTimer) return sendAnswer(edge, message, held);
    // The first attempt is due earlier, and a recall must fail from then on.
    const untilMs = held.isRepetition ? ((await dueTimeOf(routing, topic, held.offset, call)) ?? 1) : dueMs;
    const words = ["v1", clientTopic, BROKER_NAME, untilMs, messageId ?? "-", held.jobId];
    return sendAnswer(edge, message, held, { recallHandle: Buffer.from(words.join(" ")).toString("base64url") });
  };
}

export const recallMessage: Handler = async ({ routing }, command, call) => {
  const topic = topicOf(textIn(command, "topic"));
  const handle = textIn(command, "recallHandle");
  const [, owner, dueMs, messageId = "", jobId = ""] = HANDLE.exec(Buffer.from(handle, "base64url").toString()) ?? [];
  if (owner === undefined || topicOf(owner) !== topic) {
    throw new RemotingRefusal(
      ResponseCode.ILLEGAL_OPERATION,
      `${shown(handle)} is no recall handle of topic ${topic}; use the one in the result of a send with a timer`,
    );
  }
  try {
    await recallHeld(routing, topic, recallRecordOf({ jobId, messageId, dueMs: Number(dueMs) }), call);
  } catch (thrown) {
    const isRefused = thrown instanceof QuireError && thrown.reason === "INVALID_FIELD";
    throw isRefused ? new RemotingRefusal(ResponseCode.ILLEGAL_OPERATION, thrown.message) : thrown;
  }
  return { fields: { msgId: messageId, MSG_REGION: REGION } };
};
