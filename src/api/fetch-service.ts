import type { CallContext } from "../base/call-context.ts";
import { topicSubscription } from "../base/connections/subscription-log.ts";
import { limits, MIB } from "../base/limits.ts";
import type { FetchRequest as LocalFetchRequest } from "../core/broker/data-plane-port.ts";
import * as routing from "../server/routing/fetch.ts";
import { batchesForClient } from "../server/routing/fetched-batch.ts";
import { listOffsets as listEach } from "../server/routing/list-offsets.ts";
import type { OffsetQuery } from "../server/routing/request-types.ts";
import type { ListOffsetsRequest, ListOffsetsResponse } from "../wire/generated/messages.ts";
import type { FetchRequest, FetchResponse, Init } from "../wire/messages/messages.ts";
import { recordsFrom } from "./connections/subscribe-counts.ts";
import { type Edge, leaderMessage } from "./edge.ts";
import { listedOffsetMessage } from "./offset-messages.ts";
import {
  count,
  filterField,
  integer,
  integerOr,
  offsetField,
  partitionNumber,
  positionField,
  rackField,
  refuseField,
  topicName,
} from "./validate.ts";

/** The maximum value of `max_bytes`. It leaves room for the other fields of the response. */
const FETCH_BYTES_MAX = Math.floor(2.9 * MIB);
const FETCH_BYTES_DEFAULT = MIB;
const FETCH_WAIT_MS_MAX = 60_000;
/**
 * The time until the deadline of a fetch if the client has set none: the longest wait, plus the time for the answer.
 */
export const FETCH_DEADLINE_MS = FETCH_WAIT_MS_MAX + 5_000;

export async function fetch(edge: Edge, request: FetchRequest, context: CallContext): Promise<Init<FetchResponse>> {
  const parsed = parseFetch(request);
  context.subscriptions?.touch(topicSubscription(parsed.topic));
  const { batches, readableOffset, logStartOffset, nextOffset, leader } = await routing.fetch(edge, parsed, context);
  context.subscriptions?.fetched(parsed.topic, parsed.partition, nextOffset, recordsFrom(parsed.offset, batches));
  const sent = context.forwarded ? batches : batchesForClient(batches);
  const response = {
    batches: sent,
    highWatermark: readableOffset,
    logStartOffset,
    nextOffset,
    leader: leaderMessage(edge.view, leader, request),
  };
  return parsed.filter === undefined ? response : { ...response, isFiltered: true };
}

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
function parseFetch(request: FetchRequest): LocalFetchRequest {
  const bytesMax = integerOr(request.maxBytes, "max_bytes", 1, FETCH_BYTES_MAX, FETCH_BYTES_DEFAULT);
  const bytesMin = integerOr(request.minBytes, "min_bytes", 1, FETCH_BYTES_MAX, 1);
  if (bytesMin > bytesMax)
    refuseField("min_bytes", `is ${bytesMin}, above max_bytes ${bytesMax}`, "set it to max_bytes or less");
  return {
    topic: topicName(request.topic, "topic"),
    partition: partitionNumber(request.partition, "partition"),
    offset: offsetField(request.offset, "offset"),
    bytesMax,
    bytesMin,
    waitMsMax: integer(request.maxWaitMs, "max_wait_ms", 0, FETCH_WAIT_MS_MAX),
    uncommitted: request.uncommitted,
    kafkaCompressions: request.kafkaCompressions,
    filter: filterField(request.filter, "filter"),
    rack: rackField(request.rack, "rack"),
  };
}

export async function listOffsets(
  edge: Edge,
  request: ListOffsetsRequest,
  context: CallContext,
): Promise<Init<ListOffsetsResponse>> {
  count(request.queries, "queries", 1, limits.offsetsPerRequest);
  const queries = request.queries.map(
    ({ topic, partition, position, uncommitted }, i): OffsetQuery => ({
      topic: topicName(topic, `queries[${i}].topic`),
      partition: partitionNumber(partition, `queries[${i}].partition`),
      position: positionField(position, `queries[${i}].position`),
      uncommitted,
    }),
  );
  const outcomes = await listEach(edge, queries, context);
  return { answers: outcomes.map((outcome, i) => listedOffsetMessage(edge, outcome, queries[i])) };
}
