/**
 * The decoders of the requests with records that are not encoded as a batch. They can have a million records, and a
 * generated decoder makes two objects of each.
 */
import type { AppendRecordMessage, AppendRequest, TransactRequest } from "../generated/messages.ts";
import { ProtoReader } from "../protobuf/proto-reader.ts";
import { bytesField, varintField } from "../protobuf/tags.ts";
import { readJobOptions } from "./job-codec.ts";
import { readHeader } from "./records-codec.ts";

type Draft<Message> = { -readonly [Key in keyof Message]: Message[Key] };
type TopicRecords = TransactRequest["topics"][number];

const Append = {
  topic: bytesField(1),
  partition: varintField(2),
  records: bytesField(3),
  acks: varintField(4),
  producerId: varintField(5),
  producerEpoch: varintField(6),
  baseSequence: varintField(7),
  byPartition: varintField(8),
  transactional: varintField(9),
  topicId: bytesField(10),
  routedBy: varintField(11),
  idempotencyKey: bytesField(12),
} as const;
const Transact = { topics: bytesField(1), progress: bytesField(2) } as const;
const Topic = { topic: bytesField(1), partition: varintField(2), records: bytesField(3) } as const;
const Field = {
  key: bytesField(1),
  value: bytesField(2),
  headers: bytesField(3),
  timestampMs: varintField(4),
  job: bytesField(5),
} as const;
/** The tag, the length and a name of one character. */
const TOPIC_BYTES_MIN = 5;
const EMPTY_RECORD: AppendRecordMessage = { headers: [], job: null };

export function decodeAppendRequest(bytes: Buffer): AppendRequest {
  const reader = new ProtoReader(bytes);
  const records: AppendRecordMessage[] = [];
  const request: Draft<AppendRequest> = {
    topic: "",
    records,
    acks: 0,
    producerId: 0,
    producerEpoch: 0,
    baseSequence: 0,
    byPartition: false,
    transactional: false,
    topicId: "",
    routedBy: 0,
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Append.records) records.push(readRecord(reader.message()));
    else if (tag === Append.topic) request.topic = reader.string();
    else if (tag === Append.partition) request.partition = reader.int32();
    else if (tag === Append.acks) request.acks = reader.int32();
    else if (tag === Append.producerId) request.producerId = reader.integer();
    else if (tag === Append.producerEpoch) request.producerEpoch = reader.int32();
    else if (tag === Append.baseSequence) request.baseSequence = reader.int32();
    else if (tag === Append.byPartition) request.byPartition = reader.bool();
    else if (tag === Append.transactional) request.transactional = reader.bool();
    else if (tag === Append.topicId) request.topicId = reader.string();
    else if (tag === Append.routedBy) request.routedBy = reader.int32();
    else if (tag === Append.idempotencyKey) request.idempotencyKey = reader.string();
    else reader.skip(tag);
  }
  return request;
}

/** @param generated the generated decoder, which gets only the field `progress` */
export function decodeTransactRequest(bytes: Buffer, generated: (bytes: Buffer) => TransactRequest): TransactRequest {
  const reader = new ProtoReader(bytes);
  const topics: TopicRecords[] = [];
  let progress = { from: 0, to: 0 };
  for (let from = 0, tag = reader.tag(); tag !== 0; from = reader.position, tag = reader.tag()) {
    if (tag === Transact.topics) topics.push(readTopic(reader.item(TOPIC_BYTES_MIN)));
    else reader.skip(tag);
    if (tag === Transact.progress) progress = { from, to: reader.position };
  }
  return { topics, progress: generated(bytes.subarray(progress.from, progress.to)).progress };
}

function readTopic(reader: ProtoReader): TopicRecords {
  const records: AppendRecordMessage[] = [];
  const topic: Draft<TopicRecords> = { topic: "", records };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Topic.records) records.push(readRecord(reader.message()));
    else if (tag === Topic.topic) topic.topic = reader.string();
    else if (tag === Topic.partition) topic.partition = reader.int32();
    else reader.skip(tag);
  }
  return topic;
}

export function readRecord(reader: ProtoReader): AppendRecordMessage {
  if (reader.position === reader.end) return EMPTY_RECORD;
  // A property that is added later would need a second object.
  const record: Record<keyof AppendRecordMessage, unknown> = {
    key: undefined,
    value: undefined,
    timestampMs: undefined,
    headers: EMPTY_RECORD.headers,
    job: null,
  };
  let headers: AppendRecordMessage["headers"][number][] | undefined;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Field.key) record.key = reader.bytes();
    else if (tag === Field.value) record.value = reader.bytes();
    else if (tag === Field.timestampMs) record.timestampMs = reader.integer();
    else if (tag === Field.job) record.job = readJobOptions(reader.message());
    else if (tag !== Field.headers) reader.skip(tag);
    // The first `push` to an empty array would reserve room for 17 items.
    else if (headers === undefined) headers = [readHeader(reader.message())];
    else headers.push(readHeader(reader.message()));
  }
  if (headers !== undefined) record.headers = headers;
  return record as AppendRecordMessage;
}
