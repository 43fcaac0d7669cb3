import type { ReceivedRecord } from "../../src/client/index.ts";

export interface ReadRecord {
  readonly offset: number;
  /** The number in the record's header; -1 without one. */
  readonly number: number;
  readonly key: string;
  readonly bytes: Buffer;
}

export function readRecord(record: ReceivedRecord<Uint8Array>): ReadRecord {
  const number = record.headers.find((header) => header.key === "number")?.value.toString() ?? "-1";
  return {
    offset: record.offset,
    number: Number(number),
    key: record.key ?? "",
    bytes: record.valueBytes ?? Buffer.alloc(0),
  };
}
