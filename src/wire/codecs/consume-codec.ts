/** The encoder of `ConsumeResponse` (group.proto). Its records are encoded like those of `FollowResponse`. */
import { assert } from "../../base/assert.ts";
import type { ConsumePositionMessage } from "../generated/messages.ts";
import type { ConsumeResponse } from "../messages/consume-response.ts";
import type { Init } from "../messages/messages.ts";
import { encode, type Sink } from "../protobuf/proto-writer.ts";
import { bytesField, varintField } from "../protobuf/tags.ts";
import { writeThrottle } from "./throttle.ts";

const Response = {
  position: bytesField(2),
  memberId: bytesField(3),
  assigned: bytesField(4),
  revoked: bytesField(5),
  lost: bytesField(6),
  committed: bytesField(7),
  skipped: bytesField(8),
  throttle: bytesField(9),
} as const;
const Position = {
  topic: bytesField(1),
  partition: varintField(2),
  generation: varintField(3),
  offset: varintField(4),
} as const;
const Skipped = { position: bytesField(1), nextOffset: varintField(2), reason: bytesField(3) } as const;
const LISTS = ["assigned", "revoked", "lost", "committed"] as const;

/** Takes the records from `encodedRecords`. */
export const encodeConsumeResponse = (response: Init<ConsumeResponse>): Buffer => encode(writeResponse, response);

function writeResponse(sink: Sink, response: Init<ConsumeResponse>): void {
  assert((response.records ?? []).length === 0, "the records of a response are encoded before");
  for (const part of response.encodedRecords ?? []) sink.content(part);
  writePosition(sink, Response.position, response.position);
  sink.string(Response.memberId, response.memberId);
  for (const list of LISTS) for (const position of response[list] ?? []) writePosition(sink, Response[list], position);
  for (const { position, nextOffset, reason } of response.skipped ?? []) {
    sink.begin(Response.skipped);
    writePosition(sink, Skipped.position, position);
    sink.integer(Skipped.nextOffset, nextOffset);
    sink.string(Skipped.reason, reason);
    sink.end();
  }
  writeThrottle(sink, Response.throttle, response.throttle);
}

function writePosition(sink: Sink, tag: number, position: Init<ConsumePositionMessage> | null | undefined): void {
  if (position == null) return;
  sink.begin(tag);
  sink.string(Position.topic, position.topic);
  sink.integer(Position.partition, position.partition);
  sink.integer(Position.generation, position.generation);
  sink.integer(Position.offset, position.offset);
  sink.end();
}
