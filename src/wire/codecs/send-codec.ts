/** The broker's half of the codecs of `Send`. Its messages can have one record each, or a hundred thousand. */
import type { AppendRecordMessage, SendRequest, SendResponse } from "../generated/messages.ts";
import type { Init } from "../messages/messages.ts";
import { ProtoReader } from "../protobuf/proto-reader.ts";
import { encode, type Sink } from "../protobuf/proto-writer.ts";
import { bytesField, varintField } from "../protobuf/tags.ts";
import { readRecord } from "./append-codec.ts";
import { writeStatus } from "./batch-codec.ts";
import { writeOriginal } from "./job-codec.ts";
import { writeThrottle } from "./throttle.ts";

const Request = {
  topic: bytesField(1),
  partition: varintField(2),
  records: bytesField(3),
  stopOnError: varintField(4),
} as const;
const Response = { records: bytesField(1), error: bytesField(2), throttle: bytesField(3) } as const;
const Result = {
  partition: varintField(1),
  offset: varintField(2),
  replicasOnDisk: varintField(3),
  error: bytesField(4),
  duplicateOf: varintField(5),
  original: bytesField(6),
} as const;

export function decodeSendRequest(bytes: Buffer): SendRequest {
  const reader = new ProtoReader(bytes);
  const request: { topic: string; partition?: number; records: AppendRecordMessage[]; stopOnError: boolean } = {
    topic: "",
    records: [],
    stopOnError: false,
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Request.records) request.records.push(readRecord(reader.message()));
    else if (tag === Request.topic) request.topic = reader.string();
    else if (tag === Request.partition) request.partition = reader.int32();
    else if (tag === Request.stopOnError) request.stopOnError = reader.bool();
    else reader.skip(tag);
  }
  return request;
}

export const encodeSendResponse = (response: Init<SendResponse>): Buffer => encode(writeResponse, response);

function writeResponse(sink: Sink, { records = [], error, throttle }: Init<SendResponse>): void {
  for (const record of records) {
    sink.begin(Response.records);
    sink.integer(Result.partition, record.partition);
    sink.integer(Result.offset, record.offset);
    sink.integer(Result.replicasOnDisk, record.replicasOnDisk);
    writeStatus(sink, Result.error, record.error);
    if (record.duplicateOf !== undefined) sink.alwaysInteger(Result.duplicateOf, record.duplicateOf);
    if (record.original != null) writeOriginal(sink, Result.original, record.original);
    sink.end();
  }
  writeStatus(sink, Response.error, error);
  writeThrottle(sink, Response.throttle, throttle);
}
