import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { queueLimits, transactionLimits } from "../../base/limits.ts";
import { partitionRecords } from "../../server/routing/append.ts";
import { placingAgain } from "../../server/routing/await-fence.ts";
import { checkRecords, encodeBatch, sizeLimitsFor } from "../../server/routing/encode-batch.ts";
import type {
  PartitionAppend,
  PartitionRecords,
  PlainRecord,
  WrittenRecords,
} from "../../server/routing/plain-record.ts";
import { findTopic } from "../../server/routing/topics.ts";
import type { WholeTransactions } from "../../server/routing/transactions/whole-transactions.ts";
import type { TransactRequest, TransactResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { answerByRecord } from "../append-answer.ts";
import { noteRecords } from "../connections/keyed-writes.ts";
import type { Edge } from "../edge.ts";
import { count, partitionNumber, refuseField, topicName } from "../validate.ts";
import { checkWholeFlows } from "./check-whole-flows.ts";
import { parseProgress } from "./parse-progress.ts";

const TOPICS_MAX = 1_000;

interface Part extends PartitionRecords {
  readonly topic: string;
  readonly positions: number[];
  readonly records: PlainRecord[];
  routedBy?: number | undefined;
}

/** Writes records and progress as one transaction. All records of a partition become one batch. */
export async function transact(
  edge: Edge,
  whole: WholeTransactions,
  request: TransactRequest,
  context: CallContext,
): Promise<Init<TransactResponse>> {
  const nowMs = edge.time.now().latestMs;
  const progress = parseProgress(request.progress, 0, edge.view.clusterId);
  const total = checkTopics(request, nowMs);
  if (total + progress.offsets.length + progress.jobs.length === 0)
    refuseField("topics", "is empty, and there is no progress", "add a record, an offset or a job");
  for (const ofTopic of request.topics) noteRecords(context, ofTopic);
  return await placingAgain(edge, context, async () => {
    const parts = await partsOf(edge, request, context);
    count(parts, "the partitions of topics", 0, transactionLimits.participants - transactionLimits.progressPerRequest);
    checkWholeFlows(parts, (position) => fieldOf(request, position));
    const appends = parts.map((part) => appendOf(edge, request, part, nowMs));
    const written = await whole.run(appends, progress, context);
    for (const { topic, records } of parts) context.subscriptions?.wrote(topic, records.length);
    return answerByRecord(
      parts.map(({ partition, positions }, at) => ({ partition, positions, outcome: written[at] as WrittenRecords })),
      total,
    );
  });
}

/** @throws QuireError RECORD_TOO_LARGE, BATCH_TOO_LARGE */
function appendOf(edge: Edge, request: TransactRequest, part: Part, nowMs: number): PartitionAppend {
  const { topic, partition, records, routedBy } = part;
  const { recordBytesMax, batchBytesMax: limit } = sizeLimitsFor(edge, topic);
  const batch = encodeBatch(part, nowMs, recordBytesMax, (position) => fieldOf(request, position));
  const bytes = batch.body.length;
  if (bytes <= limit) return { topic, partition, routedBy, acks: "quorum", batch, records };
  const message =
    `the ${records.length} records for ${topic}/${partition} take ${bytes} bytes; ` +
    `the limit is ${limit} (produce.batchBytesMax, or the topic's batch_bytes_max); ` +
    "divide the transaction, or use Produce with RegisterProducer";
  throw new QuireError("BATCH_TOO_LARGE", message, {
    details: { bytes, limit },
    fields: [{ field: "topics", description: message }],
  });
}

/** `position` counts the records of all items of `topics`. */
function fieldOf({ topics }: TransactRequest, position: number): string {
  let first = 0;
  for (const [i, { records }] of topics.entries()) {
    if (position < first + records.length) return `topics[${i}].records[${position - first}]`;
    first += records.length;
  }
  return "topics";
}

/** Returns the number of records. @throws QuireError INVALID_FIELD, INVALID_NAME */
function checkTopics({ topics }: TransactRequest, nowMs: number): number {
  count(topics, "topics", 0, TOPICS_MAX);
  let total = 0;
  topics.forEach(({ topic, partition, records }, i) => {
    topicName(topic, `topics[${i}].topic`);
    if (partition !== undefined) partitionNumber(partition, `topics[${i}].partition`);
    count(records, `topics[${i}].records`, 1, queueLimits.jobsPerBatch);
    checkRecords(records, `topics[${i}].records`, nowMs);
    total += records.length;
  });
  if (total > queueLimits.jobsPerBatch)
    refuseField(
      "topics",
      `has ${total} records`,
      `the limit is ${queueLimits.jobsPerBatch}: use Produce with RegisterProducer`,
    );
  return total;
}

/** @throws QuireError TOPIC_NOT_FOUND */
async function partsOf(edge: Edge, { topics }: TransactRequest, context: CallContext): Promise<Part[]> {
  const parts = new Map<string, Part>();
  let first = 0;
  for (const { topic, partition, records } of topics) {
    await findTopic(edge, topic, context);
    const divided: readonly PartitionRecords[] =
      partition === undefined
        ? await partitionRecords(edge, topic, records, context)
        : [{ partition, positions: [...records.keys()], records }];
    for (const each of divided) {
      const key = `${each.partition}/${topic}`;
      const part: Part = parts.get(key) ?? { topic, partition: each.partition, positions: [], records: [] };
      parts.set(key, part);
      // The first one is the lowest, if the view has changed between two items.
      part.routedBy ??= each.routedBy;
      for (const position of each.positions) part.positions.push(first + position);
      for (const record of each.records) part.records.push(record);
    }
    first += records.length;
  }
  return [...parts.values()];
}
