/** Transactional messages, which wait as half messages until their producer decides. */
import { QuireError } from "../../../base/errors.ts";
import { shown } from "../../../base/shown.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import type { PlainRecord } from "../../../server/routing/plain-record.ts";
import { bytesOfRecords } from "../../../server/security/quotas/bytes-of-records.ts";
import { decideHalfMessage, storeHalfMessage } from "../service/half-messages.ts";
import { type Sender, userOf } from "../service/live-producers.ts";
import { type HalfMessage, halfLimits, partitionOfTransaction } from "../state/half-messages-port.ts";
import { LocalHalfMessages } from "../state/local-half-messages.ts";
import type { RocketmqCall, RocketmqEdge, SendCommand, UnaryHandler } from "./edge.ts";
import { RocketmqHeader } from "./headers.ts";
import { messageOf } from "./message-record.ts";
import { type Message, MessageType, msOf, type Settings, TransactionResolution } from "./messages.ts";
import { topicOf } from "./names.ts";
import { addHeader } from "./record-headers.ts";
import { Code, Refusal } from "./status.ts";

/**
 * Checks the permission and the quota, stores a half message, and returns its transaction id.
 *
 * @throws Refusal, QuireError
 */
export async function sendHalf(
  { routing, settings }: RocketmqEdge,
  topic: string,
  plain: PlainRecord,
  message: Message,
  call: RocketmqCall,
): Promise<string> {
  const headers = [...plain.headers];
  addHeader(headers, RocketmqHeader.isTransactional, "true");
  const record = { ...plain, headers };
  await call.turn({ requestsPerSecond: 1, recordsInPerSecond: 1, bytesInPerSecond: bytesOfRecords([record]) });
  await call.require([{ operation: "write", resource: "topic", name: topic }]);
  const { messageId = "", orphanedTransactionRecoveryDuration: duration } = message.systemProperties ?? {};
  const checkAfterMs = (duration && msOf(duration)) || settings.transactionCheckAfterMs;
  if (checkAfterMs < 0 || checkAfterMs > halfLimits.checkMs) {
    throw new Refusal(
      Code.BAD_REQUEST,
      `orphaned_transaction_recovery_duration is ${checkAfterMs} ms; use 0 to ${halfLimits.checkMs} ms`,
    );
  }
  const checks = {
    checkAfterMs,
    checkIntervalMs: settings.transactionCheckIntervalMs,
    checksMax: settings.transactionChecksMax,
  };
  const { transactionId } = await storeHalfMessage(
    routing,
    { topic, record, messageId, clientId: call.clientId, sentTo: message.topic?.name ?? "", ...checks },
    call,
  );
  return transactionId;
}

export const endTransaction: UnaryHandler<"EndTransaction"> = async (
  { routing },
  { topic: resource, transactionId, resolution },
  call,
) => {
  await call.turn({ requestsPerSecond: 1 });
  const topic = topicOf(resource);
  await call.require([{ operation: "write", resource: "topic", name: topic }]);
  if (partitionOfTransaction(transactionId) === undefined) {
    throw new Refusal(
      Code.INVALID_TRANSACTION_ID,
      `${shown(transactionId)} is not a transaction id; pass the id from SendMessage or from the check unchanged`,
    );
  }
  // The Python client reports a checker's answer "unknown" in this way.
  if (resolution === TransactionResolution.TRANSACTION_RESOLUTION_UNSPECIFIED) return {};
  if (resolution !== TransactionResolution.COMMIT && resolution !== TransactionResolution.ROLLBACK) {
    throw new Refusal(Code.BAD_REQUEST, `the resolution is ${resolution}; use COMMIT or ROLLBACK`);
  }
  try {
    const outcome = resolution === TransactionResolution.COMMIT ? "committed" : "discarded";
    await decideHalfMessage(routing, topic, { transactionId, outcome, user: userOf(call) }, call);
    return {};
  } catch (thrown) {
    throw thrown instanceof QuireError && thrown.reason === "HALF_MESSAGE_NOT_FOUND"
      ? new Refusal(Code.INVALID_TRANSACTION_ID, thrown.message)
      : thrown;
  }
};

/**
 * Lets leaders ask a producer about half messages, until the returned function is called.
 *
 * @throws Refusal ILLEGAL_TOPIC
 */
export function attachProducer(
  { routing }: RocketmqEdge,
  settings: Settings,
  call: RocketmqCall,
  send: SendCommand,
): () => void {
  const topics = new Map(
    (settings.pubSub === "publishing" ? settings.publishing.topics : []).map((resource) => [
      topicOf(resource),
      resource,
    ]),
  );
  const ask = ({ topic, partition }: TopicPartition, half: HalfMessage): boolean => {
    const record = { ...routing.dataPlane.parts.get(LocalHalfMessages).recordOf(half), timestampMs: half.storedMs };
    const plain = messageOf(record, {
      topic: topics.get(topic) ?? { name: half.sentTo, resourceNamespace: "" },
      partition,
      offset: 0,
    });
    const systemProperties = { ...plain.systemProperties, messageType: MessageType.TRANSACTION, deliveryAttempt: 1 };
    const message = { ...plain, systemProperties };
    return send({ recoverOrphanedTransactionCommand: { message, transactionId: half.transactionId } });
  };
  const { clientId } = call;
  const knows = (topic: string, sender: Sender): boolean =>
    sender.producerGroup === undefined && (topics.has(topic) || clientId === sender.clientId);
  return routing.liveProducers.add({ clientId, call, knows, ask });
}
