/** Answers the pulls of push consumers, lite pull consumers and pull consumers. */
import { countdown } from "../../../../../base/call-context.ts";
import { QuireError } from "../../../../../base/errors.ts";
import type { RecordMatcher } from "../../../../../base/filters/compile-filter.ts";
import { metricsOf } from "../../../../../base/metrics/metrics-of.ts";
import { awaitView } from "../../../../../server/routing/await-view.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import { rocketmqMetrics } from "../../../model/rocketmq-metrics.ts";
import { RocketmqHeader } from "../../headers.ts";
import { type Answer, ResponseCode } from "../command.ts";
import type { Handler, Peer, RemotingEdge } from "../edge.ts";
import { groupOfRetryTopic } from "../names.ts";
import { CPP, tagOf } from "../position.ts";
import { storeHostFor } from "../store-host.ts";
import { storedMessage } from "../stored-message.ts";
import { awaitAncestors } from "./await-ancestors.ts";
import type { Slot } from "./cursors.ts";
import { sourceTopicOf } from "./failed-record.ts";
import { commitInPull } from "./offsets.ts";
import { filterOfPull, isSameMatcher } from "./pull-filter.ts";
import { pullLimits } from "./pull-limits.ts";
import { type PullRequest, pullRequestOf } from "./pull-request.ts";
import { QueueCursor } from "./queue-cursor.ts";
import { queuePositionsOf } from "./queue-positions.ts";
import { confirmTopic, EVERYTHING, findQueue, offsetAt } from "./queue-reads.ts";
import { hasRule, toRead, toReadSource, withImplied } from "./retry-topics.ts";

interface Pull {
  readonly edge: RemotingEdge;
  readonly request: PullRequest;
  readonly call: SessionCall;
  readonly peer: Peer;
  readonly slot: Slot<QueueCursor>;
  /** The rest of the time for which the pull waits for messages. */
  waitMs(): number;
}

interface Taken {
  readonly messages: Buffer[];
  bytes: number;
}

interface Range {
  readonly earliest: number;
  readonly latest: number;
}

export const pull: Handler = async (edge, command, call, peer) => {
  const request = pullRequestOf(command);
  const { group, topic, partition } = request;
  const waitMs = countdown(edge.routing.clock, request.waitMs);
  await call.require(toRead(edge, group, topic));
  queuePositionsOf(edge, peer).notePull(request);
  const slot = edge.cursors.take(peer, `${call.caller.principal} ${group} ${topic} ${partition}`);
  try {
    return await answerPull({ edge, request, call, peer, slot, waitMs });
  } finally {
    slot.release();
  }
};

async function answerPull(pull: Pull): Promise<Answer> {
  const { edge, request, call, peer, slot } = pull;
  const { group, topic, partition, offset, commitOffset } = request;
  const { view } = edge.routing;
  // A missing queue explains a missing subscription, so it is reported first.
  if (slot.cursor === undefined && !request.isRetry && view.partition(request) === undefined)
    await findQueue(edge.routing, request, call);
  const filter = filterOfPull(edge, peer, request);
  if (request.isRetry && view.topic(topic) === undefined) {
    await awaitView(edge.routing, pull.waitMs(), call.signal, () => view.topic(topic) !== undefined);
    if (view.topic(topic) === undefined) return answerOf(ResponseCode.PULL_NOT_FOUND, offset, EMPTY);
  }
  const opened = slot.cursor !== undefined && continues(slot.cursor, pull, filter) ? slot.cursor : undefined;
  const cursor = opened ?? (await open(pull, filter));
  if (!(cursor instanceof QueueCursor)) return cursor;
  // Only after the check of the position, because the offset may be that of a deleted topic.
  if (commitOffset !== undefined && commitOffset <= offset)
    commitInPull(edge, peer, { group, topic, partition, offset: commitOffset });
  const verdict = cursor.isHeld ? await awaitAncestors(pull, cursor) : "open";
  if (verdict === "held") return answerOf(ResponseCode.PULL_NOT_FOUND, offset, cursor);
  if (verdict === "rewind") return answerOf(ResponseCode.PULL_RETRY_IMMEDIATELY, cursor.earliest, cursor);
  const messages = await (isBrief(request) && cursor === opened ? awaitCheckingEnd : awaitMessages)(pull, cursor);
  // The rules and the subscription may have changed during the wait.
  await call.require(toRead(edge, group, topic));
  if (filter !== EVERYTHING && !isSameMatcher(filter, filterOfPull(edge, peer, request)))
    return answerOf(ResponseCode.PULL_RETRY_IMMEDIATELY, offset, cursor);
  cursor.refreshEarliest(call);
  if (messages.length > 0) {
    const whenLagging = answerOf(ResponseCode.PULL_RETRY_IMMEDIATELY, offset, cursor);
    return { whenLagging, ...answerOf(ResponseCode.SUCCESS, cursor.position, cursor, messages) };
  }
  if (cursor.position > offset || cursor.next !== undefined)
    return answerOf(ResponseCode.PULL_RETRY_IMMEDIATELY, cursor.position, cursor);
  if (cursor.failure !== undefined) return await answerFailure(pull, cursor, cursor.failure);
  return answerOf(ResponseCode.PULL_NOT_FOUND, offset, cursor);
}

/** Such a pull could end before the messages that exist are read, so it gets more time for these. */
const isBrief = ({ waitMs }: PullRequest): boolean => waitMs < pullLimits.readMs;

const EMPTY: Range = { earliest: 0, latest: 0 };

const answerOf = (code: ResponseCode, next: number, range: Range, body: readonly Buffer[] = []): Answer => ({
  code,
  fields: {
    nextBeginOffset: next,
    minOffset: range.earliest,
    maxOffset: range.latest,
    suggestWhichBrokerId: 0,
    topicSysFlag: 0,
    groupSysFlag: 0,
  },
  body,
});

const continues = (cursor: QueueCursor, { edge, request }: Pull, filter: RecordMatcher): boolean =>
  cursor.isAt(request.offset) &&
  cursor.failure === undefined &&
  cursor.start.topicId === edge.routing.view.topic(request.topic)?.topicId &&
  isSameMatcher(cursor.start.filter, filter);

/** Replaces the cursor of the slot, or returns the answer that moves the consumer into the range of its queue. */
async function open(pull: Pull, filter: RecordMatcher): Promise<QueueCursor | Answer> {
  const { edge, request, call, peer, slot } = pull;
  const { routing } = edge;
  const { topic, partition, offset } = request;
  const { topicId } = await findQueue(routing, request, call);
  const [earliest, latest] = await Promise.all([
    offsetAt(routing, request, { kind: "earliest" }, call),
    offsetAt(routing, request, { kind: "latest" }, call),
  ]);
  const former = slot.cursor;
  const isOfDeletedTopic = former?.isAt(offset) === true && former.start.topicId !== topicId && offset > earliest;
  const isMoved = offset < earliest || offset > latest || isOfDeletedTopic;
  // A moved consumer discards its position, so the range must not be that of a topic which was replaced since.
  if (isMoved) await confirmTopic(routing, { topic, topicId }, call);
  former?.close();
  slot.cursor = undefined;
  slot.charge(0);
  if (isMoved) {
    // A queue that still begins at 0 is probably a new one, whose messages the consumer has not seen.
    const next = offset > latest && earliest > 0 && !isOfDeletedTopic ? latest : earliest;
    return answerOf(ResponseCode.PULL_OFFSET_MOVED, next, { earliest, latest });
  }
  const lasting = peer.openCall("Pull", call.signal);
  const start = { topic, topicId, partition, filter, offset, earliest, latest, group: request.group };
  slot.cursor = new QueueCursor(routing, start, request.isRetry ? withImplied(edge, lasting, request) : lasting);
  return slot.cursor;
}

/** A kept cursor may know an old end, and a consumer that reaches `maxOffset` takes its queue for drained. */
async function awaitCheckingEnd(pull: Pull, cursor: QueueCursor): Promise<Buffer[]> {
  const messages = cursor.position < cursor.latest ? await awaitMessages(pull, cursor) : [];
  if (cursor.position < cursor.latest) return messages;
  const latest = await offsetAt(pull.edge.routing, pull.request, { kind: "latest" }, pull.call).catch(
    (thrown: unknown) => {
      // Only an empty answer without a wait depends on the end.
      if (thrown instanceof QuireError && (messages.length > 0 || pull.request.waitMs > 0)) return cursor.latest;
      throw thrown;
    },
  );
  cursor.latest = Math.max(cursor.latest, latest);
  return messages.length > 0 ? messages : await awaitMessages(pull, cursor);
}

/**
 * Waits for the first message, and briefly for further ones that are known to exist. Returns none when the time is
 * over, or when the cursor has failed.
 */
async function awaitMessages(pull: Pull, cursor: QueueCursor): Promise<Buffer[]> {
  const { edge, request, peer, slot } = pull;
  const { clock } = edge.routing;
  const readMs = isBrief(request) ? countdown(clock, pullLimits.readMs) : pull.waitMs;
  const taken: Taken = { messages: [], bytes: 0 };
  const { messages } = taken;
  let progressMs: (() => number) | undefined;
  let fillMs: (() => number) | undefined;
  for (;;) {
    // The connection starts the next pull only when its client has read the earlier answers.
    if (cursor.next !== undefined && !peer.isLagging) await takeMessages(pull, cursor, taken);
    const isFull =
      cursor.next !== undefined || messages.length === request.messagesMax || taken.bytes >= pullLimits.fillBytes;
    const needsMore = request.waitMs > 0 && messages.length === 0;
    if (isFull || cursor.failure !== undefined || (!needsMore && cursor.position >= cursor.latest)) return messages;
    if (cursor.position > request.offset) progressMs ??= countdown(clock, pullLimits.progressMs);
    if (messages.length > 0) fillMs ??= countdown(clock, pullLimits.fillMs);
    const waitMs = cursor.position < cursor.latest ? readMs : pull.waitMs;
    const restMs = Math.min(waitMs(), (fillMs ?? progressMs ?? waitMs)());
    if (restMs <= 0) return messages;
    await cursor.read(slot, Math.ceil(restMs));
  }
}

/**
 * Encodes records that the cursor holds, up to the limits of the pull. It does not yield to other pulls: thousands can
 * wake at once, and each must see whether the answers before its own have filled the connection.
 */
async function takeMessages({ edge, request, call, peer }: Pull, cursor: QueueCursor, taken: Taken): Promise<void> {
  const { topic, clientTopic, partition, isRetry, messagesMax, bytesMax } = request;
  const { language } = peer;
  const storeHost = storeHostFor(edge, peer);
  const topicTag = language === CPP ? tagOf(topic) : undefined;
  // A stored retry may lack the mark of its source, so the retries of other groups are checked here too.
  const checksSources = call.permissions !== undefined && groupOfRetryTopic(topic) !== undefined;
  const { messages } = taken;
  for (let count = 0; count < pullLimits.messages && messages.length < messagesMax; count++) {
    const record = cursor.next;
    if (record === undefined) break;
    const needed = checksSources ? toReadSource(call, topic, sourceTopicOf(record)) : undefined;
    if (needed?.some((permission) => !hasRule(call, permission))) {
      if (messages.length > 0) break;
      await call.require(needed);
    }
    if (!record.headers.some(({ key }) => key === RocketmqHeader.recalls)) {
      const { bytes } = taken;
      // The body alone usually shows that a large message does not fit, which saves encoding it twice.
      if (bytes > 0 && bytes + (record.value?.length ?? 0) > bytesMax) break;
      const { offset } = record;
      const message = storedMessage(record, {
        topic,
        clientTopic,
        partition,
        offset,
        isRetry,
        topicTag,
        storeHost,
        language,
      });
      if (bytes > 0 && bytes + message.length > bytesMax) break;
      taken.bytes += message.length;
      messages.push(message);
    }
    cursor.advance();
  }
}

async function answerFailure(pull: Pull, cursor: QueueCursor, failure: QuireError): Promise<Answer> {
  const { topic, partition, offset } = pull.request;
  if (failure.reason === "OFFSET_OUT_OF_RANGE") {
    const reopened = await open(pull, cursor.start.filter);
    if (!(reopened instanceof QueueCursor)) return reopened;
  }
  const next = Number(failure.details["nextOffset"]);
  if (!(next > offset) || (failure.reason !== "CORRUPT_BATCH" && failure.reason !== "RECORD_TOO_LARGE")) throw failure;
  // Nobody checks a compressed batch when it is written, and a push consumer would pull this one for ever.
  metricsOf(pull.edge.metrics, rocketmqMetrics)
    .counter("quire_rocketmq_skipped_total", {})
    .add(next - offset);
  pull.edge.logger.warn(
    { topic, partition, offset, next, group: pull.request.group, problem: failure.message },
    "a RocketMQ consumer skips a batch that cannot be read",
  );
  return answerOf(ResponseCode.PULL_RETRY_IMMEDIATELY, next, cursor);
}
