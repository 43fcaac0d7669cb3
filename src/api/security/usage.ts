/** Measures what requests and responses use of a quota, for the `usage` of rows. */

import { limits } from "../../base/limits.ts";
import type { CopiedBatch } from "../../base/records/copied-batch.ts";
import type { Amount } from "../../server/listener/grpc/method-rules.ts";
import { bytesOfRecords } from "../../server/security/quotas/bytes-of-records.ts";
import type { Usage } from "../../server/security/quotas/meter.ts";
import type { AppendRecordMessage } from "../../wire/generated/messages.ts";
import type { Init, RecordBatch } from "../../wire/messages/messages.ts";

export const REQUEST: Usage = { requestsPerSecond: 1 };
export const READ: Usage = { ...REQUEST, bytesOutPerSecond: 0, recordsOutPerSecond: 0 };
export const writeOf = ({ records, bytes }: Amount): Usage => ({
  ...REQUEST,
  bytesInPerSecond: bytes,
  recordsInPerSecond: records,
});

export function ofBatches(batches: readonly (Init<RecordBatch> | null)[]): Amount {
  let records = 0;
  let bytes = 0;
  for (const batch of batches) {
    // The batch is not checked yet, and a negative count would raise the quota.
    records += Math.min(Math.max(0, batch?.recordCount ?? 0), limits.batchRecords);
    bytes += batch?.body?.length ?? 0;
  }
  return { records, bytes };
}

export const ofCopies = (batches: readonly Init<CopiedBatch>[]): Amount =>
  ofBatches(batches.map(({ recordCount, records }) => ({ recordCount, body: records })));

export function ofRecords(records: readonly Init<Pick<AppendRecordMessage, "key" | "value" | "headers">>[]): Amount {
  return { records: records.length, bytes: bytesOfRecords(records) };
}
