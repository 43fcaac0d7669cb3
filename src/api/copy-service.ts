import { type CallContext, maySee } from "../base/call-context.ts";
import { topicSubscription } from "../base/connections/subscription-log.ts";
import { backupLimits, limits } from "../base/limits.ts";
import { batchEnd, copyLimits, type QueuePosition } from "../base/records/copied-batch.ts";
import type { CopyTarget, CopyWrite } from "../core/broker/copies/copies-port.ts";
import * as routing from "../server/routing/copies.ts";
import type {
  ReadCopyRequest,
  ReadCopyResponse,
  WriteCopyRequest,
  WriteCopyResponse,
} from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { Edge } from "./edge.ts";
import { parseDeadLetter } from "./parse-dead-letter.ts";
import { ofCopies } from "./security/usage.ts";
import {
  count,
  integer,
  integerOr,
  offsetField,
  partitionNumber,
  queueGroupName,
  refuseField,
  topicName,
} from "./validate.ts";

export async function readCopy(
  edge: Edge,
  request: ReadCopyRequest,
  context: CallContext,
): Promise<Init<ReadCopyResponse>> {
  const read = {
    ...parseTarget(request),
    offset: offsetField(request.offset, "offset"),
    maxBytes: integer(request.maxBytes, "max_bytes", 0, copyLimits.readBytes),
    maxWaitMs: integer(request.maxWaitMs, "max_wait_ms", 0, copyLimits.waitMs),
    withQueuePositions: request.withQueuePositions,
    withHidden: request.withHidden,
    replacedRangesMax: integer(request.replacedRangesMax, "replaced_ranges_max", 0, backupLimits.rangesAtOnce),
  };
  context.subscriptions?.touch(topicSubscription(read.topic));
  const result = await routing.readCopy(edge, read, context);
  context.subscriptions?.fetched(read.topic, read.partition, result.nextOffset, ofCopies(result.batches).records);
  return { ...result, queuePositions: result.queuePositions.filter(({ group }) => maySee(context, "group", group)) };
}

export async function writeCopy(
  edge: Edge,
  request: WriteCopyRequest,
  context: CallContext,
): Promise<Init<WriteCopyResponse>> {
  const { origins, queuePositions, milestone } = request;
  count(origins, "origins", 0, copyLimits.origins);
  for (const [i, origin] of origins.entries()) checkId(origin, `origins[${i}]`, 1);
  count(queuePositions, "queue_positions", 0, limits.groupsPerPartition);
  for (const [i, { group, offset, finished }] of queuePositions.entries()) {
    queueGroupName(group, `queue_positions[${i}].group`);
    offsetField(offset, `queue_positions[${i}].offset`);
    if (finished.length % 2 !== 0)
      refuseField(`queue_positions[${i}].finished`, `has ${finished.length} offsets`, "give two for each range");
    for (const [at, bound] of finished.entries())
      integer(bound, `queue_positions[${i}].finished`, finished[at - 1] ?? offset, copyLimits.offset);
  }
  const bounds = queuePositions.flatMap(({ finished }) => finished);
  count(bounds, "queue_positions.finished", 0, 2 * backupLimits.rangesAtOnce);
  checkId(milestone, "milestone", 0);
  const letters = queuePositions.flatMap(({ held, retried, freed }) => [...held, ...retried, ...freed]);
  count(letters, "queue_positions.held, retried and freed", 0, backupLimits.deadLettersAtOnce);
  const expireBefore = offsetField(request.expireBefore, "expire_before");
  const write = {
    ...parseTarget(request),
    ...parseOffsets(request),
    origins,
    queuePositions: queuePositions.map(parseLetters),
    expireBefore,
    milestone,
  };
  const written = await routing.writeCopy(edge, write, context);
  context.subscriptions?.wrote(write.topic, ofCopies(request.batches).records);
  return written;
}

function parseLetters(position: Required<QueuePosition>, i: number): QueuePosition {
  for (const name of ["retried", "freed"] as const)
    for (const offset of position[name]) offsetField(offset, `queue_positions[${i}].${name}`);
  const held = position.held.map((letter, at) => {
    const field = `queue_positions[${i}].held[${at}]`;
    if (letter.heldKey === 0) refuseField(`${field}.held_key`, "is 0", "send only dead letters that hold a key");
    const parsed = parseDeadLetter(letter, field);
    return { ...parsed, reason: parsed.reason ?? "" };
  });
  return { ...position, held };
}

function parseTarget({ topic, topicId, partition }: CopyTarget): CopyTarget {
  checkId(topicId, "topic_id", 0);
  return { topic: topicName(topic, "topic"), topicId, partition: partitionNumber(partition, "partition") };
}

function checkId({ length }: string, field: string, lengthMin: number): void {
  if (length < lengthMin || length > copyLimits.originLength)
    refuseField(
      field,
      `has ${length} characters`,
      `use the id of a topic, of 1 to ${copyLimits.originLength} characters`,
    );
}

/** Checks that the offsets of a request rise. */
function parseOffsets(
  request: WriteCopyRequest,
): Pick<CopyWrite, "expectedEndOffset" | "batches" | "endOffset" | "logStartOffset"> {
  const { expectedEndOffset, batches, logStartOffset } = request;
  if (expectedEndOffset === undefined) {
    if (batches.length > 0 || request.endOffset !== 0 || logStartOffset !== 0)
      refuseField("expected_end_offset", "is missing", "set it to write or skip offsets");
    return { expectedEndOffset, batches, endOffset: 0, logStartOffset };
  }
  count(batches, "batches", 0, copyLimits.batchesPerWrite);
  let next: number = offsetField(expectedEndOffset, "expected_end_offset");
  for (const [i, batch] of batches.entries()) {
    const recordCount = integer(batch.recordCount, `batches[${i}].record_count`, 1, limits.batchRecords);
    integer(batch.baseOffset, `batches[${i}].base_offset`, next, copyLimits.offset - recordCount);
    next = batchEnd(batch);
  }
  const endOffset = integerOr(request.endOffset, "end_offset", next, copyLimits.offset, next);
  integer(logStartOffset, "log_start_offset", 0, batches[0]?.baseOffset ?? endOffset);
  return { expectedEndOffset, batches, endOffset, logStartOffset };
}
