import type { Throttle } from "../../base/access/access.ts";
import type { BatchJob, Duplicate } from "../../base/queues/job-options.ts";
import type {
  Init,
  PartitionLeaderMessage,
  ProduceBatch,
  ProduceRequest,
  ProduceResponse,
  ProduceResult,
  RecordBatch,
  StatusMessage,
} from "../messages/messages.ts";
import type { Codec } from "../method.ts";
import { ProtoReader } from "../protobuf/proto-reader.ts";
import { encode, type Sink } from "../protobuf/proto-writer.ts";
import { bytesField, varintField } from "../protobuf/tags.ts";
import { readBatch, readLeader, readStatus, writeBatch, writeLeader, writeStatus } from "./batch-codec.ts";
import { readBatchJob, readDuplicate, writeBatchJob, writeDuplicate } from "./job-codec.ts";
import { readThrottle, writeThrottle } from "./throttle.ts";

const Request = { batches: bytesField(1) } as const;
const Batch = {
  correlationId: varintField(1),
  topic: bytesField(2),
  partition: varintField(3),
  acks: varintField(4),
  timeoutMs: varintField(5),
  batch: bytesField(6),
  run: varintField(7),
  jobs: bytesField(8),
  transactional: varintField(9),
  topicId: bytesField(10),
  routedBy: varintField(11),
} as const;
const Response = { results: bytesField(1), throttle: bytesField(2) } as const;
const Result = {
  correlationId: varintField(1),
  baseOffset: varintField(2),
  replicasOnDisk: varintField(3),
  leader: bytesField(4),
  error: bytesField(5),
  duplicates: bytesField(6),
  participant: varintField(7),
  appendTimeMs: varintField(8),
} as const;

/** The sizes of the smallest valid items: see `ProtoReader.item`. */
const BytesMin = { batch: 11, job: 4, result: 6 } as const;

export const produceRequestCodec: Codec<ProduceRequest> = {
  encode: (request) => encode(writeRequest, request),
  decode(bytes) {
    const reader = new ProtoReader(bytes);
    const batches: ProduceBatch[] = [];
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === Request.batches) batches.push(readProduceBatch(reader.item(BytesMin.batch)));
      else reader.skip(tag);
    }
    return { batches };
  },
};

function writeRequest(sink: Sink, request: Init<ProduceRequest>): void {
  for (const item of request.batches ?? []) {
    sink.begin(Request.batches);
    sink.integer(Batch.correlationId, item.correlationId);
    sink.string(Batch.topic, item.topic);
    sink.integer(Batch.partition, item.partition);
    sink.integer(Batch.acks, item.acks);
    sink.integer(Batch.timeoutMs, item.timeoutMs);
    if (item.batch != null) {
      sink.begin(Batch.batch);
      writeBatch(sink, item.batch);
      sink.end();
    }
    sink.integer(Batch.run, item.run);
    if (item.jobs !== undefined) for (const job of item.jobs) writeBatchJob(sink, Batch.jobs, job);
    sink.bool(Batch.transactional, item.transactional);
    sink.string(Batch.topicId, item.topicId);
    sink.integer(Batch.routedBy, item.routedBy);
    sink.end();
  }
}

function readProduceBatch(reader: ProtoReader): ProduceBatch {
  const item = {
    correlationId: 0,
    topic: "",
    partition: 0,
    acks: 0,
    timeoutMs: 0,
    batch: null as RecordBatch | null,
    run: 0,
    jobs: [] as BatchJob[],
    transactional: false,
    topicId: "",
    routedBy: 0,
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Batch.correlationId) item.correlationId = reader.integer();
    else if (tag === Batch.topic) item.topic = reader.name();
    else if (tag === Batch.partition) item.partition = reader.int32();
    else if (tag === Batch.acks) item.acks = reader.int32();
    else if (tag === Batch.timeoutMs) item.timeoutMs = reader.int32();
    else if (tag === Batch.run) item.run = reader.integer();
    else if (tag === Batch.batch) item.batch = readBatch(reader.message());
    else if (tag === Batch.transactional) item.transactional = reader.bool();
    else if (tag === Batch.topicId) item.topicId = reader.name();
    else if (tag === Batch.routedBy) item.routedBy = reader.int32();
    else if (tag === Batch.jobs) item.jobs.push(readBatchJob(reader.item(BytesMin.job)));
    else reader.skip(tag);
  }
  return item;
}

export const produceResponseCodec: Codec<ProduceResponse> = {
  encode: (response) => encode(writeResponse, response),
  decode(bytes) {
    const reader = new ProtoReader(bytes);
    const results: ProduceResult[] = [];
    let throttle: Throttle | undefined;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === Response.results) results.push(readResult(reader.item(BytesMin.result)));
      else if (tag === Response.throttle) throttle = readThrottle(reader.message());
      else reader.skip(tag);
    }
    return throttle === undefined ? { results } : { results, throttle };
  },
};

function writeResponse(sink: Sink, response: Init<ProduceResponse>): void {
  for (const result of response.results ?? []) {
    sink.begin(Response.results);
    sink.integer(Result.correlationId, result.correlationId);
    sink.integer(Result.baseOffset, result.baseOffset);
    sink.integer(Result.replicasOnDisk, result.replicasOnDisk);
    writeLeader(sink, Result.leader, result.leader);
    writeStatus(sink, Result.error, result.error);
    if (result.duplicates !== undefined)
      for (const duplicate of result.duplicates) writeDuplicate(sink, Result.duplicates, duplicate);
    sink.integer(Result.participant, result.participant);
    sink.integer(Result.appendTimeMs, result.appendTimeMs);
    sink.end();
  }
  writeThrottle(sink, Response.throttle, response.throttle);
}

function readResult(reader: ProtoReader): ProduceResult {
  const result = {
    correlationId: 0,
    baseOffset: 0,
    replicasOnDisk: 0,
    leader: null as PartitionLeaderMessage | null,
    error: null as StatusMessage | null,
    duplicates: [] as Duplicate[],
    participant: 0,
    appendTimeMs: 0,
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Result.correlationId) result.correlationId = reader.integer();
    else if (tag === Result.baseOffset) result.baseOffset = reader.integer();
    else if (tag === Result.replicasOnDisk) result.replicasOnDisk = reader.int32();
    else if (tag === Result.leader) result.leader = readLeader(reader.message());
    else if (tag === Result.error) result.error = readStatus(reader.message());
    else if (tag === Result.participant) result.participant = reader.integer();
    else if (tag === Result.appendTimeMs) result.appendTimeMs = reader.integer();
    else if (tag === Result.duplicates) result.duplicates.push(readDuplicate(reader.message()));
    else reader.skip(tag);
  }
  return result;
}
