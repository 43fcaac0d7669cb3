/** QueryAssignment and ReceiveMessage. */
import { createHash } from "node:crypto";
import { countdown } from "../../../../base/call-context.ts";
import { queueSubscription } from "../../../../base/connections/subscription-log.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { LeaseDelivery, ReceiptTerms } from "../../../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../../../core/cluster/queue-info.ts";
import { awaitView } from "../../../../server/routing/await-view.ts";
import { leadersOf } from "../../../../server/routing/queues/queue-groups.ts";
import { type TakeRequest, take } from "../../../../server/routing/queues/take.ts";
import { RecordsCursor } from "../../../../wire/codecs/records-codec.ts";
import type { ReceiveHandler, RocketmqCall, RocketmqEdge, UnaryHandler } from "../edge.ts";
import { filterOf } from "../filter.ts";
import { messageOf } from "../message-record.ts";
import {
  msOf,
  type ProtoTime,
  protoTimeOf,
  type ReceiveMessageRequest,
  type ReceiveMessageResponse,
  type Resource,
} from "../messages.ts";
import { groupOf, topicOf } from "../names.ts";
import { findTopic, queueOf } from "../route.ts";
import { Code, OK, Refusal } from "../status.ts";
import { consumeLimits } from "./consume-limits.ts";
import { handleText } from "./receipt-handle.ts";
import { subscribe, toConsume } from "./subscription.ts";
import { workerOf } from "./worker-of.ts";

const NO_MESSAGE = { status: { code: Code.MESSAGE_NOT_FOUND, message: "no new message" } } as const;
const ALL_PARTITIONS = -1;
/** The time in which a client notices that its deadline has passed. */
const DEADLINE_LAG_MS = 1_000;

/** Every receive takes from all partitions, so nothing needs rebalancing. */
export const queryAssignment: UnaryHandler<"QueryAssignment"> = async (edge, { topic, group, endpoints }, call) => {
  await call.turn({ requestsPerSecond: 1 });
  await call.require(toConsume(topicOf(topic), groupOf(group)));
  await findTopic(edge, topicOf(topic), call);
  return { assignments: [{ messageQueue: queueOf(topic, endpoints, ALL_PARTITIONS, call) }] };
};

export const receiveMessage: ReceiveHandler = async (edge, request, call) => {
  const { routing, consumers } = edge;
  const { autoRenew: isPushed } = request;
  const terms = termsOf(request, call);
  const waitMsLeft = countdown(routing.clock, terms.waitMs);
  await call.turn({ requestsPerSecond: 1, recordsOutPerSecond: 0, bytesOutPerSecond: 0 });
  const topic = topicOf(request.messageQueue?.topic);
  const needed = toConsume(topic, groupOf(request.group));
  await call.require(needed);
  const { topicId } = await findTopic(edge, topic, call);
  const group = await subscribe(
    edge,
    { topic, group: request.group, filter: filterOf(request.filterExpression) },
    call,
  );
  call.subscriptions?.touch(queueSubscription(group));
  if (isPushed) consumers.renewer.checkRoom();

  const ended = new AbortController();
  call.signal.throwIfAborted();
  onAbort(call.signal, () => ended.abort(call.signal.reason));
  call.whenWithdrawn(needed, (refusal) => ended.abort(refusal));
  await call.require(needed);
  const receipts = receiptTermsOf(edge, group, request, call);
  if (receipts.attempt !== undefined) consumers.renewer.repeated(receipts.attempt);
  const countMax = isPushed ? Math.min(terms.countMax, consumeLimits.pushBatchSize) : terms.countMax;
  const backlogCountMax = isPushed ? consumers.pace.countMax(group.id, call.clientId, terms.countMax) : countMax;
  const leases = await takeInTurn(
    edge,
    group,
    { countMax, leaseMs: terms.leaseMs, receipts, waitMs: waitMsLeft() },
    backlogCountMax,
    { ...call, signal: ended.signal },
  );
  if (leases.length === 0 && receipts.attempt !== undefined) await awaitLeader(edge, topic, call, ended.signal);
  const places = leases.map(({ partition, leaseId, offsets }) => ({
    topic,
    group: group.id,
    partition,
    leaseId,
    offsets,
  }));
  const undelivered = (): void => {
    for (const place of places) {
      consumers.renewer.settled(place, place.offsets);
      // If this fails, the messages return at their deadline.
      void consumers.receipts.send({ ...place, outcome: "release" });
    }
  };
  if (ended.signal.aborted) undelivered();
  ended.signal.throwIfAborted();
  if (leases.length === 0) return { responses: [NO_MESSAGE], undelivered };

  const origin = {
    topic: request.messageQueue?.topic as Resource,
    topicId,
    group: group.id,
    isPushed,
    invisibleDuration: protoTimeOf(terms.leaseMs),
  };
  const onShortened = (): void =>
    edge.metrics.counter("quire_shortened_deliveries_total", { protocol: "rocketmq" }).add();
  const messages = leases.flatMap((lease) => messagesOf(lease, origin, onShortened));
  if (isPushed) for (const place of places) consumers.renewer.hold(place, receipts, call.caller.address);
  call.charge({
    recordsOutPerSecond: messages.length,
    bytesOutPerSecond: leases.reduce((sum, { records }) => sum + records.length, 0),
  });
  return {
    responses: [{ status: OK }, ...messages, { deliveryTimestamp: protoTimeOf(routing.clock.wallMs()) }],
    undelivered,
  };
};

/**
 * Waits until this broker reaches a leader of the topic, or the client's deadline has passed. A broker that is cut off
 * cannot pass on a repeated attempt, and a push consumer keeps the id of its attempt only after a missed deadline.
 */
async function awaitLeader(
  { routing }: RocketmqEdge,
  topic: string,
  call: RocketmqCall,
  signal: AbortSignal,
): Promise<void> {
  const hasLeader = (): boolean => leadersOf(routing, [topic]).length > 0;
  if (!hasLeader()) await awaitView(routing, call.remainingMs() + DEADLINE_LAG_MS, signal, hasLeader);
}

/** @throws Refusal ILLEGAL_INVISIBLE_TIME */
export function invisibleMsOf(duration: ProtoTime | null | undefined, min: number): number {
  const ms = duration ? msOf(duration) : 0;
  const max = consumeLimits.invisibleMsMax;
  if (ms < min || ms > max)
    throw new Refusal(Code.ILLEGAL_INVISIBLE_TIME, `the invisible time is ${ms} ms; use ${min} to ${max} ms`);
  return ms;
}

function termsOf(
  { batchSize, autoRenew, invisibleDuration, longPollingTimeout }: ReceiveMessageRequest,
  call: RocketmqCall,
): TakeRequest {
  const waitMs = longPollingTimeout ? msOf(longPollingTimeout) : consumeLimits.pushWaitMs;
  if (waitMs < 0)
    throw new Refusal(
      Code.ILLEGAL_POLLING_TIME,
      `the polling time is ${waitMs} ms; use 0 to ${consumeLimits.waitMsMax} ms`,
    );
  if (batchSize < 1)
    throw new Refusal(
      Code.BAD_REQUEST,
      `the batch size is ${batchSize}; ask for 1 to ${queueLimits.jobsAtOnce} messages`,
    );
  return {
    countMax: Math.min(batchSize, queueLimits.jobsAtOnce, Math.ceil(call.perSecond("recordsOutPerSecond"))),
    leaseMs: autoRenew ? consumeLimits.renewedMs : invisibleMsOf(invisibleDuration, consumeLimits.invisibleMsMin),
    waitMs: Math.min(waitMs, consumeLimits.waitMsMax, call.remainingMs() * 0.9),
  };
}

function receiptTermsOf(
  { routing }: RocketmqEdge,
  { filterVersion = 0 }: QueueGroupInfo,
  { attemptId }: ReceiveMessageRequest,
  call: RocketmqCall,
): ReceiptTerms {
  const worker = workerOf(call);
  if (!attemptId) return { worker, filterVersion };
  const id = createHash("sha256").update(`${worker}\n${attemptId}`).digest("base64").slice(0, 16);
  return {
    worker,
    filterVersion,
    attempt: { id, call: routing.random.below(2 ** 32).toString(36), sentAt: call.sentAt ?? "" },
  };
}

/**
 * Takes messages, and waits behind the group's other receives if there are none. A receive looks once before it joins a
 * waitlist, so that the consumers of a busy group take side by side.
 *
 * @param backlogCountMax replaces the count of the request for messages that are ready now, unless other receives wait.
 *   After a wait, the consumer's pace is outdated, and idle consumers must share a burst.
 */
async function takeInTurn(
  { routing, consumers: { waitlists } }: RocketmqEdge,
  group: QueueGroupInfo,
  request: TakeRequest,
  backlogCountMax: number,
  call: RocketmqCall,
): Promise<LeaseDelivery[]> {
  const waitMsLeft = countdown(routing.clock, request.waitMs);
  const hasWaitlist = waitlists.has(group.id);
  const countMax = hasWaitlist ? request.countMax : backlogCountMax;
  const looksFirst = hasWaitlist || countMax > request.countMax;
  const found = looksFirst ? await take(routing, group, { ...request, countMax, waitMs: 0 }, call) : [];
  return found.length > 0
    ? found
    : await waitlists.run(group.id, waitMsLeft(), call.signal, () =>
        take(routing, group, { ...request, waitMs: waitMsLeft() }, call),
      );
}

interface Origin {
  readonly topic: Resource;
  readonly topicId: string;
  readonly group: number;
  readonly isPushed: boolean;
  readonly invisibleDuration: ProtoTime;
}

function messagesOf(
  lease: LeaseDelivery,
  { topic, topicId, group, isPushed, invisibleDuration }: Origin,
  onShortened: () => void,
): ReceiveMessageResponse[] {
  const { partition, leaseId } = lease;
  const cursor = new RecordsCursor(lease.records);
  return lease.offsets.map((offset, at) => {
    cursor.next();
    const timestampMs = (lease.baseTimestampsMs[at] ?? 0) + cursor.timestampDeltaMs;
    const message = messageOf(
      { key: cursor.key, value: cursor.value, headers: cursor.headers(), timestampMs },
      { topic, partition, offset },
      onShortened,
    );
    const deliveryAttempt = (lease.earlierAttempts[at] ?? 0) + 1;
    const receiptHandle = handleText({
      topicId,
      group,
      partition,
      leaseId,
      offset,
      pushAttempt: isPushed ? deliveryAttempt : 0,
    });
    Object.assign(message.systemProperties, { deliveryAttempt, receiptHandle, invisibleDuration });
    return { message };
  });
}
