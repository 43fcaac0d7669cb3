/** Lists and deletes consumer groups, and resets their offsets. */

import { type CallContext, maySee } from "../base/call-context.ts";
import { filterBytes } from "../base/filters/filter.ts";
import { kafkaGroupLimits, limits, MIB } from "../base/limits.ts";
import { partitionNotFound, topicNotFound } from "../base/refusals.ts";
import type { Position } from "../core/broker/data-plane-port.ts";
import type { GroupInfo } from "../core/cluster/group-info.ts";
import type { ClusterView, TopicPartition } from "../core/cluster/view.ts";
import * as routing from "../server/routing/change-group.ts";
import { topicsOf, visibleSummary } from "../server/routing/describe-group.ts";
import { summarizeGroups } from "../server/routing/list-groups.ts";
import { type ResetResult, resetOffsets as resetEach } from "../server/routing/reset-offsets.ts";
import { checkReady } from "../server/routing/topics.ts";
import type {
  DeleteGroupRequest,
  ListGroupsRequest,
  ListGroupsResponse,
  ResetOffsetsRequest,
  ResetOffsetsResponse,
} from "../wire/generated/messages.ts";
import type { Empty, Init } from "../wire/messages/messages.ts";
import { toStatus } from "../wire/status.ts";
import { type Edge, partRefused } from "./edge.ts";
import { bytesOfName, listedTopics, namedGroup, summaryMessage } from "./group-messages.ts";
import { kafkaGroupsOf } from "./kafka-group-admin.ts";
import { decodePageToken, encodePageToken, tokenAfterPage } from "./page-token.ts";
import { fitErrors, fitting, responseBytesMax } from "./response-size.ts";
import {
  count,
  integerOr,
  offsetField,
  partitionNumber,
  positionField,
  refuseField,
  required,
  topicName,
} from "./validate.ts";

const TOPICS_MAX = 1_000;
const PAGE_BYTES_MAX = 2 * MIB;
/** The maximum number of partitions whose offsets one request can reset. */
const RESETS_MAX = 10_000;
/** The maximum size of the answer for one partition, without the topic name and the error. */
const RESET_BYTES = 30;

export async function listGroups(
  edge: Edge,
  request: ListGroupsRequest,
  context: CallContext,
): Promise<Init<ListGroupsResponse>> {
  const pageSize = integerOr(request.pageSize, "page_size", 1, limits.pageSize, limits.pageSize);
  const prefix = request.namePrefix;
  const lengthMax = request.kafka ? kafkaGroupLimits.idBytes : limits.topicNameLength;
  if (prefix.length > lengthMax)
    refuseField("name_prefix", `is ${prefix.length} characters long`, `the limit is ${lengthMax}`);
  const after = decodePageToken(request.pageToken, prefix)?.after;
  checkReady(edge.view);
  if (request.kafka) {
    const { groups, hasMore } = await kafkaGroupsOf(edge).list({ prefix, after, countMax: pageSize }, context);
    return {
      groups: groups.map(summaryMessage),
      nextPageToken: hasMore ? encodePageToken({ after: groups.at(-1)?.name ?? "", prefix }) : "",
    };
  }
  const found = edge.groups
    .groups()
    .filter(
      ({ name }) => name.startsWith(prefix) && (after === undefined || name > after) && maySee(context, "group", name),
    );
  const selected = found.slice(0, pageSize);
  const page = selected.slice(0, fitting(selected, PAGE_BYTES_MAX, bytesOfSummary));
  const summaries = await summarizeGroups(edge, page, { prefix, after, countMax: pageSize }, context);
  return {
    groups: summaries.map((summary) => summaryMessage(visibleSummary(summary, context))),
    nextPageToken: tokenAfterPage(page, found, prefix, ({ name }) => name),
  };
}

const bytesOfSummary = (group: GroupInfo): number =>
  listedTopics(topicsOf(group)).reduce(
    (sum, topic) => sum + bytesOfName(topic),
    group.name.length + filterBytes(group.filter) + 30,
  );

export async function deleteGroup(edge: Edge, request: DeleteGroupRequest, context: CallContext): Promise<Empty> {
  const group = namedGroup(request);
  await (request.kafkaGroup === undefined
    ? routing.deleteGroup(edge, group, context)
    : kafkaGroupsOf(edge).delete(group, context));
  return {};
}

export async function resetOffsets(
  edge: Edge,
  request: ResetOffsetsRequest,
  context: CallContext,
): Promise<Init<ResetOffsetsResponse>> {
  const group = namedGroup(request);
  count(request.topics, "topics", 1, TOPICS_MAX);
  const positionOf = parsePositions(request);
  checkReady(edge.view);
  const metadata = parseMetadata(request);
  const topics = request.topics.map(({ topic }, i) => topicName(topic, `topics[${i}].topic`));
  // A topic without partition numbers also selects the partitions that were just added.
  await edge.topicLookup.catchUp(topics, context);
  const partitions = await edge.topicLookup.withNewest(topics, context, () => partitionsOf(edge.view, request));
  const reset = { group, partitions, positionOf, metadata, validateOnly: request.validateOnly };
  const results = await (request.kafkaGroup === undefined
    ? resetEach(edge, reset, context)
    : kafkaGroupsOf(edge).resetOffsets(reset, context));
  return { answers: answersOf(edge, results) };
}

function parseMetadata({ topics, kafkaGroup }: ResetOffsetsRequest): Map<string, string> {
  const { offsetMetadataLength: lengthMax, offsetMetadataAtOnce } = kafkaGroupLimits;
  const texts = new Map<string, string>();
  let total = 0;
  for (const [i, { topic, partitions, kafkaMetadata }] of topics.entries()) {
    const field = `topics[${i}].kafka_metadata`;
    if (kafkaMetadata.length === 0) continue;
    if (kafkaGroup === undefined) refuseField(field, "is set for a Quire group", "leave it out, or set kafka_group");
    count(kafkaMetadata, field, partitions.length, partitions.length);
    for (const [k, text] of kafkaMetadata.entries()) {
      if (text.length > lengthMax)
        refuseField(`${field}[${k}]`, `has ${text.length} characters`, `the limit is ${lengthMax}`);
      texts.set(`${topic}/${partitions[k]}`, text);
      total += text.length;
    }
  }
  const totalMax = offsetMetadataAtOnce * lengthMax;
  if (total > totalMax)
    refuseField(
      "topics",
      `have ${total} characters of kafka_metadata`,
      `the limit is ${totalMax}: send several requests`,
    );
  return texts;
}

/**
 * Returns the function that finds the new position of a partition: its own offset, or else the position of the request.
 */
function parsePositions({ topics, position }: ResetOffsetsRequest): (at: TopicPartition) => Position {
  const own = new Map<string, Position>();
  for (const [i, { topic, partitions, offsets }] of topics.entries()) {
    if (offsets.length > 0) count(offsets, `topics[${i}].offsets`, partitions.length, partitions.length);
    for (const [k, offset] of offsets.entries())
      own.set(`${topic}/${partitions[k]}`, {
        kind: "offset",
        offset: offsetField(offset, `topics[${i}].offsets[${k}]`),
      });
  }
  const common = topics.every(({ offsets }) => offsets.length > 0)
    ? undefined
    : positionField(required(position, "position"), "position");
  return ({ topic, partition }) => required(own.get(`${topic}/${partition}`) ?? common, "position");
}

/**
 * Returns the partitions that a request selects, sorted. A topic without partition numbers selects all its partitions.
 *
 * @throws QuireError TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, INVALID_FIELD
 */
function partitionsOf(view: ClusterView, { topics }: ResetOffsetsRequest): TopicPartition[] {
  const partitions: TopicPartition[] = [];
  const seen = new Set<string>();
  topics.forEach(({ topic, partitions: named }, i) => {
    const info = view.topic(topic);
    if (info === undefined) throw topicNotFound(topic);
    if (seen.has(topic)) refuseField(`topics[${i}].topic`, `is ${topic} again`, "name each topic once");
    seen.add(topic);
    const numbers = named.length === 0 ? info.assignments.map(({ partition }) => partition) : named;
    for (const [k, partition] of [...new Set(numbers)].sort((a, b) => a - b).entries()) {
      if (partitionNumber(partition, `topics[${i}].partitions[${k}]`) >= info.partitions)
        throw partitionNotFound(topic, partition, info.partitions);
      partitions.push({ topic, partition });
    }
  });
  if (partitions.length > RESETS_MAX)
    refuseField(
      "topics",
      `have ${partitions.length} partitions`,
      `the limit is ${RESETS_MAX}: move them in several requests`,
    );
  return partitions.sort((a, b) => (a.topic < b.topic ? -1 : a.topic > b.topic ? 1 : a.partition - b.partition));
}

/** Converts results to messages. Shortens the errors if the response would otherwise be too large. */
function answersOf(edge: Edge, results: readonly ResetResult[]): Init<ResetOffsetsResponse>["answers"] {
  const bytes = results.reduce((sum, { topic }) => sum + topic.length + RESET_BYTES, 0);
  const errors = fitErrors(
    results.map(({ error }) => ({ error: error === undefined ? null : toStatus(partRefused(error, edge)), times: 1 })),
    responseBytesMax - bytes,
  );
  return results.map(({ topic, partition, offsetBefore, offset = 0 }, i) => ({
    topic,
    partition,
    offsetBefore,
    offset,
    error: errors[i]?.first ?? null,
  }));
}
