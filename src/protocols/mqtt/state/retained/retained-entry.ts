/** The format of `retainedMessages` entries: the partition's `Progress`, and then changes. */

import type { ByteReader, ByteWriter } from "../../../../core/broker/formats/bytes.ts";
import type { RecordCodec } from "../../../../core/broker/formats/record-codec.ts";
import { expiryOf, type StoredMessage } from "../../model/message.ts";
import { messageOfRecord } from "../../model/message-record.ts";
import { keyOf, type Row, type Version } from "./name-table.ts";

export interface Progress {
  /**
   * The number of entries that have counted. An entry counts only as the next one, so a refused proposal voids those
   * that build on it.
   */
  readonly revision: number;
  /** The table reflects all records before this offset. */
  readonly indexedTo: number;
  /** No value is in an entry before this log index. */
  readonly firstIndex: number;
  /** A version of the mappings by which all rows belong to this partition, or -1. */
  readonly homeVersion: number;
}

/** The value is the timestamp as a little-endian double, and then the record. It is empty for a deletion. */
export interface Copy extends Version {
  readonly value: Buffer;
}

/** A key alone removes its row. */
export type Change = Copy | string;

export const DELETED: Buffer = Buffer.alloc(0);
const TIMESTAMP_BYTES = 8;

export function writeProgress(writer: ByteWriter, { revision, indexedTo, firstIndex, homeVersion }: Progress): void {
  for (const value of [revision, indexedTo, firstIndex]) writer.number(value);
  writer.signed(homeVersion);
}

export const readProgress = (reader: ByteReader): Progress => ({
  revision: reader.number(),
  indexedTo: reader.number(),
  firstIndex: reader.number(),
  homeVersion: reader.signed(),
});

export function writeChange(writer: ByteWriter, change: Change): void {
  const isRemoval = typeof change === "string";
  writer.latin1(isRemoval ? change : change.key);
  writer.number(isRemoval ? 0 : 1);
  if (isRemoval) return;
  writer.signed(change.offset);
  writer.number(change.acceptedMs);
  writer.number(change.expiresMs);
  writer.bytes(change.value);
}

/** Reads a change of the entry at a log index. */
export function readChange(reader: ByteReader, index: number): Row | string {
  const key = reader.latin1();
  if (reader.number() === 0) return key;
  const offset = reader.signed();
  const acceptedMs = reader.number();
  const expiresMs = reader.number();
  const bytes = reader.number();
  return { key, offset, acceptedMs, expiresMs, index, position: reader.skip(bytes) - bytes, bytes };
}

export const withValue = ({ key, offset, acceptedMs, expiresMs }: Version, value: Buffer): Copy => ({
  key,
  offset,
  acceptedMs,
  expiresMs,
  value,
});

export function copyOfMessage(message: StoredMessage, record: Buffer, acceptedMs: number): Copy {
  const key = keyOf(message.name);
  const { offset } = message;
  if (message.payload.length === 0) return { key, offset, acceptedMs, expiresMs: 0, value: DELETED };
  const value = Buffer.allocUnsafe(TIMESTAMP_BYTES + record.length);
  value.set(record, value.writeDoubleLE(message.timestampMs));
  // A writer may give its record any timestamp.
  const expiresMs = Math.max(1, Math.ceil(expiryOf(message)));
  return { key, offset, acceptedMs, expiresMs: Number.isSafeInteger(expiresMs) ? expiresMs : 0, value };
}

export function messageOfValue(records: RecordCodec, stored: Buffer, offset: number): StoredMessage | undefined {
  const { key, value, headers } = records.decode(stored.subarray(TIMESTAMP_BYTES));
  return messageOfRecord({ key, value, headers, timestampMs: stored.readDoubleLE(0) }, offset);
}
