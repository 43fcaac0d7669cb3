import { KIB } from "../../base/limits.js";

/** The five bytes that precede each gRPC message on the wire. */
export const PREFIX_BYTES = 5;

/** From this size on, a further part costs less than a copy. */
const SHARED_BYTES_MIN = 32 * KIB;
/** A message that waits for a slow receiver keeps the whole memory of its parts alive. That memory is at most this many times their size. */
const MEMORY_FACTOR_MAX = 16;

/** Whether a message refers to these bytes instead of copying them. */
export const isWorthSharing = (bytes: Uint8Array): boolean => bytes.length >= SHARED_BYTES_MIN && bytes.length * MEMORY_FACTOR_MAX >= bytes.buffer.byteLength;

/**
 * A serialized message whose large fields were not copied. They must never change, because the socket reads them later. `framing.ts` lets grpc-js send such a
 * message.
 */
export class MessageParts {
  /** The bytes on the wire, beginning with gRPC's prefix. */
  readonly parts: readonly Uint8Array[];
  /** The size of the message without the prefix. */
  readonly length: number;

  constructor(parts: readonly Uint8Array[], length: number) {
    this.parts = parts;
    this.length = length;
  }
}

export type Serialized = Buffer | MessageParts;

/** Returns a message as one buffer, without the prefix. */
export const joined = (message: Serialized): Buffer => (message instanceof MessageParts ? Buffer.concat(message.parts).subarray(PREFIX_BYTES) : message);

/** Serializes messages. A real network prefers `inParts`. All other callers get one buffer. */
export interface Serializer<Message> {
  (message: Message): Buffer;
  readonly inParts?: (message: Message) => Serialized;
}

export const serializerInParts = <Message>(inParts: (message: Message) => Serialized): Serializer<Message> =>
  Object.assign((message: Message) => joined(inParts(message)), { inParts });
