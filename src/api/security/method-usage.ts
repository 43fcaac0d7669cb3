/** What the calls and messages of each method use of a quota. A unary call or a server stream that is not listed here is one request. */

import { limits } from "../../base/limits.js";
import type { CopiedBatch } from "../../base/records/copied-batch.js";
import { type Amount, type MethodUsage, NEVER_WAITS } from "../../server/listener/grpc/method-rules.js";
import { bytesOfRecords } from "../../server/security/quotas/bytes-of-records.js";
import type { Usage } from "../../server/security/quotas/meter.js";
import type {
  ExportBatchesResponse,
  ExportHalfMessagesResponse,
  ExportJobDetailsResponse,
  ExportMqttRetainedResponse,
  ImportJobDetailsRequest,
  RestoreHalfMessagesRequest,
  RestoreMqttRetainedRequest,
} from "../../wire/messages/backup-messages.js";
import type { ReadCopyResponse, WriteCopyRequest } from "../../wire/messages/copy-messages.js";
import type { AppendRecord, AppendRequest } from "../../wire/messages/data-messages.js";
import type { FetchResponse, Init, ProduceRequest, RecordBatch, SubscribeRequest, SubscribeResponse } from "../../wire/messages/messages.js";
import type { TakeResponse } from "../../wire/messages/queue-messages.js";
import type { TransactRequest } from "../../wire/messages/transaction-messages.js";
import { backupService, copyService, fetchService, produceService, queueService, securityService, transactionService } from "../../wire/services.js";

const REQUEST: Usage = { requestsPerSecond: 1 };
const READ: Usage = { ...REQUEST, bytesOutPerSecond: 0, recordsOutPerSecond: 0 };
const write = ({ records, bytes }: Amount): Usage => ({ ...REQUEST, bytesInPerSecond: bytes, recordsInPerSecond: records });

/**
 * The unary calls that no quota delays or refuses. Most finish work that was admitted earlier: a delay would end leases, or keep a transaction open, for which
 * other readers wait. SetQuota lets an administrator correct a quota that is too low.
 */
const EXEMPT: ReadonlySet<string> = new Set(
  [
    queueService.RenewLeases,
    queueService.Settle,
    transactionService.AddProgress,
    transactionService.EndTransaction,
    securityService.SetQuota,
    backupService.ResumeCommits,
  ].map(({ path }) => path),
);

const USAGES: Readonly<Record<string, MethodUsage>> = {
  [produceService.Produce.path]: { request: ({ batches }: ProduceRequest) => write(ofBatches(batches.map(({ batch }) => batch))) },
  [produceService.Append.path]: { request: ({ records }: AppendRequest) => write(ofRecords(records)) },
  [transactionService.Transact.path]: { request: ({ topics }: TransactRequest) => write(ofRecords(topics.flatMap(({ records }) => records))) },
  [fetchService.Fetch.path]: { request: () => READ, response: ({ batches = [] }: Init<FetchResponse>) => ofBatches(batches) },
  [fetchService.Subscribe.path]: {
    request: ({ step }: SubscribeRequest) => (step === "credit" || step === "grant" ? undefined : REQUEST),
    response: (message: Init<SubscribeResponse>) => ("batches" in message ? ofBatches(message.batches?.batches ?? []) : undefined),
  },
  [copyService.ReadCopy.path]: { request: () => READ, response: ({ batches = [] }: Init<ReadCopyResponse>) => ofCopies(batches), pacesResponse: true },
  [copyService.WriteCopy.path]: { request: ({ batches }: WriteCopyRequest) => write(ofCopies(batches)) },
  [backupService.ExportBatches.path]: {
    request: () => READ,
    response: ({ batches = [] }: Init<ExportBatchesResponse>) => ofCopies(batches.flatMap(({ batch }) => batch ?? [])),
    pacesResponse: true,
  },
  [backupService.ExportJobDetails.path]: {
    request: () => READ,
    response: ({ details }: Init<ExportJobDetailsResponse>) => ({ records: 0, bytes: details?.length ?? 0 }),
    pacesResponse: true,
  },
  [backupService.ImportJobDetails.path]: { request: ({ details }: ImportJobDetailsRequest) => write({ records: 0, bytes: details.length }) },
  [backupService.ExportHalfMessages.path]: {
    request: () => READ,
    response: ({ page }: Init<ExportHalfMessagesResponse>) => ({ records: 0, bytes: page?.length ?? 0 }),
    pacesResponse: true,
  },
  [backupService.RestoreHalfMessages.path]: { request: ({ page }: RestoreHalfMessagesRequest) => write({ records: 0, bytes: page.length }) },
  [backupService.ExportMqttRetained.path]: {
    request: () => READ,
    response: ({ records, recordCount = 0 }: Init<ExportMqttRetainedResponse>) => ({ records: recordCount, bytes: records?.length ?? 0 }),
    pacesResponse: true,
  },
  [backupService.RestoreMqttRetained.path]: { request: ({ records }: RestoreMqttRetainedRequest) => write({ records: 0, bytes: records.length }) },
  [queueService.Take.path]: { request: () => READ, response: ({ jobs = [] }: Init<TakeResponse>) => ofRecords(jobs) },
};

const ONE_REQUEST: MethodUsage = { request: () => REQUEST };

export const isExempt = (method: string): boolean => EXEMPT.has(method);

/** The messages of Join, Work and EndTransactions keep sessions and leases alive, or finish work. A wait would also hold up the heartbeats behind them. */
export const usageOf = (method: string, isBidi: boolean): MethodUsage => USAGES[method] ?? (isBidi ? NEVER_WAITS : ONE_REQUEST);

function ofBatches(batches: readonly (Init<RecordBatch> | null)[]): Amount {
  let records = 0;
  let bytes = 0;
  for (const batch of batches) {
    // The batch is not checked yet, and a negative count would raise the quota.
    records += Math.min(Math.max(0, batch?.recordCount ?? 0), limits.batchRecords);
    bytes += batch?.body?.length ?? 0;
  }
  return { records, bytes };
}

const ofCopies = (batches: readonly Init<CopiedBatch>[]): Amount => ofBatches(batches.map(({ recordCount, records }) => ({ recordCount, body: records })));

function ofRecords(records: readonly Init<Pick<AppendRecord, "key" | "value" | "headers">>[]): Amount {
  return { records: records.length, bytes: bytesOfRecords(records) };
}
