/** The codecs of `BatchJob` and `Duplicate`, which travel with batches and their results. */
import type { BatchJob, Duplicate, JobOptions, OriginalPlace } from "../../base/queues/job-options.ts";
import type { Init } from "../messages/messages.ts";
import type { ProtoReader } from "../protobuf/proto-reader.ts";
import type { Sink } from "../protobuf/proto-writer.ts";
import { bytesField, fixed32Field, varintField } from "../protobuf/tags.ts";
import { readFlowLink, writeFlowLink } from "./flow-link-codec.ts";

const Job = { position: varintField(1), keyHash: fixed32Field(2), options: bytesField(3) } as const;
const Options = {
  priority: varintField(1),
  delayMs: varintField(2),
  deliverAtMs: varintField(3),
  expiresAtMs: varintField(4),
  jobId: bytesField(5),
  deduplicateMs: varintField(6),
  tenant: bytesField(7),
  ttlMs: varintField(8),
  idMode: varintField(9),
  failuresMax: varintField(10),
  retryDelayMsMin: varintField(11),
  retryDelayMsMax: varintField(12),
  flow: bytesField(13),
  demotion: varintField(14),
} as const;
const DuplicateField = { position: varintField(1), originalOffset: varintField(2), original: bytesField(3) } as const;
const Place = { partition: varintField(1), offset: varintField(2) } as const;

export function writeBatchJob(sink: Sink, tag: number, { position, keyHash, options }: Init<BatchJob>): void {
  sink.begin(tag);
  sink.integer(Job.position, position);
  if (keyHash !== undefined) sink.alwaysFixed32(Job.keyHash, keyHash);
  if (options != null) {
    sink.begin(Job.options);
    sink.integer(Options.priority, options.priority);
    sink.integer(Options.delayMs, options.delayMs);
    sink.integer(Options.deliverAtMs, options.deliverAtMs);
    sink.integer(Options.expiresAtMs, options.expiresAtMs);
    sink.string(Options.jobId, options.jobId);
    sink.integer(Options.deduplicateMs, options.deduplicateMs);
    sink.string(Options.tenant, options.tenant);
    if (options.ttlMs !== undefined) sink.alwaysInteger(Options.ttlMs, options.ttlMs);
    writeFeatures(sink, options);
    if (options.demotion !== undefined) sink.alwaysInteger(Options.demotion, options.demotion);
    sink.end();
  }
  sink.end();
}

function writeFeatures(
  sink: Sink,
  { idMode, failuresMax, retryDelayMsMin, retryDelayMsMax, flow }: Init<JobOptions>,
): void {
  if (idMode !== undefined) sink.alwaysInteger(Options.idMode, idMode);
  if (failuresMax !== undefined) sink.alwaysInteger(Options.failuresMax, failuresMax);
  if (retryDelayMsMin !== undefined) sink.alwaysInteger(Options.retryDelayMsMin, retryDelayMsMin);
  if (retryDelayMsMax !== undefined) sink.alwaysInteger(Options.retryDelayMsMax, retryDelayMsMax);
  if (flow != null) writeFlowLink(sink, Options.flow, flow);
}

export function readBatchJob(reader: ProtoReader): BatchJob {
  const job: { position: number; keyHash?: number; options: JobOptions | null } = { position: 0, options: null };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Job.position) job.position = reader.int32();
    else if (tag === Job.keyHash) job.keyHash = reader.fixed32();
    else if (tag === Job.options) job.options = readJobOptions(reader.message());
    else reader.skip(tag);
  }
  return job;
}

type ReadOptions = { -readonly [Name in keyof JobOptions]: JobOptions[Name] };

export function readJobOptions(reader: ProtoReader): JobOptions {
  const options: ReadOptions = {
    priority: 0,
    delayMs: 0,
    deliverAtMs: 0,
    expiresAtMs: 0,
    jobId: "",
    deduplicateMs: 0,
    tenant: "",
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Options.priority) options.priority = reader.int32();
    else if (tag === Options.delayMs) options.delayMs = reader.integer();
    else if (tag === Options.deliverAtMs) options.deliverAtMs = reader.integer();
    else if (tag === Options.expiresAtMs) options.expiresAtMs = reader.integer();
    else if (tag === Options.jobId) options.jobId = reader.string();
    else if (tag === Options.deduplicateMs) options.deduplicateMs = reader.integer();
    else if (tag === Options.tenant) options.tenant = reader.string();
    else if (tag === Options.ttlMs) options.ttlMs = reader.integer();
    else if (tag === Options.demotion) options.demotion = reader.int32();
    else readFeature(reader, tag, options);
  }
  return options;
}

function readFeature(reader: ProtoReader, tag: number, options: ReadOptions): void {
  if (tag === Options.idMode) options.idMode = reader.int32();
  else if (tag === Options.failuresMax) options.failuresMax = reader.int32();
  else if (tag === Options.retryDelayMsMin) options.retryDelayMsMin = reader.integer();
  else if (tag === Options.retryDelayMsMax) options.retryDelayMsMax = reader.integer();
  else if (tag === Options.flow) options.flow = readFlowLink(reader.message());
  else reader.skip(tag);
}

export function writeDuplicate(sink: Sink, tag: number, { position, originalOffset, original }: Init<Duplicate>): void {
  sink.begin(tag);
  sink.integer(DuplicateField.position, position);
  sink.integer(DuplicateField.originalOffset, originalOffset);
  if (original != null) writeOriginal(sink, DuplicateField.original, original);
  sink.end();
}

export function writeOriginal(sink: Sink, tag: number, { partition, offset }: Init<OriginalPlace>): void {
  sink.begin(tag);
  sink.integer(Place.partition, partition);
  sink.integer(Place.offset, offset);
  sink.end();
}

function readOriginal(reader: ProtoReader): OriginalPlace {
  const place = { partition: 0, offset: 0 };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Place.partition) place.partition = reader.int32();
    else if (tag === Place.offset) place.offset = reader.integer();
    else reader.skip(tag);
  }
  return place;
}

export function readDuplicate(reader: ProtoReader): Duplicate {
  const duplicate: { -readonly [Name in keyof Duplicate]: Duplicate[Name] } = { position: 0, originalOffset: 0 };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === DuplicateField.position) duplicate.position = reader.int32();
    else if (tag === DuplicateField.originalOffset) duplicate.originalOffset = reader.integer();
    else if (tag === DuplicateField.original) duplicate.original = readOriginal(reader.message());
    else reader.skip(tag);
  }
  return duplicate;
}
