import { type CallContext, maySee } from "../base/call-context.ts";
import { backupLimits, limits } from "../base/limits.ts";
import { decodeDetails } from "../core/broker/backup/details/details-page.ts";
import type { CopyTarget } from "../core/broker/copies/copies-port.ts";
import type { FinishedJobs } from "../core/broker/queues/state/queue-steps.ts";
import { mapSome } from "../server/routing/map-some.ts";
import * as commits from "../server/routing/transactions/pause-commits.ts";
import type * as messages from "../wire/generated/messages.ts";
import type { Empty, Init } from "../wire/messages/messages.ts";
import type { Edge } from "./edge.ts";
import { parseDeadLetter } from "./parse-dead-letter.ts";
import {
  count,
  integer,
  offsetField,
  partitionNumber,
  queueGroupName,
  refuseField,
  required,
  topicName,
} from "./validate.ts";

export async function pauseCommits(
  edge: Edge,
  request: messages.PauseCommitsRequest,
  context: CallContext,
): Promise<Init<messages.PauseCommitsResponse>> {
  const pauseMs = integer(request.pauseMs, "pause_ms", 1, backupLimits.pauseMsMax);
  return { token: await commits.pauseCommits(edge, pauseMs, context) };
}

export async function resumeCommits(
  edge: Edge,
  { token }: messages.ResumeCommitsRequest,
  context: CallContext,
): Promise<Init<messages.ResumeCommitsResponse>> {
  return { undisturbed: (await commits.resumeCommits(edge, context)) === token && token !== "" };
}

export async function capturePartitions(
  edge: Edge,
  request: messages.CapturePartitionsRequest,
  context: CallContext,
): Promise<Init<messages.CapturePartitionsResponse>> {
  count(request.partitions, "partitions", 1, backupLimits.partitionsAtOnce);
  const wanted = request.partitions.map((each, at) => parsePartition(each, `partitions[${at}]`));
  const captured = await mapSome(
    wanted,
    wanted.length,
    (at) => edge.dataPlane.backup.capture(at, request),
    context.lane,
  );
  const partitions = captured.map((each) => ({
    ...each,
    groups: each.groups.filter(({ group }) => maySee(context, "group", group)),
  }));
  return { partitions, timeMs: Math.ceil(edge.time.now().latestMs) };
}

export async function captureJobs(
  edge: Edge,
  request: messages.CaptureJobsRequest,
): Promise<Init<messages.CaptureJobsResponse>> {
  const [group, partition] = parseQueue(request);
  const from = offsetField(request.offset, "offset");
  const { finished, deadLetters, next } = await edge.dataPlane.backup.captureJobs(group, partition, from, request);
  return { finished: finished.map(([first, to]) => ({ from: first, to })), deadLetters, nextOffset: next };
}

export async function restoreJobs(edge: Edge, request: messages.RestoreJobsRequest): Promise<Empty> {
  const [group, partition] = parseQueue(request);
  const jobs = parseJobs(request);
  await edge.dataPlane.backup.restoreJobs(group, partition, jobs);
  return {};
}

export async function indexAttachedJobs(
  edge: Edge,
  request: messages.IndexAttachedJobsRequest,
  context: CallContext,
): Promise<Init<messages.IndexAttachedJobsResponse>> {
  const at = parsePartition(required(request.partition, "partition"), "partition");
  return await edge.dataPlane.backup.indexAttached(at, offsetField(request.offset, "offset"), context.signal);
}

export async function exportBatches(
  edge: Edge,
  request: messages.ExportBatchesRequest,
  context: CallContext,
): Promise<Init<messages.ExportBatchesResponse>> {
  const at = parsePartition(required(request.partition, "partition"), "partition");
  const offset = offsetField(request.offset, "offset");
  const endOffset = integer(request.endOffset, "end_offset", offset, Number.MAX_SAFE_INTEGER);
  return await edge.dataPlane.backup.export(
    at,
    { offset, endOffset, carried: request.carried, withHidden: request.withHidden },
    context.signal,
  );
}

export async function exportJobDetails(
  edge: Edge,
  request: messages.ExportJobDetailsRequest,
): Promise<Init<messages.ExportJobDetailsResponse>> {
  const at = parsePartition(required(request.partition, "partition"), "partition");
  const read = {
    groups: parseGroups(request.groups),
    cursor: request.cursor,
    endOffset: offsetField(request.endOffset, "end_offset"),
  };
  return await edge.dataPlane.backup.exportDetails(at, read);
}

export async function importJobDetails(edge: Edge, request: messages.ImportJobDetailsRequest): Promise<Empty> {
  const at = parsePartition(required(request.partition, "partition"), "partition");
  const renames = new Map(request.renames.map(({ topic, copy }, i) => [topic, topicName(copy, `renames[${i}].copy`)]));
  const write = { groups: parseGroups(request.groups), page: decodeDetails(request.details), renames };
  await edge.dataPlane.backup.importDetails(at, write);
  return {};
}

function parseGroups(groups: readonly string[]): string[] {
  count(groups, "groups", 0, limits.groupsPerPartition);
  return groups.map((group, at) => queueGroupName(group, `groups[${at}]`));
}

export const parsePartition = (
  { topic, topicId, partition }: messages.BackupPartitionMessage,
  field: string,
): CopyTarget => ({
  topic: topicName(topic, `${field}.topic`),
  topicId,
  partition: partitionNumber(partition, `${field}.partition`),
});

const parseQueue = ({
  queueId,
  partition,
}: Pick<messages.CaptureJobsRequest, "queueId" | "partition">): [group: number, partition: number] => [
  integer(queueId, "queue_id", 1, Number.MAX_SAFE_INTEGER),
  partitionNumber(partition, "partition"),
];

function parseJobs(request: messages.RestoreJobsRequest): FinishedJobs {
  count(request.finished, "finished", 0, backupLimits.rangesAtOnce);
  count(request.deadLetters, "dead_letters", 0, backupLimits.deadLettersAtOnce);
  const finished = request.finished.map(({ from, to }, at): [number, number] => [
    integer(from, `finished[${at}].from`, request.finished[at - 1]?.to ?? 0, Number.MAX_SAFE_INTEGER),
    integer(to, `finished[${at}].to`, from + 1, Number.MAX_SAFE_INTEGER),
  ]);
  const deadLetters = request.deadLetters.map((letter, at) => {
    const { offset } = letter;
    const field = `dead_letters[${at}]`;
    if (!finished.some(([from, to]) => from <= offset && offset < to))
      refuseField(`${field}.offset`, `is ${offset}`, "it must be in a range of finished");
    return parseDeadLetter(letter, field);
  });
  return { finished, deadLetters };
}
