/**
 * What the members of a classic group of the protocol type "consumer" put into their opaque bytes: a version, then a
 * structure.
 */

import type { DataCodec } from "../../../../src/protocols/kafka/protocol/api-codec.ts";
import { MalformedMessageError } from "../../../../src/protocols/kafka/protocol/malformed-message-error.ts";
import { KafkaReader } from "../../../../src/protocols/kafka/protocol/reader.ts";
import { KafkaWriter } from "../../../../src/protocols/kafka/protocol/writer.ts";
import {
  type ConsumerProtocolAssignment,
  ConsumerProtocolAssignmentCodec,
  type ConsumerProtocolAssignmentInit,
} from "../protocol/generated/consumer-protocol-assignment.ts";
import {
  type ConsumerProtocolSubscription,
  ConsumerProtocolSubscriptionCodec,
  type ConsumerProtocolSubscriptionInit,
} from "../protocol/generated/consumer-protocol-subscription.ts";

/** Returns undefined if the bytes are something else, which is a member's right. */
export const decodeSubscription = (bytes: Uint8Array): ConsumerProtocolSubscription | undefined =>
  decode(ConsumerProtocolSubscriptionCodec, bytes);

/** Returns undefined if the bytes are something else. They are empty while a member has no assignment. */
export const decodeAssignment = (bytes: Uint8Array): ConsumerProtocolAssignment | undefined =>
  decode(ConsumerProtocolAssignmentCodec, bytes);

export const encodeSubscription = (value: ConsumerProtocolSubscriptionInit, version = 0): Buffer =>
  encode(ConsumerProtocolSubscriptionCodec, value, version);

export const encodeAssignment = (value: ConsumerProtocolAssignmentInit, version = 0): Buffer =>
  encode(ConsumerProtocolAssignmentCodec, value, version);

function decode<Value>(codec: DataCodec<Value, never>, bytes: Uint8Array): Value | undefined {
  const reader = new KafkaReader(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
  try {
    const version = reader.int16();
    // Later versions only append fields.
    return version < 0 ? undefined : codec.read(reader, Math.min(version, codec.maxVersion));
  } catch (error) {
    if (error instanceof MalformedMessageError) return undefined;
    throw error;
  }
}

function encode<Value>(codec: DataCodec<unknown, Value>, value: Value, version: number): Buffer {
  const writer = new KafkaWriter();
  writer.int16(version);
  codec.write(writer, value, version);
  return writer.toBuffer();
}
