/**
 * Sends messages without a copy. On the wire, a prefix of five bytes precedes each gRPC message. @grpc/grpc-js 1.14 allocates memory for the prefix and the
 * message, and copies the message into it. Messages from `allocateMessage` already have room for the prefix, and are sent from their own memory. `MessageParts`
 * pass through grpc-js in the place of a buffer, of which it uses only the length, and are written to the HTTP/2 stream one after the other.
 *
 * This module replaces private methods on each side of a call. `test/wire/protobuf/framing.test.ts` fails if a release of grpc-js no longer has these methods. Other
 * users of grpc-js in the same process are not affected.
 */
import type { Writable } from "node:stream";
import type { Channel } from "@grpc/grpc-js";
import compressionFilter from "@grpc/grpc-js/build/src/compression-filter.js";
import serverInterceptors from "@grpc/grpc-js/build/src/server-interceptors.js";
import subchannelCall from "@grpc/grpc-js/build/src/subchannel-call.js";
import { MessageParts, PREFIX_BYTES, type Serialized, type Serializer } from "./message-parts.js";

const messages = new WeakSet<Buffer>();

/** Returns a buffer for one message. The buffer is not zeroed. It must not change after the message was passed to grpc-js. */
export function allocateMessage(bytes: number): Buffer {
  const message = Buffer.allocUnsafe(PREFIX_BYTES + bytes).subarray(PREFIX_BYTES);
  messages.add(message);
  return message;
}

/** Writes the prefix of a message of `length` bytes at the beginning of `frame`. */
export function writePrefix(frame: Buffer, length: number): void {
  // 0 means that the message is not compressed.
  frame[0] = 0;
  frame.writeUInt32BE(length, 1);
}

/** Returns the message with its prefix, without a copy. Returns undefined for a buffer that is not from `allocateMessage`. */
function framed(message: Serialized): Serialized | undefined {
  if (message instanceof MessageParts) return message;
  if (!messages.has(message)) return undefined;
  const frame = Buffer.from(message.buffer, message.byteOffset - PREFIX_BYTES, PREFIX_BYTES + message.length);
  writePrefix(frame, message.length);
  return frame;
}

/** Lets the `write` of an HTTP/2 stream accept `MessageParts`. */
function acceptParts(stream: Writable): void {
  if (Object.hasOwn(stream, "write")) return;
  const write = stream.write.bind(stream);
  stream.write = ((message: Serialized, done: (error?: Error | null) => void): boolean => {
    if (!(message instanceof MessageParts)) return write(message, done);
    const { parts } = message;
    // Without `cork`, the other parts would wait until the first has reached the socket.
    stream.cork();
    for (let at = 0; at < parts.length - 1; at++) write(parts[at]);
    const hasRoom = write(parts.at(-1), done);
    stream.uncork();
    return hasRoom;
  }) as Writable["write"];
}

/** The part of a client's call that writes the prefix of uncompressed messages. */
interface IdentityHandler {
  writeMessage(message: Serialized, compress: boolean): Promise<Serialized>;
}
/** The part of a client's call that writes to the connection. */
interface ClientCall {
  readonly http2Stream: Writable;
  sendMessageWithContext(context: unknown, message: Serialized): void;
}
/** The part of a server's call that serializes messages. */
interface ServerCall {
  readonly stream: Writable;
  readonly handler: { readonly serialize: Serializer<unknown> };
  serializeMessage(value: unknown): Serialized;
}

function sendInPlaceFromClients(): void {
  const filter = new compressionFilter.CompressionFilterFactory(undefined as unknown as Channel, {}).createFilter();
  const identity = Object.getPrototypeOf(Reflect.get(filter, "sendCompression")) as IdentityHandler;
  const copy = identity.writeMessage;
  identity.writeMessage = async function writeMessage(message, compress) {
    return framed(message) ?? (await copy.call(this, message, compress));
  };
  const call = subchannelCall.Http2SubchannelCall.prototype as unknown as ClientCall;
  const send = call.sendMessageWithContext;
  call.sendMessageWithContext = function sendMessageWithContext(this: ClientCall, context, message) {
    if (message instanceof MessageParts) acceptParts(this.http2Stream);
    send.call(this, context, message);
  };
}

function sendInPlaceFromServers(): void {
  const call = serverInterceptors.BaseServerInterceptingCall.prototype as unknown as ServerCall;
  const copy = call.serializeMessage;
  call.serializeMessage = function serializeMessage(this: ServerCall, value) {
    const { handler, stream } = this;
    const message = handler.serialize.inParts?.(value) ?? handler.serialize(value);
    if (message instanceof MessageParts) acceptParts(stream);
    // Each bundle has a copy of this module, so `copy` can be another copy's method, which needs the stream for its own `MessageParts`.
    return framed(message) ?? copy.call({ stream, handler: { serialize: () => message } } as unknown as ServerCall, value);
  };
}

sendInPlaceFromClients();
sendInPlaceFromServers();
