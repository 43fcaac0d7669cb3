import { plainHeader, type RecordBatchHeader } from "../../src/base/records/record-batch.ts";
import type { OfferedBatch } from "../../src/core/broker/data-plane-port.ts";
import { RecordsEncoder } from "../../src/wire/codecs/records-codec.ts";

export const BASE_TIMESTAMP_MS = 1_700_000_000_000;

/** Returns a valid batch with these values. `change` replaces fields of its header or its body. */
export function batchOf(values: readonly string[], change: Partial<OfferedBatch> = {}): OfferedBatch {
  const encoder = new RecordsEncoder();
  for (const value of values) encoder.append(undefined, value, 0);
  const body = encoder.take();
  return {
    ...plainHeader(body, {
      recordCount: values.length,
      baseTimestampMs: BASE_TIMESTAMP_MS,
      maxTimestampMs: BASE_TIMESTAMP_MS,
    }),
    body,
    ...change,
  };
}

export const headerOf = ({ body: _, ...header }: OfferedBatch): RecordBatchHeader => header as RecordBatchHeader;
