/** The content of a chunk: a serialized `ExportBatchesResponse` (backup.proto) with batches alone. */
import type { ExportedBatchMessage } from "../../wire/generated/messages.ts";
import { backupService } from "../../wire/services.ts";

/** @internal */
export type StoredBatch = Omit<ExportedBatchMessage, "batch"> & {
  readonly batch: NonNullable<ExportedBatchMessage["batch"]>;
};

/** The results of several calls, one after the other, are a chunk too. @internal */
export const encodeChunk = (batches: readonly StoredBatch[]): Buffer =>
  backupService.ExportBatches.responseSerialize({ batches });

/** @throws Error if the bytes are no chunk @internal */
export const decodeChunk = (bytes: Buffer): StoredBatch[] =>
  storedBatches(backupService.ExportBatches.responseDeserialize(bytes).batches);

/** @internal */
export const storedBatches = (batches: readonly ExportedBatchMessage[]): StoredBatch[] =>
  batches.filter((each): each is StoredBatch => each.batch !== null);
