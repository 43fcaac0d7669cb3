/** Sends the messages of a client's stream without a copy. */
import type { Writable } from "node:stream";
import { KIB } from "../../base/limits.ts";
import { PREFIX_BYTES } from "../channel-options.ts";

/** Below this size, a copy behind the prefix costs less than a further write. */
const JOINED_BYTES_MAX = 4 * KIB;

/**
 * Writes one serialized message, whose parts must never change. Calls `done` when the connection has taken the message,
 * or has failed.
 */
export type WriteParts = (parts: readonly Uint8Array[], done: (error?: Error | null) => void) => void;

/** The layers of a call of grpc-js. `test/wire/channel/parts-writer.test.ts` fails if a release no longer has them. */
interface Layer {
  readonly call?: Layer;
  readonly child?: Layer | null;
  readonly underlyingCalls?: readonly Layer[];
  readonly http2Stream?: Writable;
}

export function bytesOfParts(parts: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const part of parts) bytes += part.length;
  return bytes;
}

/** Joins the parts, and writes them like any other message. The serializer of `call` must pass bytes on unchanged. */
export const joiningWriter =
  (call: Writable): WriteParts =>
  (parts, done) =>
    call.write(parts.length === 1 && Buffer.isBuffer(parts[0]) ? parts[0] : Buffer.concat(parts), done);

/**
 * Passes the parts to the HTTP/2 stream of `call`. grpc-js takes only a joined message, copies it behind its prefix,
 * and passes on one message in a turn of the event loop. A call without such a stream gets a `joiningWriter`.
 *
 * The server must have answered all earlier messages, which could otherwise be overtaken, and all later ones must use
 * this writer. The call must have neither retries nor compression.
 */
export function partsWriter(call: Writable): WriteParts {
  const stream = http2StreamOf(call as Layer);
  if (stream === undefined) return joiningWriter(call);
  return (parts, done) => {
    // Node can crash if the callback of a write acts on its stream (nodejs/node issue 49147).
    const written = (error?: Error | null): void => process.nextTick(done, error);
    const bytes = bytesOfParts(parts);
    const isJoined = bytes <= JOINED_BYTES_MAX;
    const head = Buffer.allocUnsafe(PREFIX_BYTES + (isJoined ? bytes : 0));
    let at = head.writeUInt32BE(bytes, head.writeUInt8(0));
    if (isJoined) {
      for (const part of parts) {
        head.set(part, at);
        at += part.length;
      }
      return void stream.write(head, written);
    }
    stream.cork();
    stream.write(head);
    for (const [index, part] of parts.entries()) stream.write(part, index === parts.length - 1 ? written : undefined);
    stream.uncork();
  };
}

function http2StreamOf(layer: Layer | null | undefined): Writable | undefined {
  if (layer === undefined || layer === null) return undefined;
  return layer.http2Stream ?? http2StreamOf(layer.call ?? layer.child ?? layer.underlyingCalls?.at(-1));
}
