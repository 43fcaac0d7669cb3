import type {
  FetchRequest,
  FetchResponse,
  FilterMessage,
  Init,
  PartitionLeaderMessage,
  RecordBatch,
} from "../messages/messages.ts";
import type { Codec } from "../method.ts";
import { ProtoReader } from "../protobuf/proto-reader.ts";
import { encode, type Sink } from "../protobuf/proto-writer.ts";
import { bytesField, varintField } from "../protobuf/tags.ts";
import { readBatch, readLeader, writeBatch, writeLeader } from "./batch-codec.ts";
import { readFilter, writeFilter } from "./filter-codec.ts";

const Request = {
  topic: bytesField(1),
  partition: varintField(2),
  offset: varintField(3),
  maxBytes: varintField(4),
  minBytes: varintField(5),
  maxWaitMs: varintField(6),
  uncommitted: varintField(7),
  kafkaCompressions: varintField(8),
  filter: bytesField(9),
  rack: bytesField(10),
} as const;
const Response = {
  batches: bytesField(1),
  highWatermark: varintField(2),
  logStartOffset: varintField(3),
  nextOffset: varintField(4),
  leader: bytesField(5),
  isFiltered: varintField(6),
} as const;

/** The sizes of the smallest valid items: see `ProtoReader.item`. */
const BytesMin = { batch: 6 } as const;

export const fetchRequestCodec: Codec<FetchRequest> = {
  encode: (request) => encode(writeRequest, request),
  decode(bytes) {
    const reader = new ProtoReader(bytes);
    const request = {
      topic: "",
      partition: 0,
      offset: 0,
      maxBytes: 0,
      minBytes: 0,
      maxWaitMs: 0,
      uncommitted: false,
      kafkaCompressions: 0,
    };
    let filter: FilterMessage | undefined;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === Request.topic) request.topic = reader.string();
      else if (tag === Request.partition) request.partition = reader.int32();
      else if (tag === Request.offset) request.offset = reader.integer();
      else if (tag === Request.maxBytes) request.maxBytes = reader.int32();
      else if (tag === Request.minBytes) request.minBytes = reader.int32();
      else if (tag === Request.maxWaitMs) request.maxWaitMs = reader.int32();
      else if (tag === Request.uncommitted) request.uncommitted = reader.bool();
      else if (tag === Request.kafkaCompressions) request.kafkaCompressions = reader.int32();
      else if (tag === Request.rack) Object.assign(request, { rack: reader.string() });
      else if (tag === Request.filter) filter = readFilter(reader.message());
      else reader.skip(tag);
    }
    return filter === undefined ? request : { ...request, filter };
  },
};

function writeRequest(sink: Sink, request: Init<FetchRequest>): void {
  sink.string(Request.topic, request.topic);
  sink.integer(Request.partition, request.partition);
  sink.integer(Request.offset, request.offset);
  sink.integer(Request.maxBytes, request.maxBytes);
  sink.integer(Request.minBytes, request.minBytes);
  sink.integer(Request.maxWaitMs, request.maxWaitMs);
  sink.bool(Request.uncommitted, request.uncommitted);
  sink.integer(Request.kafkaCompressions, request.kafkaCompressions);
  writeFilter(sink, Request.filter, request.filter);
  if (request.rack !== undefined) sink.alwaysBytes(Request.rack, Buffer.from(request.rack));
}

export const fetchResponseCodec: Codec<FetchResponse> = {
  encode: (response) => encode(writeResponse, response),
  decode(bytes) {
    const reader = new ProtoReader(bytes);
    const batches: RecordBatch[] = [];
    const response = {
      batches,
      highWatermark: 0,
      logStartOffset: 0,
      nextOffset: 0,
      leader: null as PartitionLeaderMessage | null,
    };
    let isFiltered: boolean | undefined;
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === Response.batches) batches.push(readBatch(reader.item(BytesMin.batch)));
      else if (tag === Response.highWatermark) response.highWatermark = reader.integer();
      else if (tag === Response.logStartOffset) response.logStartOffset = reader.integer();
      else if (tag === Response.nextOffset) response.nextOffset = reader.integer();
      else if (tag === Response.leader) response.leader = readLeader(reader.message());
      else if (tag === Response.isFiltered) isFiltered = reader.bool();
      else reader.skip(tag);
    }
    return isFiltered === undefined ? response : { ...response, isFiltered };
  },
};

function writeResponse(sink: Sink, response: Init<FetchResponse>): void {
  for (const batch of response.batches ?? []) {
    sink.begin(Response.batches);
    writeBatch(sink, batch);
    sink.end();
  }
  sink.integer(Response.highWatermark, response.highWatermark);
  sink.integer(Response.logStartOffset, response.logStartOffset);
  sink.integer(Response.nextOffset, response.nextOffset);
  writeLeader(sink, Response.leader, response.leader);
  if (response.isFiltered !== undefined) sink.alwaysInteger(Response.isFiltered, Number(response.isFiltered));
}
