/** The calls that take receipt handles. No quota delays them, because the invisible time would run out meanwhile. */
import { QuireError } from "../../../../base/errors.ts";
import { queueLimits } from "../../../../base/limits.ts";
import type { Receipt } from "../../../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import { configureQueue } from "../../../../server/routing/queues/queue-groups.ts";
import type { RocketmqCall, RocketmqEdge, UnaryHandler } from "../edge.ts";
import type { Resource, Status } from "../messages.ts";
import { groupOf, topicOf } from "../names.ts";
import { Code, OK, Refusal, statusOf } from "../status.ts";
import { warnIgnored } from "../warn-ignored.ts";
import { retryDelayMs } from "./consumer-settings.ts";
import { parseHandle, type ReceiptHandle } from "./receipt-handle.ts";
import { invisibleMsOf } from "./receive.ts";
import { knownGroup, toConsume } from "./subscription.ts";

interface Named {
  readonly topic: Resource | null;
  readonly group: Resource | null;
}

type Decide = (handle: ReceiptHandle, group: QueueGroupInfo) => Omit<Receipt, "leaseId" | "offsets">;

const ENDED: Status = {
  code: Code.INVALID_RECEIPT_HANDLE,
  message:
    "the receipt handle has expired, or its message is settled; " +
    "receive with a longer invisible time, or change it before it ends",
};
const DELETED: Status = {
  code: Code.INVALID_RECEIPT_HANDLE,
  message: "the consumer group of the receipt handle was deleted; receive again",
};
const FOREIGN: Status = {
  code: Code.INVALID_RECEIPT_HANDLE,
  message: "the receipt handle belongs to another topic or group; name those of its message",
};

export const ackMessage: UnaryHandler<"AckMessage"> = async (edge, request, call) => {
  const { length } = request.entries;
  if (length === 0 || length > queueLimits.jobsAtOnce)
    throw new Refusal(Code.BAD_REQUEST, `the request has ${length} entries; send 1 to ${queueLimits.jobsAtOnce}`);
  const handles = request.entries.map(({ receiptHandle }) => receiptHandle);
  const statuses = await settle(edge, request, handles, call, () => ({ outcome: "done" }));
  const isMixed = statuses.some(({ code }) => code !== statuses[0]?.code);
  return {
    status: isMixed ? { code: Code.MULTIPLE_RESULTS, message: "see the status of each entry" } : statuses[0],
    entries: request.entries.map(({ messageId, receiptHandle }, at) => ({
      messageId,
      receiptHandle,
      status: statuses[at],
    })),
  };
};

/**
 * A push consumer calls this only when its handler has failed, so the message no longer counts as running. It waits at
 * least for the group's back-off, because the Node client takes seconds for milliseconds, and would use up all attempts
 * at once.
 */
export const changeInvisibleDuration: UnaryHandler<"ChangeInvisibleDuration"> = async (edge, request, call) => {
  const { receiptHandle } = request;
  const delayMs = invisibleMsOf(request.invisibleDuration, 0);
  const [status] = await settle(edge, request, [receiptHandle], call, ({ pushAttempt }, { settings }) =>
    pushAttempt === 0
      ? { outcome: "deadline", delayMs }
      : {
          outcome: "fail",
          delayMs: Math.max(delayMs, retryDelayMs(settings, pushAttempt)),
          error: "the consumer has reported a failure",
        },
  );
  if (request.suspend && status === OK) warnIgnored(edge, "suspend in ChangeInvisibleDuration", topicOf(request.topic));
  return { status, receiptHandle };
};

/**
 * Succeeds for a handle that has ended or is from before a restore, whose message is delivered again. After any other
 * status, clients repeat the call for ever and consume nothing else.
 */
export const forwardToDeadLetters: UnaryHandler<"ForwardMessageToDeadLetterQueue"> = async (edge, request, call) => {
  const error = `the consumer has given up after attempt ${request.deliveryAttempt}`;
  const [status] = await settle(edge, request, [request.receiptHandle], call, () => ({ outcome: "deadLetter", error }));
  return { status: status === ENDED || status === DELETED || status === FOREIGN ? OK : status };
};

async function settle(
  edge: RocketmqEdge,
  named: Named,
  texts: readonly string[],
  call: RocketmqCall,
  decide: Decide,
): Promise<Status[]> {
  const { routing, consumers } = edge;
  const topic = topicOf(named.topic);
  const name = groupOf(named.group);
  await call.require(toConsume(topic, name));
  const handles = texts.map(parseHandle);
  if (handles.some((handle) => !(handle instanceof Refusal || isKnown(edge, handle))))
    await catchUp(edge, { topic, name }, call);
  const group = knownGroup(routing, topic, name);
  const info = routing.view.topic(topic);
  const settleOne = async (handle: ReceiptHandle | Refusal): Promise<Status> => {
    if (handle instanceof Refusal) return statusOf(handle);
    const { partition, leaseId, offset } = handle;
    if (routing.queues.view.isDeleted(handle.group)) return DELETED;
    if (
      handle.group !== group?.id ||
      group.amqp !== undefined ||
      handle.topicId !== info?.topicId ||
      partition >= info.partitions
    )
      return FOREIGN;
    const receipt = { topic, group: group.id, partition, leaseId, offsets: [offset], ...decide(handle, group) };
    const isPushedAck = handle.pushAttempt > 0 && receipt.outcome === "done";
    // A simple consumer's invisible time may be about to end, and in an ordered group the next message waits.
    const outcome = await consumers.receipts.send(receipt, { sharesRounds: isPushedAck && !group.settings.orderByKey });
    if (outcome instanceof QuireError) return statusOf(outcome);
    if (handle.pushAttempt > 0) consumers.renewer.settled(handle, [offset]);
    if (outcome.includes(offset)) return ENDED;
    if (isPushedAck) consumers.pace.acknowledged(group.id, call.clientId);
    return OK;
  };
  return await Promise.all(handles.map(settleOne));
}

/** False if the broker that has issued the handle may have had newer metadata. */
function isKnown({ routing: { view, queues } }: RocketmqEdge, { group, partition }: ReceiptHandle): boolean {
  const topic = queues.view.group(group)?.topic;
  return topic === undefined ? queues.view.isDeleted(group) : view.partition({ topic, partition }) !== undefined;
}

async function catchUp(
  { routing }: RocketmqEdge,
  group: Pick<QueueGroupInfo, "topic" | "name">,
  call: RocketmqCall,
): Promise<void> {
  await call.turn({ requestsPerSecond: 1 });
  try {
    await configureQueue(routing, { ...group, create: undefined, settings: {} }, call);
    await routing.topicLookup.checkMissing([group.topic], call);
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.status === "NOT_FOUND")) throw thrown;
  }
}
