/**
 * The codecs of the Work stream. Its messages have several int64 for each job, and a generated codec makes an object
 * for each of them.
 */

import { queueLimits } from "../../base/limits.ts";
import { PackedResults, viewOf } from "../../base/queues/packed-results.ts";
import type {
  LeasedJobsMessage,
  LeaseMessage,
  SettlementResultMessage,
  WorkOpenMessage,
  WorkResponse,
} from "../generated/messages.ts";
import type { Init } from "../messages/messages.ts";
import type { SettlementMessage, WorkRequest } from "../messages/work-messages.ts";
import type { Codec } from "../method.ts";
import { ProtoReader } from "../protobuf/proto-reader.ts";
import { encode, type Sink, varintSize, writeVarint } from "../protobuf/proto-writer.ts";
import { bytesField, fixed64Field, isList, varintField } from "../protobuf/tags.ts";
import { readLeader, readStatus, writeLeader, writeStatus } from "./batch-codec.ts";
import { readThrottle, writeThrottle } from "./throttle.ts";

/** A message while it is read. */
type Draft<Message> = {
  -readonly [Key in keyof Message]: Message[Key] extends readonly (infer Item)[] ? Item[] : Message[Key];
};

const Request = {
  open: bytesField(1),
  creditTotal: varintField(2),
  settlements: bytesField(3),
  ping: varintField(4),
  leave: varintField(5),
} as const;
const Open = {
  queueId: varintField(1),
  workerId: bytesField(2),
  description: bytesField(3),
  leaseMs: varintField(4),
  concurrency: varintField(5),
} as const;
const Settlement = {
  id: varintField(1),
  partition: varintField(2),
  leaseId: varintField(3),
  offsets: bytesField(4),
  outcome: varintField(5),
  error: bytesField(6),
  delayMs: varintField(7),
  progress: fixed64Field(8),
  results: bytesField(9),
  stack: bytesField(10),
  pauseTenantMs: varintField(12),
  tenant: varintField(13),
} as const;
const Response = {
  reminders: bytesField(1),
  leases: bytesField(2),
  lost: bytesField(3),
  cancelled: bytesField(4),
  results: bytesField(5),
  pong: varintField(6),
  waitingPriority: varintField(7),
  throttle: bytesField(8),
  askedBack: bytesField(9),
} as const;
/** `LeasedJobs` has the first three. */
const Lease = {
  partition: varintField(1),
  leaseId: varintField(2),
  offsets: bytesField(3),
  baseTimestampsMs: bytesField(4),
  earlierAttempts: bytesField(5),
  priorities: bytesField(6),
  jobIds: bytesField(7),
  records: bytesField(8),
  alone: varintField(9),
  expiresMs: bytesField(10),
  sentMs: varintField(11),
  wantsResults: varintField(12),
  tenants: bytesField(13),
} as const;
const Result = {
  id: varintField(1),
  late: bytesField(2),
  lost: bytesField(3),
  settled: bytesField(4),
  error: bytesField(5),
  leader: bytesField(6),
} as const;
const NO_BYTES = Buffer.alloc(0);

/**
 * The sizes of the smallest valid items: see `ProtoReader.item`. A result can be smaller, but a broker sends at most
 * 13,108 in one message.
 */
const BytesMin = { settlement: 7, leasedJobs: 7, lease: 12, result: 8 } as const;

export const workRequestCodec: Codec<WorkRequest> = {
  encode: (request) => encode(writeRequest, request),
  decode(bytes) {
    const reader = new ProtoReader(bytes);
    const request: Draft<WorkRequest> = { open: null, settlements: [], ping: 0, leave: false };
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === Request.open) request.open = readOpen(reader.message());
      else if (tag === Request.creditTotal) request.creditTotal = reader.integer();
      else if (tag === Request.settlements) request.settlements.push(readSettlement(reader.item(BytesMin.settlement)));
      else if (tag === Request.ping) request.ping = reader.integer();
      else if (tag === Request.leave) request.leave = reader.bool();
      else reader.skip(tag);
    }
    return request;
  },
};

function writeRequest(sink: Sink, { open, creditTotal, settlements = [], ping, leave }: Init<WorkRequest>): void {
  if (open != null) {
    sink.begin(Request.open);
    sink.integer(Open.queueId, open.queueId);
    sink.string(Open.workerId, open.workerId);
    sink.string(Open.description, open.description);
    sink.integer(Open.leaseMs, open.leaseMs);
    if (open.concurrency !== undefined) sink.alwaysInteger(Open.concurrency, open.concurrency);
    sink.end();
  }
  if (creditTotal !== undefined) sink.alwaysInteger(Request.creditTotal, creditTotal);
  for (const settlement of settlements) {
    sink.begin(Request.settlements);
    sink.integer(Settlement.id, settlement.id);
    sink.integer(Settlement.partition, settlement.partition);
    sink.integer(Settlement.leaseId, settlement.leaseId);
    writePacked(sink, Settlement.offsets, settlement.offsets);
    sink.integer(Settlement.outcome, settlement.outcome);
    sink.string(Settlement.error, settlement.error);
    sink.integer(Settlement.delayMs, settlement.delayMs);
    if (settlement.progress !== undefined) sink.alwaysDouble(Settlement.progress, settlement.progress);
    writeJobResults(sink, settlement.results);
    sink.string(Settlement.stack, settlement.stack);
    if (settlement.pauseTenantMs !== undefined) sink.alwaysInteger(Settlement.pauseTenantMs, settlement.pauseTenantMs);
    if (settlement.tenant !== undefined) sink.alwaysInteger(Settlement.tenant, settlement.tenant);
    sink.end();
  }
  sink.integer(Request.ping, ping);
  sink.bool(Request.leave, leave);
}

function readOpen(reader: ProtoReader): WorkOpenMessage {
  const open: Draft<WorkOpenMessage> = { queueId: 0, workerId: "", description: "", leaseMs: 0 };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Open.queueId) open.queueId = reader.integer();
    else if (tag === Open.workerId) open.workerId = reader.string();
    else if (tag === Open.description) open.description = reader.string();
    else if (tag === Open.leaseMs) open.leaseMs = reader.int32();
    else if (tag === Open.concurrency) open.concurrency = reader.int32();
    else reader.skip(tag);
  }
  return open;
}

function readSettlement(reader: ProtoReader): SettlementMessage {
  const settlement: Draft<SettlementMessage> = {
    id: 0,
    partition: 0,
    leaseId: 0,
    offsets: [],
    outcome: 0,
    error: "",
    delayMs: 0,
    results: PackedResults.NONE,
    stack: "",
  };
  const resultBounds: number[] = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Settlement.id) settlement.id = reader.integer();
    else if (tag === Settlement.partition) settlement.partition = reader.int32();
    else if (tag === Settlement.leaseId) settlement.leaseId = reader.integer();
    else if (isList(tag, Settlement.offsets)) reader.integers(tag, settlement.offsets);
    else if (tag === Settlement.outcome) settlement.outcome = reader.int32();
    else if (tag === Settlement.error) settlement.error = reader.string();
    else if (tag === Settlement.delayMs) settlement.delayMs = reader.integer();
    else if (tag === Settlement.progress) settlement.progress = reader.double();
    else if (tag === Settlement.results) readJobResult(reader, resultBounds);
    else if (tag === Settlement.stack) settlement.stack = reader.string();
    else if (tag === Settlement.pauseTenantMs) settlement.pauseTenantMs = reader.integer();
    else if (tag === Settlement.tenant) settlement.tenant = reader.integer();
    else reader.skip(tag);
  }
  if (resultBounds.length > 0) settlement.results = PackedResults.ofRanges(reader.buffer, resultBounds);
  return settlement;
}

/** Adds the start and the end of a result. Keeps one result beyond the limit, which is enough for a refusal. */
function readJobResult(reader: ProtoReader, bounds: number[]): void {
  const start = reader.span();
  if (bounds.length <= 2 * queueLimits.jobsAtOnce) bounds.push(start, reader.position);
}

function writeJobResults(sink: Sink, results: PackedResults | undefined): void {
  if (results === undefined || results.ends.length === 0) return;
  let length = results.bytes.length + results.ends.length * varintSize(Settlement.results);
  for (let at = 0; at < results.ends.length; at++) length += varintSize(results.lengthAt(at));
  sink.contentOf(length, fillJobResults, results);
}

function fillJobResults(buffer: Buffer, start: number, results: PackedResults): void {
  const view = viewOf(buffer);
  for (let at = 0, to = start; at < results.ends.length; at++) {
    to = writeVarint(buffer, writeVarint(buffer, to, Settlement.results), results.lengthAt(at));
    to += results.copyTo(at, view, to);
  }
}

export const workResponseCodec: Codec<WorkResponse> = {
  encode: (response) => encode(writeResponse, response),
  decode(bytes) {
    const reader = new ProtoReader(bytes);
    const response: Draft<WorkResponse> = {
      reminders: [],
      leases: [],
      lost: [],
      cancelled: [],
      askedBack: [],
      results: [],
      pong: 0,
    };
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === Response.reminders) response.reminders.push(readLeasedJobs(reader.item(BytesMin.leasedJobs)));
      else if (tag === Response.leases) response.leases.push(readLease(reader.item(BytesMin.lease)));
      else if (tag === Response.lost) response.lost.push(readLeasedJobs(reader.item(BytesMin.leasedJobs)));
      else if (tag === Response.cancelled) response.cancelled.push(readLeasedJobs(reader.item(BytesMin.leasedJobs)));
      else if (tag === Response.askedBack) response.askedBack.push(readLeasedJobs(reader.item(BytesMin.leasedJobs)));
      else if (tag === Response.results) response.results.push(readResult(reader.item(BytesMin.result)));
      else if (tag === Response.pong) response.pong = reader.integer();
      else if (tag === Response.waitingPriority) response.waitingPriority = reader.int32();
      else if (tag === Response.throttle) response.throttle = readThrottle(reader.message());
      else reader.skip(tag);
    }
    return response;
  },
};

function writeResponse(sink: Sink, response: Init<WorkResponse>): void {
  for (const field of ["reminders", "leases", "lost", "cancelled"] as const)
    for (const lease of response[field] ?? []) writeLease(sink, Response[field], lease);
  for (const result of response.results ?? []) {
    sink.begin(Response.results);
    sink.integer(Result.id, result.id);
    writePacked(sink, Result.late, result.late);
    writePacked(sink, Result.lost, result.lost);
    writePacked(sink, Result.settled, result.settled);
    writeStatus(sink, Result.error, result.error);
    writeLeader(sink, Result.leader, result.leader);
    sink.end();
  }
  sink.integer(Response.pong, response.pong);
  if (response.waitingPriority !== undefined) sink.alwaysInteger(Response.waitingPriority, response.waitingPriority);
  writeThrottle(sink, Response.throttle, response.throttle);
  for (const jobs of response.askedBack ?? []) writeLease(sink, Response.askedBack, jobs);
}

function writeLease(sink: Sink, tag: number, lease: Init<LeaseMessage>): void {
  sink.begin(tag);
  sink.integer(Lease.partition, lease.partition);
  sink.integer(Lease.leaseId, lease.leaseId);
  writePacked(sink, Lease.offsets, lease.offsets);
  writePacked(sink, Lease.baseTimestampsMs, lease.baseTimestampsMs);
  writePacked(sink, Lease.earlierAttempts, lease.earlierAttempts);
  writePacked(sink, Lease.priorities, lease.priorities);
  for (const jobId of lease.jobIds ?? []) {
    if (jobId === "") sink.alwaysBytes(Lease.jobIds, NO_BYTES);
    else sink.string(Lease.jobIds, jobId);
  }
  sink.bytes(Lease.records, lease.records);
  sink.bool(Lease.alone, lease.alone);
  writePacked(sink, Lease.expiresMs, lease.expiresMs);
  sink.integer(Lease.sentMs, lease.sentMs);
  sink.bool(Lease.wantsResults, lease.wantsResults);
  writePacked(sink, Lease.tenants, lease.tenants);
  sink.end();
}

/** Stands for each list that most leases lack, and never changes. */
const UNUSED: number[] = [];

function withIntegers(reader: ProtoReader, tag: number, list: number[]): number[] {
  const own = list === UNUSED ? [] : list;
  reader.integers(tag, own);
  return own;
}

function readLease(reader: ProtoReader): LeaseMessage {
  const lease: Draft<LeaseMessage> = {
    partition: 0,
    leaseId: 0,
    offsets: [],
    baseTimestampsMs: [],
    earlierAttempts: [],
    priorities: [],
    jobIds: [],
    records: NO_BYTES,
    alone: false,
    expiresMs: UNUSED,
    sentMs: 0,
    wantsResults: false,
    tenants: UNUSED,
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Lease.partition) lease.partition = reader.int32();
    else if (tag === Lease.leaseId) lease.leaseId = reader.integer();
    else if (isList(tag, Lease.offsets)) reader.integers(tag, lease.offsets);
    else if (isList(tag, Lease.baseTimestampsMs)) reader.integers(tag, lease.baseTimestampsMs);
    else if (isList(tag, Lease.earlierAttempts)) reader.integers(tag, lease.earlierAttempts);
    else if (isList(tag, Lease.priorities)) reader.integers(tag, lease.priorities);
    else if (tag === Lease.jobIds) lease.jobIds.push(reader.string());
    else if (tag === Lease.records) lease.records = reader.bytes();
    else if (tag === Lease.alone) lease.alone = reader.bool();
    else if (isList(tag, Lease.expiresMs)) lease.expiresMs = withIntegers(reader, tag, lease.expiresMs);
    else if (tag === Lease.sentMs) lease.sentMs = reader.integer();
    else if (tag === Lease.wantsResults) lease.wantsResults = reader.bool();
    else if (isList(tag, Lease.tenants)) lease.tenants = withIntegers(reader, tag, lease.tenants);
    else reader.skip(tag);
  }
  return lease;
}

function readLeasedJobs(reader: ProtoReader): LeasedJobsMessage {
  const jobs: Draft<LeasedJobsMessage> = { partition: 0, leaseId: 0, offsets: [] };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Lease.partition) jobs.partition = reader.int32();
    else if (tag === Lease.leaseId) jobs.leaseId = reader.integer();
    else if (isList(tag, Lease.offsets)) reader.integers(tag, jobs.offsets);
    else reader.skip(tag);
  }
  return jobs;
}

function readResult(reader: ProtoReader): SettlementResultMessage {
  const result: Draft<SettlementResultMessage> = { id: 0, late: [], lost: [], settled: [], error: null, leader: null };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Result.id) result.id = reader.integer();
    else if (isList(tag, Result.late)) reader.integers(tag, result.late);
    else if (isList(tag, Result.lost)) reader.integers(tag, result.lost);
    else if (isList(tag, Result.settled)) reader.integers(tag, result.settled);
    else if (tag === Result.error) result.error = readStatus(reader.message());
    else if (tag === Result.leader) result.leader = readLeader(reader.message());
    else reader.skip(tag);
  }
  return result;
}

function writePacked(sink: Sink, tag: number, values: readonly number[] | undefined): void {
  if (values === undefined || values.length === 0) return;
  let length = 0;
  let size = 0;
  // The jobs of a batch have the same base timestamp, and such a large number takes long to encode.
  for (let at = 0; at < values.length; at++) {
    if (at === 0 || values[at] !== values[at - 1]) size = varintSize(values[at] as number);
    length += size;
  }
  sink.region(tag, length, (buffer, start) => {
    for (let at = 0, from = start, to = start; at < values.length; at++) {
      const end = to;
      if (at === 0 || values[at] !== values[at - 1]) to = writeVarint(buffer, to, values[at] as number);
      else while (from < end) buffer[to++] = buffer[from++] as number;
      from = end;
    }
  });
}
