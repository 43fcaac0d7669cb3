/**
 * The broker's side of Produce. Written by hand, because every batch passes it. Record bytes stay slices of the
 * message.
 */
import type { ApiCodec } from "./api-codec.ts";
import { ErrorCode } from "./error-codes.ts";
import type { KafkaReader } from "./reader.ts";
import type { KafkaWriter } from "./writer.ts";

export interface ProduceRequest {
  readonly transactionalId: string | null;
  /** 0: no response. 1: the leader. −1: the write quorum. */
  readonly acks: number;
  readonly timeoutMs: number;
  readonly topics: readonly { readonly name: string; readonly partitions: readonly PartitionRecords[] }[];
}

export interface PartitionRecords {
  readonly index: number;
  readonly records: Buffer | null;
}

export interface ProduceResponse {
  readonly topics: readonly { readonly name: string; readonly partitions: readonly PartitionResult[] }[];
  throttleTimeMs?: number;
}

export interface PartitionResult {
  readonly index: number;
  errorCode: number;
  errorMessage: string | null;
  baseOffset: number;
  /** Only in topics with `LogAppendTime`. */
  appendTimeMs?: number;
}

const FLEXIBLE_FROM = 9;
/** Older clients do not know KAFKA_STORAGE_ERROR, and would not retry it. */
const STORAGE_ERROR_FROM = 4;

export const Produce: ApiCodec<ProduceRequest, ProduceResponse> = {
  key: 0,
  name: "Produce",
  minVersion: 0,
  maxVersion: 12,
  flexibleFrom: FLEXIBLE_FROM,

  readRequest(reader, version) {
    const { transactionalId, acks } = readProduceHead(reader, version);
    const timeoutMs = reader.int32();
    const topics = reader.array(() => {
      const topic = { name: reader.name(), partitions: reader.array(() => readPartition(reader)) };
      reader.skipTags();
      return topic;
    });
    reader.skipTags();
    return { transactionalId, acks, timeoutMs, topics };
  },

  writeResponse(writer, { topics, throttleTimeMs = 0 }, version) {
    writer.isFlexible = version >= FLEXIBLE_FROM;
    writer.array(topics, ({ name, partitions }) => {
      writer.string(name);
      writer.array(partitions, (result) => writeResult(writer, result, version));
      writer.noTags();
    });
    if (version >= 1) writer.int32(throttleTimeMs);
    writer.noTags();
  },
};

/** Reads only the first fields of a request. */
export function readProduceHead(
  reader: KafkaReader,
  version: number,
): Pick<ProduceRequest, "transactionalId" | "acks"> {
  reader.isFlexible = version >= FLEXIBLE_FROM;
  return { transactionalId: version >= 3 ? reader.nullableString() : null, acks: reader.int16() };
}

function readPartition(reader: KafkaReader): PartitionRecords {
  const partition = { index: reader.int32(), records: reader.nullableBytes() };
  reader.skipTags();
  return partition;
}

const UNKNOWN = -1;

function writeResult(
  writer: KafkaWriter,
  { index, errorCode, errorMessage, baseOffset, appendTimeMs = UNKNOWN }: PartitionResult,
  version: number,
): void {
  writer.int32(index);
  writer.int16(
    version < STORAGE_ERROR_FROM && errorCode === ErrorCode.KAFKA_STORAGE_ERROR
      ? ErrorCode.NOT_LEADER_OR_FOLLOWER
      : errorCode,
  );
  writer.int64(baseOffset);
  if (version >= 2) writer.int64(appendTimeMs);
  // The log start offset, which clients need only after UNKNOWN_PRODUCER_ID.
  if (version >= 5) writer.int64(UNKNOWN);
  if (version >= 8) {
    // The errors of single records.
    writer.arrayLength(0);
    writer.nullableString(errorMessage);
  }
  writer.noTags();
}
