/** Single reads of a queue. They are the broker's own, so their callers check permissions and charge quotas. */
import { type CallContext, ownCall } from "../../../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../../../base/errors.ts";
import { compileFilter } from "../../../../../base/filters/compile-filter.ts";
import { offset } from "../../../../../base/ids.ts";
import { metadataBehind, partitionNotFound, topicNotFound } from "../../../../../base/refusals.ts";
import { servedBytesMaxOf } from "../../../../../base/topics/size-limits.ts";
import type { Position } from "../../../../../core/broker/data-plane-port.ts";
import type { TopicInfo, TopicPartition } from "../../../../../core/cluster/view.ts";
import { fetch } from "../../../../../server/routing/fetch.ts";
import type { FetchedBatch } from "../../../../../server/routing/fetched-batch.ts";
import { listOffsets } from "../../../../../server/routing/list-offsets.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import { selectBatches } from "../../../../../server/routing/streams/follow/select-batches.ts";
import { isMissing } from "../../../../../server/routing/topic-lookup.ts";
import { RecordsCursor } from "../../../../../wire/codecs/records-codec.ts";
import type { ReadRecord } from "../../record-headers.ts";
import { pullLimits } from "./pull-limits.ts";

export interface QueueRecord extends ReadRecord {
  readonly offset: number;
}

/** A filter that matches everything turns batches of any compression into plain records. */
export const EVERYTHING = compileFilter({});

const ownCallFor = ({ remainingMs, signal }: CallContext): CallContext => ownCall(remainingMs, signal);

/** Takes the batches that a filter has selected. Keys and values are slices of them. */
export function* recordsOf(batches: readonly FetchedBatch[]): Generator<QueueRecord, undefined> {
  for (const { baseOffset, baseTimestampMs, body } of batches) {
    const cursor = new RecordsCursor(body);
    for (let at = baseOffset; cursor.next(); at++) {
      const timestampMs = baseTimestampMs + cursor.timestampDeltaMs;
      yield { offset: at, key: cursor.key, value: cursor.value, headers: cursor.headers(), timestampMs };
    }
  }
}

/** Returns the topic of a queue. @throws QuireError TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, NOT_READY */
export function findQueue({ view, topicLookup }: Routing, at: TopicPartition, call: CallContext): Promise<TopicInfo> {
  return topicLookup.withNewest([at.topic], ownCallFor(call), () => {
    const topic = view.topic(at.topic);
    if (topic === undefined) throw topicNotFound(at.topic);
    if (topic.assignments[at.partition] === undefined)
      throw partitionNotFound(at.topic, at.partition, topic.partitions);
    return topic;
  });
}

/** @throws QuireError NOT_READY unless the controller confirms the topic's id, which is undefined for a missing one */
export async function confirmTopic(
  { view, topicLookup }: Routing,
  { topic, topicId }: { readonly topic: string; readonly topicId: string | undefined },
  call: CallContext,
): Promise<void> {
  const isConfirmed = (await topicLookup.checkMissing([topic], ownCallFor(call))) || view.controller === view.self;
  if (!isConfirmed || view.topic(topic)?.topicId !== topicId) throw metadataBehind(view.self, topic);
}

/** The answer for `latest` or a time comes from a leader that its replicas have confirmed. */
export async function offsetAt(
  routing: Routing,
  { topic, partition }: TopicPartition,
  position: Position,
  call: CallContext,
): Promise<number> {
  const [listed] = await listOffsets(routing, [{ topic, partition, position }], ownCallFor(call));
  if (listed === undefined || listed instanceof QuireError) throw listed;
  return listed.offset;
}

/**
 * Returns the first wanted record from an offset to the end of the next batch.
 *
 * @throws QuireError OFFSET_OUT_OF_RANGE, CORRUPT_BATCH, and the errors of `findQueue`
 */
export async function findRecord(
  routing: Routing,
  at: TopicPartition & { readonly offset: number },
  call: CallContext,
  isWanted?: (record: QueueRecord) => boolean,
): Promise<QueueRecord | undefined> {
  const record = await readRecord(routing, at, call, isWanted);
  return record === "unreadable" ? undefined : record;
}

/** Like `findRecord`. `unreadable`: the offset lies at the end of the log, or behind an open transaction. */
async function readRecord(
  routing: Routing,
  { topic, partition, offset: start }: TopicPartition & { readonly offset: number },
  call: CallContext,
  isWanted: (record: QueueRecord) => boolean = () => true,
): Promise<QueueRecord | "unreadable" | undefined> {
  const { topicId, assignments, settings } = await findQueue(routing, { topic, partition }, call);
  const request = { topic, partition, offset: offset(start), bytesMax: 1, bytesMin: 0, waitMsMax: 0 };
  const fetched = await fetch(routing, { ...request, kafkaCompressions: 0 }, ownCallFor(call));
  const replicaSetId = assignments[partition]?.replicaSetId;
  if (replicaSetId === undefined || routing.view.topic(topic)?.topicId !== topicId) throw topicNotFound(topic);
  if (fetched.nextOffset <= start) return "unreadable";
  const selection = { replicaSetId, matcher: EVERYTHING, recordBytesMax: servedBytesMaxOf(settings), lane: call.lane };
  // The first record is usually the wanted one, so it is copied alone.
  for (let from = request.offset, bytesMax = 1; from < fetched.nextOffset; bytesMax = pullLimits.portionBytesMax) {
    const read = { ...fetched, partition, fromOffset: from };
    const { batches, nextOffset } = await selectBatches(routing.dataPlane.selector, { ...selection, read, bytesMax });
    for (const record of recordsOf(batches)) if (isWanted(record)) return record;
    from = nextOffset;
  }
  return undefined;
}

/** Returns a record that a client has read, or undefined if it is gone for good. Any doubt is an error. */
export async function findKnownRecord(
  routing: Routing,
  at: TopicPartition & { readonly offset: number },
  call: CallContext,
  isMeant: (record: QueueRecord) => boolean,
): Promise<QueueRecord | undefined> {
  const find = async (): Promise<QueueRecord | "unreadable" | undefined> => {
    const record = await readRecord(routing, at, call).catch((thrown: unknown) => {
      if (isMissing(thrown) || toQuireError(thrown).reason === "OFFSET_OUT_OF_RANGE") return undefined;
      throw thrown;
    });
    return record === "unreadable" || (record?.offset === at.offset && isMeant(record)) ? record : undefined;
  };
  const found = await find();
  if (typeof found === "object") return found;
  // The first read may have reached a deposed leader, which lacks the newest records.
  const topic = routing.view.topic(at.topic);
  const hasQueue = topic?.assignments[at.partition] !== undefined;
  const hasOffset = hasQueue && at.offset < (await offsetAt(routing, at, { kind: "latest" }, call));
  const record = hasOffset ? await find() : undefined;
  // A new leader may not know yet that a transaction before the record has ended.
  if (record === "unreadable")
    throw new QuireError(
      "NOT_READY",
      `offset ${at.offset} of ${at.topic}/${at.partition} lies behind an open transaction; try again in a moment`,
      { retryAfterMs: 100 },
    );
  if (record === undefined) await confirmTopic(routing, { topic: at.topic, topicId: topic?.topicId }, call);
  return record;
}
