/** The parsers of AMQP. */

import { ByteQueue } from "../../../../src/base/algorithms/byte-queue.ts";
import { QuireError } from "../../../../src/base/errors.ts";
import { readBodySize, readProperties } from "../../../../src/protocols/amqp/listener/codec/content-header.ts";
import { FrameReader } from "../../../../src/protocols/amqp/listener/codec/frame-reader.ts";
import { FrameType } from "../../../../src/protocols/amqp/listener/codec/frames.ts";
import { readMethod } from "../../../../src/protocols/amqp/listener/codec/method-codec.ts";
import { METHODS, type MethodKind } from "../../../../src/protocols/amqp/listener/codec/methods.ts";
import { AmqpException } from "../../../../src/protocols/amqp/listener/reply-codes.ts";
import type { FieldTable } from "../../../../src/protocols/amqp/model/field-table.ts";
import type { MessageProperties } from "../../../../src/protocols/amqp/model/message.ts";
import { encodeTable, readTable } from "../../../../src/protocols/amqp/model/table-codec.ts";
import { packMessage } from "../../../../src/protocols/amqp/service/temporary/queue/packed-message.ts";
import {
  FrameReader as RelayReader,
  writeFrame,
} from "../../../../src/protocols/amqp/service/temporary/relay/frames.ts";
import type { Target } from "../../../fuzz/target.ts";
import { encoded, methodFrame, methodOf } from "../support/raw-client.ts";

const FLAT: FieldTable = [
  ...(["b", "B", "s", "u", "I", "i", "f", "d"] as const).map((type) => [type, { type, value: 1 }] as const),
  ...(["l", "L", "T"] as const).map((type) => [type, { type, value: 1n }] as const),
  ...(["S", "x"] as const).map((type) => [type, { type, value: Buffer.from("text") }] as const),
  ["t", { type: "t", value: true }],
  ["D", { type: "D", value: 15, scale: 1 }],
  ["V", { type: "V" }],
];
const NESTED: FieldTable = [["A", { type: "A", value: [{ type: "F", value: FLAT }, { type: "V" }] }]];
const PROPERTIES: readonly MessageProperties[] = [
  {},
  { contentType: "text/plain", headers: NESTED, priority: 3, replyTo: "é", timestamp: 1n },
];

/** A frame of each method. */
export const amqpMethods = (channel: number): Buffer[] =>
  (Object.keys(METHODS) as MethodKind[]).map((kind) =>
    methodFrame(channel, kind, { queue: "jobs", arguments: FLAT, deliveryTag: 1 } as object),
  );

export const amqpPublishes = (channel: number): Buffer[] =>
  PROPERTIES.map((properties, at) =>
    encoded(
      (writer) =>
        writer.content(channel, methodOf("basic.publish", { routingKey: "jobs" }), {
          properties,
          body: Buffer.alloc(10 + 5_000 * at),
        }),
      4_096,
    ),
  );

const refusing =
  (parse: (bytes: Buffer) => unknown) =>
  (bytes: Buffer): unknown => {
    try {
      return parse(bytes);
    } catch (thrown) {
      throw thrown instanceof AmqpException ? new QuireError("INVALID_FIELD", thrown.message) : thrown;
    }
  };

function readFrames(bytes: Buffer): unknown[] {
  const reader = new FrameReader(4_096);
  const read: unknown[] = [];
  reader.add(bytes.subarray(0, bytes.length >> 1));
  reader.add(bytes.subarray(bytes.length >> 1));
  for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
    const payload = frame.bytes.subarray(frame.start, frame.end);
    if (frame.type === FrameType.method) read.push(readMethod(payload));
    if (frame.type === FrameType.header) read.push(readBodySize(payload), readProperties(payload));
  }
  return read;
}

function relayFrame(id: number, ofMessages: readonly MessageProperties[]): Buffer {
  const bytes = new ByteQueue();
  const messages = ofMessages.map((properties) =>
    packMessage({ exchange: "", routingKey: "jobs", properties, body: Buffer.from("body") }),
  );
  writeFrame(bytes, { id, content: { kind: "ping" }, messages });
  return bytes.take(bytes.length);
}

function readRelayFrames(bytes: Buffer): unknown[] {
  const reader = new RelayReader();
  const read: unknown[] = [];
  reader.push(bytes.subarray(0, bytes.length >> 1));
  reader.push(bytes.subarray(bytes.length >> 1));
  for (let frame = reader.next(); frame !== undefined; frame = reader.next()) read.push(frame);
  return read;
}

/** Corrects the length of the first frame's JSON, which a damage within it has changed. */
function resealRelayFrame(bytes: Buffer): void {
  const end = bytes.indexOf("]]", 8);
  if (end >= 0) bytes.writeUInt32BE(end + (bytes[end + 2] === bytes[end] ? 3 : 2) - 8, 0);
}

export const amqpTargets: readonly Target[] = [
  {
    name: "an AMQP table",
    valid: () => [FLAT, NESTED].map(encodeTable),
    parse: (bytes) => readTable(bytes),
    refusals: ["INVALID_FIELD"],
  },
  {
    name: "an AMQP method",
    valid: () => amqpMethods(1).map((frame) => frame.subarray(7, -1)),
    parse: refusing((bytes) => readMethod(bytes)),
    refusals: ["INVALID_FIELD"],
  },
  {
    name: "AMQP frames",
    valid: () => [...amqpPublishes(1), Buffer.concat(amqpMethods(1))],
    parse: refusing(readFrames),
    refusals: ["INVALID_FIELD"],
  },
  {
    name: "frames of the relay for temporary queues",
    valid: () => [
      relayFrame(0, []),
      relayFrame(1, PROPERTIES),
      Buffer.concat([relayFrame(2, [{}]), relayFrame(-2, [])]),
    ],
    parse: readRelayFrames,
    reseal: resealRelayFrame,
    refusals: ["INVALID_FIELD"],
  },
];
