/**
 * Stores, decides and lists half messages through any broker. The callers check permissions. state/README.md has the
 * design.
 */

import { createHash } from "node:crypto";
import type { CallContext } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import { checkTopicName } from "../../../base/names.ts";
import { topicNotFound } from "../../../base/refusals.ts";
import { compactionOf } from "../../../base/topics/cleanup.ts";
import type { TopicInfo } from "../../../core/cluster/view.ts";
import { checkRecords, encodeBatch, invalidField, sizeLimitsFor } from "../../../server/routing/encode-batch.ts";
import type { PlainRecord } from "../../../server/routing/plain-record.ts";
import { checkReady } from "../../../server/routing/topics.ts";
import {
  type HalfDecision,
  type HalfMessage,
  type HalfSelection,
  halfLimits,
  type ListedHalfMessage,
  partitionOfTransaction,
} from "../state/half-messages-port.ts";
import { askHalfLeader } from "./half-requests.ts";
import { userOf } from "./live-producers.ts";
import type { RocketmqRouting } from "./rocketmq-routing.ts";

export interface NewHalfMessage
  extends Pick<HalfMessage, "messageId" | "clientId" | "producerGroup" | "sentTo" | "checksMax" | "checkIntervalMs"> {
  readonly topic: string;
  readonly record: Pick<PlainRecord, "value" | "headers">;
  readonly checkAfterMs: number;
  /** Further facts that a repetition has too. A send with other ones is another message. */
  readonly identity?: readonly unknown[];
}

interface StoredHalfMessage {
  readonly transactionId: string;
  readonly partition: number;
  /** Whether the send has repeated a message that is discarded already. */
  readonly isDiscarded: boolean;
}

export interface HalfPage {
  readonly messages: readonly ListedHalfMessage[];
  /** `after` for the next page. Undefined on the last one. */
  readonly next: string | undefined;
}

/**
 * A repetition, with the same user, message id, value and `identity`, stores nothing.
 *
 * @throws QuireError
 */
export async function storeHalfMessage(
  routing: RocketmqRouting,
  { topic, record, checkAfterMs, identity = [], ...about }: NewHalfMessage,
  context: CallContext,
): Promise<StoredHalfMessage> {
  const info = await findTopic(routing, topic, context);
  if (compactionOf(info.settings) !== undefined)
    throw invalidField("topic", `${topic} is compacted, and half messages have no key; use another topic`);
  const user = userOf(context);
  for (const [field, { length }] of Object.entries({
    "the message id": about.messageId,
    "the client id": about.clientId,
    "the producer group": about.producerGroup ?? "",
    "the user": user,
  })) {
    if (length > halfLimits.textLength)
      throw invalidField(field, `has ${length} characters; the limit is ${halfLimits.textLength}`);
  }
  // Clients in containers can generate equal message ids, so the value counts too. The headers do not, because a
  // repetition has a new born time.
  const hash = createHash("sha256")
    .update(JSON.stringify([user, about.messageId, ...identity]))
    .update(record.value ?? "")
    .digest();
  const partition = hash.readUInt32BE(0) % (info.originalPartitions ?? info.partitions);
  const transactionId = `${partition}-${hash.toString("hex", 0, 16)}`;
  const storedMs = Math.ceil(routing.time.now().latestMs);
  const body = encode(routing, topic, record);
  const message: HalfMessage = {
    ...about,
    transactionId,
    user,
    storedMs,
    state: "undecided",
    checks: 0,
    dueMs: storedMs + checkAfterMs,
    record: body.toString("base64"),
  };
  routing.forwardedBytes.take(body.length);
  try {
    const outcome = await askHalfLeader(routing, { kind: "store", topic, partition, message }, context);
    if (outcome !== "discarded") context.subscriptions?.wrote(topic, 1);
    return { transactionId, partition, isDiscarded: outcome === "discarded" };
  } finally {
    routing.forwardedBytes.give(body.length);
  }
}

/**
 * Commits or discards an undecided or dead message. Can be repeated.
 *
 * @throws QuireError HALF_MESSAGE_NOT_FOUND, HALF_MESSAGE_DECIDED
 */
export async function decideHalfMessage(
  routing: RocketmqRouting,
  topic: string,
  decision: HalfDecision,
  context: CallContext,
): Promise<void> {
  const { partitions } = await findTopic(routing, topic, context);
  const partition = partitionOfTransaction(decision.transactionId) ?? partitions;
  if (partition >= partitions) {
    throw new QuireError(
      "HALF_MESSAGE_NOT_FOUND",
      `the transaction id is not one of topic ${topic}; pass the id from the broker unchanged`,
      {
        details: { topic },
      },
    );
  }
  await askHalfLeader(routing, { ...decision, kind: "decide", topic, partition }, context);
}

/**
 * Returns a page, ordered by partition and then by transaction id.
 *
 * @throws QuireError INVALID_PAGE_TOKEN, and the error of an unavailable partition
 */
export async function listHalfMessages(
  routing: RocketmqRouting,
  topic: string,
  { state, after, countMax }: HalfSelection,
  context: CallContext,
): Promise<HalfPage> {
  const { partitions, originalPartitions = partitions } = await findTopic(routing, topic, context);
  const first = after === undefined ? 0 : partitionOfTransaction(after);
  if (first === undefined)
    throw new QuireError("INVALID_PAGE_TOKEN", "the page token is invalid; pass that of the previous page unchanged");
  const count = Math.min(countMax, halfLimits.pageSize);
  const found: ListedHalfMessage[] = [];
  for (let partition = first; partition < originalPartitions && found.length <= count; partition++) {
    const selection = { state, after: partition === first ? after : undefined, countMax: count + 1 - found.length };
    found.push(...(await askHalfLeader(routing, { kind: "list", topic, partition, ...selection }, context)));
  }
  return { messages: found.slice(0, count), next: found.length > count ? found[count - 1]?.transactionId : undefined };
}

function findTopic({ view, topicLookup }: RocketmqRouting, topic: string, context: CallContext): Promise<TopicInfo> {
  checkTopicName(topic);
  checkReady(view);
  return topicLookup.withNewest(
    [topic],
    context,
    async () => view.topic(topic) ?? Promise.reject(topicNotFound(topic)),
  );
}

function encode(
  { view, writer }: RocketmqRouting,
  topic: string,
  { value, headers }: NewHalfMessage["record"],
): Buffer {
  const records = [{ headers, ...(value && { value }) }];
  checkRecords(records, "messages", 0);
  const { recordBytesMax } = sizeLimitsFor({ limits: writer.limits, view }, topic);
  const { body } = encodeBatch({ partition: 0, positions: [0], records }, 0, recordBytesMax, () => "the message");
  const bytes = body.length;
  const limit = halfLimits.recordBytes;
  if (bytes <= limit) return body;
  throw new QuireError(
    "RECORD_TOO_LARGE",
    `the half message is ${bytes} bytes; the limit is ${limit} in every topic; send a reference to the content`,
    {
      details: { bytes, limit },
    },
  );
}
