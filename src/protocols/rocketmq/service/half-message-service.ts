/** The RPCs with which operators see, decide, back up and restore half messages. */

import { parsePartition } from "../../../api/backup-service.ts";
import type { Edge } from "../../../api/edge.ts";
import { decodePageToken, encodePageToken } from "../../../api/page-token.ts";
import { integer, integerOr, offsetField, oneOf, refuseField, required, topicName } from "../../../api/validate.ts";
import { type CallContext, maySee } from "../../../base/call-context.ts";
import { limits } from "../../../base/limits.ts";
import { checkReady } from "../../../server/routing/topics.ts";
import type * as backup from "../../../wire/generated/messages.ts";
import type * as messages from "../../../wire/generated/messages.ts";
import type { Empty, Init } from "../../../wire/messages/messages.ts";
import { halfLimits, partitionOfTransaction } from "../state/half-messages-port.ts";
import { LocalHalfMessages } from "../state/local-half-messages.ts";
import { countsByTopic, reportedCounts } from "./half-message-counts.ts";
import * as half from "./half-messages.ts";
import type { RocketmqRouting } from "./rocketmq-routing.ts";

const PAGE_SIZE_DEFAULT = 100;

export async function countHalfMessages(
  edge: Edge & RocketmqRouting,
  _request: Empty,
  context: CallContext,
): Promise<Init<messages.CountHalfMessagesResponse>> {
  checkReady(edge.view);
  const { brokers } = (await edge.statistics.cluster()).snapshot;
  return {
    topics: countsByTopic(reportedCounts(brokers).filter(({ topic }) => maySee(context, "topic", topic))),
    unreportedBrokers: brokers.flatMap(({ info, report }) => (report === undefined ? info.nodeId : [])),
  };
}

export async function listHalfMessages(
  edge: Edge & RocketmqRouting,
  request: messages.ListHalfMessagesRequest,
  context: CallContext,
): Promise<Init<messages.ListHalfMessagesResponse>> {
  const topic = topicName(request.topic, "topic");
  const state = request.state === "" ? undefined : oneOf(["undecided", "dead"], request.state, "state");
  const countMax = integerOr(request.pageSize, "page_size", 1, halfLimits.pageSize, PAGE_SIZE_DEFAULT);
  const prefix = `${topic} ${request.state}`;
  const after = decodePageToken(request.pageToken, prefix, "topic and state")?.after;
  const { messages: found, next } = await half.listHalfMessages(edge, topic, { state, after, countMax }, context);
  return {
    messages: found.map((message) => ({ ...message, preview: Buffer.from(message.preview, "base64") })),
    nextPageToken: next === undefined ? "" : encodePageToken({ after: next, prefix }),
  };
}

export async function decideHalfMessage(
  edge: Edge & RocketmqRouting,
  request: messages.DecideHalfMessageRequest,
  context: CallContext,
): Promise<Empty> {
  const { transactionId } = request;
  const topic = topicName(request.topic, "topic");
  const outcome = oneOf(["committed", "discarded"], request.outcome, "outcome");
  if (partitionOfTransaction(transactionId) === undefined) {
    refuseField(
      "transaction_id",
      `is ${JSON.stringify(transactionId.slice(0, 100))}`,
      'use a transaction id from "quire half-message list", not a message id',
    );
  }
  await half.decideHalfMessage(edge, topic, { transactionId, outcome }, context);
  return {};
}

export async function exportHalfMessages(
  edge: Edge & RocketmqRouting,
  request: backup.ExportHalfMessagesRequest,
): Promise<Init<backup.ExportHalfMessagesResponse>> {
  const at = parsePartition(required(request.partition, "partition"), "partition");
  const capture = offsetField(request.capture, "capture");
  const position = offsetField(request.position, "position");
  return await edge.dataPlane.parts.get(LocalHalfMessages).exportPage(at, capture, position);
}

export async function restoreHalfMessages(
  edge: Edge & RocketmqRouting,
  request: backup.RestoreHalfMessagesRequest,
): Promise<Empty> {
  const at = parsePartition(required(request.partition, "partition"), "partition");
  const write = {
    page: request.page,
    number: offsetField(request.number, "number"),
    untilMs: integer(request.untilMs, "until_ms", 0, limits.timestampMsMax),
  };
  await edge.dataPlane.parts.get(LocalHalfMessages).restorePage(at, write);
  return {};
}
