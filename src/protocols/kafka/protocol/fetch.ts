/** The broker's side of Fetch. Written by hand, because the stored batches are sent as they are, without a copy. */

import { limits } from "../../../base/limits.ts";
import type { ApiCodec } from "./api-codec.ts";
import { DUE_ONLY_RACK } from "./due-only-rack.ts";
import { ErrorCode } from "./error-codes.ts";
import type { KafkaReader } from "./reader.ts";
import type { KafkaWriter } from "./writer.ts";

/** Leaves out the fields for Kafka's replication and for incremental fetches. */
export interface FetchRequest {
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly isolationLevel: number;
  /** 0 unless the request continues a session. */
  readonly sessionId: number;
  readonly topics: readonly FetchTopic[];
  /** Present if the consumer names the rack `DUE_ONLY_RACK`. */
  readonly isDueOnly?: true;
  /** The consumer's `client.rack`, if a broker could have it. */
  readonly rack?: string;
}

export interface FetchTopic {
  /** The name of the topic, or its id from version `FETCH_BY_ID_FROM` on. */
  readonly topic: string;
  readonly partitions: readonly FetchPartition[];
}

export interface FetchPartition {
  readonly index: number;
  readonly offset: number;
  /** The newest leader epoch that the consumer knows, if any. */
  readonly leaderEpoch?: number;
  readonly maxBytes: number;
}

export interface FetchResponse {
  readonly errorCode: number;
  readonly topics: readonly { readonly topic: string; readonly partitions: readonly PartitionData[] }[];
  throttleTimeMs?: number;
}

export interface PartitionData {
  readonly index: number;
  errorCode: number;
  highWatermark: number;
  lastStableOffset: number;
  logStartOffset: number;
  /** The node id of the follower from which the consumer should fetch. The partition then has no batches. */
  preferredReplica?: number;
  readonly batches: PlacedBatch[];
}

/**
 * A whole record batch. Its base offset and leader epoch are replaced on the way, which its checksum allows. Before
 * `FETCH_BATCHES_FROM`, a message set.
 */
export interface PlacedBatch {
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  readonly bytes: Buffer;
}

/** Earlier versions get message sets, and know no transactions. */
export const FETCH_BATCHES_FROM = 4;
export const FETCH_BY_ID_FROM = 13;
export const READ_COMMITTED = 1;

const FLEXIBLE_FROM = 12;
/** Older clients do not know KAFKA_STORAGE_ERROR, and would not retry it. */
const STORAGE_ERROR_FROM = 6;
const NO_BYTES_MAX = 2 ** 31 - 1;
/** With these session epochs, a request lists all its partitions, whichever session it names. */
const FULL_FETCH_EPOCHS = [0, -1];
/** A batch begins with its base offset, the length of the rest, and its leader epoch. */
const BATCH_LENGTH_END = 12;
const BATCH_EPOCH_END = 16;

export const Fetch: ApiCodec<FetchRequest, FetchResponse> = {
  key: 1,
  name: "Fetch",
  minVersion: 0,
  maxVersion: 13,
  flexibleFrom: FLEXIBLE_FROM,

  readRequest(reader, version) {
    reader.isFlexible = version >= FLEXIBLE_FROM;
    reader.int32(); // replica id
    const maxWaitMs = reader.int32();
    const minBytes = reader.int32();
    const maxBytes = version >= 3 ? reader.int32() : NO_BYTES_MAX;
    const isolationLevel = version >= 4 ? reader.int8() : 0;
    const namedSession = version >= 7 ? reader.int32() : 0;
    // kafka-go names the session -1 in a full request.
    const sessionId = version >= 7 && !FULL_FETCH_EPOCHS.includes(reader.int32()) ? namedSession : 0;
    const topics = reader.array(() => readTopic(reader, version, () => readPartition(reader, version)));
    if (version >= 7) reader.array(() => readTopic(reader, version, () => reader.int32())); // topics to forget
    const rack = version >= 11 ? reader.string() : "";
    reader.skipTags();
    const request = { maxWaitMs, minBytes, maxBytes, isolationLevel, sessionId, topics };
    if (rack === DUE_ONLY_RACK) return { ...request, isDueOnly: true };
    return rack === "" || rack.length > limits.rackLength ? request : { ...request, rack };
  },

  writeResponse(writer, { errorCode, topics, throttleTimeMs = 0 }, version) {
    writer.isFlexible = version >= FLEXIBLE_FROM;
    if (version >= 1) writer.int32(throttleTimeMs);
    if (version >= 7) {
      writer.int16(errorCode);
      writer.int32(0); // no session
    }
    writer.array(topics, ({ topic, partitions }) => {
      if (version >= FETCH_BY_ID_FROM) writer.uuid(topic);
      else writer.string(topic);
      writer.array(partitions, (partition) => writePartition(writer, partition, version));
      writer.noTags();
    });
    writer.noTags();
  },
};

function readTopic<Item>(
  reader: KafkaReader,
  version: number,
  readItem: () => Item,
): { topic: string; partitions: Item[] } {
  const topic = {
    topic: version >= FETCH_BY_ID_FROM ? reader.uuid() : reader.string(),
    partitions: reader.array(readItem),
  };
  reader.skipTags();
  return topic;
}

function readPartition(reader: KafkaReader, version: number): FetchPartition {
  const index = reader.int32();
  const leaderEpoch = version >= 9 ? reader.int32() : -1;
  const offset = reader.int64();
  if (version >= 12) reader.int32(); // last fetched epoch
  if (version >= 5) reader.int64(); // log start offset of a follower
  const maxBytes = reader.int32();
  reader.skipTags();
  return leaderEpoch < 0 ? { index, offset, maxBytes } : { index, offset, maxBytes, leaderEpoch };
}

function writePartition(writer: KafkaWriter, partition: PartitionData, version: number): void {
  writer.int32(partition.index);
  const { errorCode } = partition;
  writer.int16(
    version < STORAGE_ERROR_FROM && errorCode === ErrorCode.KAFKA_STORAGE_ERROR
      ? ErrorCode.NOT_LEADER_OR_FOLLOWER
      : errorCode,
  );
  writer.int64(partition.highWatermark);
  if (version >= 4) writer.int64(partition.lastStableOffset);
  if (version >= 5) writer.int64(partition.logStartOffset);
  if (version >= 4) writer.arrayLength(0); // aborted transactions
  if (version >= 11) writer.int32(partition.preferredReplica ?? -1);
  writer.bytesLength(partition.batches.reduce((sum, { bytes }) => sum + bytes.length, 0));
  for (const { baseOffset, leaderEpoch, bytes } of partition.batches) {
    if (version < FETCH_BATCHES_FROM) {
      writer.slice(bytes);
      continue;
    }
    writer.int64(baseOffset);
    writer.int32(bytes.length - BATCH_LENGTH_END);
    writer.int32(leaderEpoch);
    writer.slice(bytes.subarray(BATCH_EPOCH_END));
  }
  writer.noTags();
}
