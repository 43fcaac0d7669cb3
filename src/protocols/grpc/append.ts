import type { CallContext } from "../../base/call-context.js";
import { QuireError } from "../../base/errors.js";
import { limits, queueLimits } from "../../base/limits.js";
import { checkJobOptions, PROTOCOL_NAMES } from "../../base/queues/job-options.js";
import { type AcksName, plainHeader } from "../../base/records/record-batch.js";
import { walkRecords } from "../../base/records/records-walk.js";
import type { OfferedBatch } from "../../broker/data-plane-port.js";
import * as routing from "../../routing/append.js";
import { producerIdRefusal } from "../../security/producer-id-refusal.js";
import { RecordsEncoder } from "../../wire/codecs/records-codec.js";
import type { AppendRecord, AppendRequest, AppendResponse } from "../../wire/messages/data-messages.js";
import type { Init } from "../../wire/messages/messages.js";
import { type AnsweredPart, answerByPartition, answerByRecord } from "./append-answer.js";
import { answerOf, type Edge } from "./edge.js";
import { acksField, count, partitionNumber, refuseField, timestampField, topicName } from "./validate.js";

interface ParsedAppend {
  readonly topic: string;
  readonly acks: AcksName;
  readonly partition: number | undefined;
  readonly records: readonly AppendRecord[];
  /** The producer id is 0 if the producer is not idempotent. */
  readonly producer: Pick<OfferedBatch, "producerId" | "producerEpoch" | "baseSequence">;
  readonly isTransactional: boolean;
}

/** Writes records that the client has not encoded. All records of a partition become one batch. */
export async function append(edge: Edge, request: AppendRequest, context: CallContext): Promise<Init<AppendResponse>> {
  const parsed = parseAppend(request, edge.time.now().latestMs);
  const refusal = producerIdRefusal(context, request.producerId, edge.view);
  if (refusal !== undefined) throw refusal;
  const { topic, partition, records } = parsed;
  const parts =
    partition === undefined ? await routing.partitionRecords(edge, topic, records, context) : [{ partition, positions: records.map((_, i) => i), records }];
  const appends = encodeParts(edge, parsed, parts);
  const { clock, metrics } = edge;
  const receivedMs = clock.monotonicMs();
  const answered = await Promise.all(
    parts.map(async ({ partition, positions }, i): Promise<AnsweredPart> => {
      const outcome = await routing.append(edge, appends[i] as routing.PartitionAppend, context).catch((thrown: unknown) => answerOf(thrown, edge));
      if (!(outcome instanceof QuireError)) metrics.produceSeconds.record((clock.monotonicMs() - receivedMs) / 1_000);
      return { partition, positions, outcome };
    }),
  );
  const refusals = answered.flatMap(({ outcome }) => (outcome instanceof QuireError ? outcome : []));
  const [first] = refusals;
  // If the appends to all partitions fail for the same reason, the call itself fails.
  if (first !== undefined && refusals.length === parts.length && refusals.every(({ reason }) => reason === first.reason)) throw first;
  for (const each of refusals) metrics.refused(each);
  const answer = (request.byPartition ? answerByPartition : answerByRecord)(answered, records.length);
  // The records of a transaction have one partition.
  const outcome = answered[0]?.outcome;
  return parsed.isTransactional && !(outcome instanceof QuireError) ? { ...answer, participant: outcome?.participant } : answer;
}

/**
 * Encodes all batches before any of them is written. If the request is too large, nothing is written.
 *
 * @throws QuireError RECORD_TOO_LARGE, BATCH_TOO_LARGE
 */
function encodeParts(
  edge: Edge,
  { records, topic, acks, producer, isTransactional }: ParsedAppend,
  parts: readonly routing.PartitionRecords[],
): routing.PartitionAppend[] {
  const now = edge.time.now().latestMs;
  const appends = parts.map((part): routing.PartitionAppend => {
    const batch = { ...encodeBatch(part, now, edge.limits.recordBytesMax, (position) => `records[${position}]`), ...producer };
    return { topic, partition: part.partition, acks, batch, records: part.records, isTransactional };
  });
  const bytes = appends.reduce((sum, { batch }) => sum + batch.body.length, 0);
  const max = batchBytesMaxOf(edge, topic);
  if (bytes <= max) return appends;
  throw new QuireError(
    "BATCH_TOO_LARGE",
    `the ${records.length} records take ${bytes} bytes; the limit is ${max} (produce.batchBytesMax, or the topic's batch_bytes_max); append fewer records at a time`,
    {
      details: { bytes, limit: max },
      fields: [{ field: "records", description: `${bytes} bytes; at most ${max}` }],
    },
  );
}

/** Until the view is ready, it has the topic's settings of an old snapshot. The leaders then apply the topic's limit. */
export const batchBytesMaxOf = ({ limits: { batchBytesMax }, view }: Edge, topic: string): number =>
  view.ready ? Math.min(batchBytesMax, view.topic(topic)?.settings.batchBytesMax ?? batchBytesMax) : batchBytesMax;

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
function parseAppend(request: AppendRequest, nowMs: number): ParsedAppend {
  const topic = topicName(request.topic, "topic");
  count(request.records, "records", 1, limits.batchRecords);
  if (request.records.length > limits.recordsAnsweredEach && !request.byPartition) {
    const limit = `the limit is ${limits.recordsAnsweredEach} if the response has a result for each record`;
    refuseField("records", `has ${request.records.length} items`, `${limit}: set by_partition, or append fewer records at a time`);
  }
  if (request.records.some(({ job }) => job !== null)) count(request.records, "records", 1, queueLimits.jobsPerBatch);
  checkRecords(request.records, "records", nowMs);
  return {
    topic,
    acks: acksField(request.acks, "acks"),
    partition: request.partition === undefined ? undefined : partitionNumber(request.partition, "partition"),
    records: request.records,
    producer: parseProducer(request),
    isTransactional: request.transactional,
  };
}

/** @throws QuireError INVALID_FIELD */
export function checkRecords(records: readonly AppendRecord[], field: string, nowMs: number): void {
  records.forEach(({ headers, timestampMs, job }, i) => {
    if (job !== null) checkJobOptions(job, nowMs, PROTOCOL_NAMES);
    if (headers.length > limits.headersPerRecord)
      refuseField(`${field}[${i}].headers`, `has ${headers.length} headers`, `the limit is ${limits.headersPerRecord}`);
    if (timestampMs !== undefined) timestampField(timestampMs, `${field}[${i}].timestamp_ms`);
  });
}

/** Requires a partition if the producer is idempotent. The data plane checks the ranges of the producer's id, epoch and sequence. */
function parseProducer({ producerId, producerEpoch, baseSequence, partition }: AppendRequest): ParsedAppend["producer"] {
  if (producerId !== 0 && partition === undefined) {
    refuseField("partition", "is missing with a producer_id", "set it, because sequences count the records of one partition");
  }
  return { producerId, producerEpoch, baseSequence };
}

/** `fieldOf` names the field of the request that contains the record at a position. @throws QuireError RECORD_TOO_LARGE */
export function encodeBatch(
  { records, positions }: routing.PartitionRecords,
  now: number,
  recordBytesMax: number,
  fieldOf: (position: number) => string,
): OfferedBatch {
  let baseTimestampMs = Number.POSITIVE_INFINITY;
  let maxTimestampMs = 0;
  for (const { timestampMs = now } of records) {
    baseTimestampMs = Math.min(baseTimestampMs, timestampMs);
    maxTimestampMs = Math.max(maxTimestampMs, timestampMs);
  }
  const encoder = new RecordsEncoder();
  for (const { key, value, headers, timestampMs = now } of records) encoder.append(key, value, timestampMs - baseTimestampMs, headers);
  const body = encoder.take();
  const walk = walkRecords(body);
  if (walk !== undefined && walk.largestBytes > recordBytesMax) refuseLargeRecord(fieldOf(positions[walk.largest] ?? 0), walk.largestBytes, recordBytesMax);
  return { ...plainHeader(body, { recordCount: records.length, baseTimestampMs, maxTimestampMs }), body };
}

function refuseLargeRecord(field: string, bytes: number, limit: number): never {
  const message = `${field} is ${bytes} bytes; the limit is ${limit} (produce.recordBytesMax); store large values elsewhere and send a reference`;
  throw new QuireError("RECORD_TOO_LARGE", message, { details: { bytes, limit }, fields: [{ field, description: message }] });
}
