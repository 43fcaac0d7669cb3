import type { CallContext } from "../base/call-context.ts";
import { QuireError } from "../base/errors.ts";
import { limits, queueLimits } from "../base/limits.ts";
import type { AcksName } from "../base/records/record-batch.ts";
import type { OfferedBatch } from "../core/broker/data-plane-port.ts";
import { answerOf } from "../server/listener/grpc/answer-of.ts";
import * as routing from "../server/routing/append.ts";
import { awaitFence, isPartitionsAdded, stillGrowing } from "../server/routing/await-fence.ts";
import { checkRecords, encodeBatches, sizeLimitsFor } from "../server/routing/encode-batch.ts";
import type { PartitionAppend, PartitionRecords } from "../server/routing/plain-record.ts";
import { checkReady } from "../server/routing/topics.ts";
import { producerIdRefusal } from "../server/security/producer-id-refusal.ts";
import type { AppendRecordMessage, AppendRequest, AppendResponse } from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import { type AnsweredPart, answerByPartition, answerByRecord } from "./append-answer.ts";
import { noteRecords } from "./connections/keyed-writes.ts";
import type { Edge } from "./edge.ts";
import { inTermsOfKey, type KeyedRequest, keyedRequest } from "./idempotency-key.ts";
import { acksField, count, partitionNumber, refuseField, routedByField, topicName } from "./validate.ts";

interface ParsedAppend {
  readonly topic: string;
  readonly topicId: string | undefined;
  readonly acks: AcksName;
  readonly partition: number | undefined;
  readonly routedBy: number | undefined;
  readonly records: readonly AppendRecordMessage[];
  /** The producer id is 0 if the producer is not idempotent. */
  readonly producer: Pick<OfferedBatch, "producerId" | "producerEpoch" | "baseSequence">;
  readonly isTransactional: boolean;
  /** Present if the producer stands for an idempotency key. */
  readonly spread?: number;
}

/** Writes records that the client has not encoded. All records of a partition become one batch. */
export async function append(edge: Edge, request: AppendRequest, context: CallContext): Promise<Init<AppendResponse>> {
  const keyed = parseKey(edge, request, context);
  const parsed = { ...parseAppend(request, edge.time.now().latestMs), ...keyed };
  const refusal = producerIdRefusal(context, request.producerId, edge.view);
  if (refusal !== undefined) throw refusal;
  noteRecords(context, request);
  const { topic, partition, records } = parsed;
  const parts =
    partition === undefined
      ? await routing.partitionRecords(edge, topic, records, context, parsed.spread)
      : [{ partition, positions: records.map((_, i) => i), records }];
  const appended = await appendParts(edge, parsed, parts, context);
  const answered = partition === undefined ? await crossFences(edge, parsed, appended, context) : appended;
  const refusals = answered.flatMap(({ outcome }) => (outcome instanceof QuireError ? outcome : []));
  const [first] = refusals;
  // If the appends to all partitions fail for the same reason, the call itself fails.
  if (
    first !== undefined &&
    refusals.length === answered.length &&
    refusals.every(({ reason }) => reason === first.reason)
  )
    throw first;
  for (const each of refusals) edge.metrics.refused(each);
  const answer = (request.byPartition ? answerByPartition : answerByRecord)(answered, records.length);
  // The records of a transaction have one partition.
  const outcome = answered[0]?.outcome;
  return parsed.isTransactional && !(outcome instanceof QuireError)
    ? { ...answer, participant: outcome?.participant }
    : answer;
}

async function appendParts(
  edge: Edge,
  parsed: ParsedAppend,
  parts: readonly PartitionRecords[],
  context: CallContext,
): Promise<AnsweredPart[]> {
  const appends = appendsOf(edge, parsed, parts);
  const { clock, metrics } = edge;
  const receivedMs = clock.monotonicMs();
  const outcomes = await routing.appendEach(appends, context, async (each) => {
    const outcome = await routing.append(edge, each, context).catch((thrown: unknown) => answerOf(thrown, edge));
    if (outcome instanceof QuireError) return parsed.spread === undefined ? outcome : inTermsOfKey(outcome);
    metrics.produceSeconds.record((clock.monotonicMs() - receivedMs) / 1_000);
    context.subscriptions?.wrote(each.topic, each.batch.recordCount);
    return outcome;
  });
  return parts.map(
    ({ partition, positions }, at): AnsweredPart => ({
      partition,
      positions,
      outcome: outcomes[at] as AnsweredPart["outcome"],
    }),
  );
}

/** Places the records of the parts that a fence has refused again, and appends them. Returns all final parts. */
async function crossFences(
  edge: Edge,
  parsed: ParsedAppend,
  parts: readonly AnsweredPart[],
  context: CallContext,
): Promise<readonly AnsweredPart[]> {
  if (!parts.some(({ outcome }) => isPartitionsAdded(outcome))) return parts;
  const used = new Set(parts.map(({ partition }) => partition));
  const appendAgain = async ({ partition, positions }: AnsweredPart, refusal: QuireError): Promise<AnsweredPart[]> => {
    await awaitFence(edge, refusal, context);
    const records = positions.map((position) => parsed.records[position] as AppendRecordMessage);
    const moved = routing
      .distributeRecords(edge, parsed.topic, records, { keyless: partition })
      .map((part) => ({ ...part, positions: part.positions.map((at) => positions[at] as number) }));
    // An answer has one result for each partition. Two parts can meet only if the view also lacked a plain addition.
    if (moved.some((part) => part.partition !== partition && used.has(part.partition))) throw stillGrowing(refusal);
    for (const part of moved) used.add(part.partition);
    return await appendParts(edge, parsed, moved, context);
  };
  const again = await Promise.all(
    parts.map(async (part) =>
      isPartitionsAdded(part.outcome)
        ? await appendAgain(part, part.outcome).catch((thrown) => [{ ...part, outcome: answerOf(thrown, edge) }])
        : [part],
    ),
  );
  return await crossFences(edge, parsed, again.flat(), context);
}

function appendsOf(
  edge: Edge,
  { topic, topicId, routedBy, acks, producer, isTransactional }: ParsedAppend,
  parts: readonly PartitionRecords[],
): PartitionAppend[] {
  const batches = encodeBatches(parts, edge.time.now().latestMs, sizeLimitsFor(edge, topic));
  return parts.map(({ partition, records, routedBy: placedBy }, at) => ({
    topic,
    topicId,
    partition,
    routedBy: placedBy ?? routedBy,
    acks,
    batch: { ...(batches[at] as OfferedBatch), ...producer },
    records,
    isTransactional,
  }));
}

/** @throws QuireError INVALID_FIELD, NOT_READY */
function parseKey({ view }: Edge, request: AppendRequest, { caller }: CallContext): KeyedRequest | undefined {
  if (request.idempotencyKey === undefined) return undefined;
  if (request.producerId !== 0 || request.transactional || acksField(request.acks, "acks") === "none")
    refuseField("idempotency_key", "is set with producer_id, transactional or ACKS_NONE", "set only one of them");
  // An old view may lack partitions, and would send a retry to another one.
  checkReady(view);
  return keyedRequest(request.idempotencyKey, caller.principal, request.records);
}

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
function parseAppend(request: AppendRequest, nowMs: number): ParsedAppend {
  const topic = topicName(request.topic, "topic");
  count(request.records, "records", 1, limits.batchRecords);
  if (request.records.length > limits.recordsAnsweredEach && !request.byPartition) {
    const limit = `the limit is ${limits.recordsAnsweredEach} if the response has a result for each record`;
    refuseField(
      "records",
      `has ${request.records.length} items`,
      `${limit}: set by_partition, or append fewer records at a time`,
    );
  }
  if (request.records.some(({ job }) => job !== null)) count(request.records, "records", 1, queueLimits.jobsPerBatch);
  checkRecords(request.records, "records", nowMs);
  return {
    topic,
    topicId: request.topicId || undefined,
    acks: acksField(request.acks, "acks"),
    partition: request.partition === undefined ? undefined : partitionNumber(request.partition, "partition"),
    routedBy: request.partition === undefined ? undefined : routedByField(request.routedBy),
    records: request.records,
    producer: parseProducer(request),
    isTransactional: request.transactional,
  };
}

/**
 * Requires a partition if the producer is idempotent. The data plane checks the ranges of the producer's id, epoch and
 * sequence.
 */
function parseProducer({
  producerId,
  producerEpoch,
  baseSequence,
  partition,
}: AppendRequest): ParsedAppend["producer"] {
  if (producerId !== 0 && partition === undefined) {
    refuseField(
      "partition",
      "is missing with a producer_id",
      "set it, because sequences count the records of one partition",
    );
  }
  return { producerId, producerEpoch, baseSequence };
}
