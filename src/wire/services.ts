/**
 * The definitions of the core's services. The methods that carry batches have hand-written codecs, which are faster
 * than the generated ones.
 */

import { decodeAppendRequest, decodeTransactRequest } from "./codecs/append-codec.ts";
import { encodeConsumeResponse } from "./codecs/consume-codec.ts";
import { fetchRequestCodec, fetchResponseCodec } from "./codecs/fetch-codec.ts";
import { encodeFollowResponse } from "./codecs/follow-codec.ts";
import { produceRequestCodec, produceResponseCodec } from "./codecs/produce-codec.ts";
import { decodeSendRequest, encodeSendResponse } from "./codecs/send-codec.ts";
import { subscribeRequestCodec, subscribeResponseCodec } from "./codecs/subscribe-codec.ts";
import { workRequestCodec, workResponseCodec } from "./codecs/work-codec.ts";
import type { WorkResponse } from "./generated/messages.ts";
import type * as types from "./generated/services.ts";
import type { Empty } from "./messages/messages.ts";
import type { WorkRequest } from "./messages/work-messages.ts";
import { type BidiMethod, service, type UnaryMethod } from "./method.ts";

export const produceService = service<types.ProduceService>("quire.v1.ProduceService", {
  Produce: { request: produceRequestCodec, response: produceResponseCodec },
  Append: { decodeRequest: decodeAppendRequest },
  Send: { decodeRequest: decodeSendRequest, encodeResponse: encodeSendResponse },
});
export const fetchService = service<types.FetchService>("quire.v1.FetchService", {
  Follow: { encodeResponse: encodeFollowResponse },
  Fetch: { request: fetchRequestCodec, response: fetchResponseCodec },
  Subscribe: { request: subscribeRequestCodec, response: subscribeResponseCodec },
});
export const copyService = service<types.CopyService>("quire.v1.CopyService");
export const groupService = service<types.GroupService>("quire.v1.GroupService", {
  Consume: { encodeResponse: encodeConsumeResponse },
});
export const clusterService = service<types.ClusterService>("quire.v1.ClusterService", {
  WatchMetadata: { sharesResponses: true },
});
export const adminService = service<types.AdminService>("quire.v1.AdminService");
export const operationsService = service<types.OperationsService>("quire.v1.OperationsService");
export const backupService = service<types.BackupService>("quire.v1.BackupService");
export const statisticsService = service<types.StatisticsService>("quire.v1.StatisticsService");
type QueueService = Omit<types.QueueService, "Work"> & { readonly Work: BidiMethod<WorkRequest, WorkResponse> };
export const queueService = service<QueueService>("quire.v1.QueueService", {
  Work: { request: workRequestCodec, response: workResponseCodec },
});
export const transactionService = service<types.TransactionService>("quire.v1.TransactionService", {
  Transact: { decodeRequest: decodeTransactRequest },
});
export const connectionService = service<types.ConnectionService>("quire.v1.ConnectionService");
export const securityService = service<types.SecurityService>("quire.v1.SecurityService");

/** Served only to other brokers, beside the requests that they forward. */
export type QueuePeerService = { readonly Ask: UnaryMethod<{ readonly json: string }, { readonly json: string }> };
export const queuePeerService = service<QueuePeerService>("quire.internal.v1.QueuePeerService");

export type TransactionPeerService = { readonly AskTransactions: QueuePeerService["Ask"] };
export const transactionPeerService = service<TransactionPeerService>("quire.internal.v1.TransactionPeerService");

export type AccessPeerService = {
  readonly ChangeAccess: QueuePeerService["Ask"];
  readonly GetAccessVersion: UnaryMethod<Empty, { readonly version: number }>;
};
export const accessPeerService = service<AccessPeerService>("quire.internal.v1.AccessPeerService");

export type OperationsPeerService = {
  readonly Operate: QueuePeerService["Ask"];
  readonly AwaitVersions: UnaryMethod<
    Readonly<
      Record<"accessVersion" | "generation" | "featureLevel" | "mqttVersion" | "topicVersion", number> &
        Record<"topic" | "topicId", string>
    >,
    Empty
  >;
};
export const operationsPeerService = service<OperationsPeerService>("quire.internal.v1.OperationsPeerService");
