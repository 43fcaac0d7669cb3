/** A short way through grpc-js for the small messages of a stream. */
import { PREFIX_BYTES } from "../channel-options.js";

/** The value of `readState` between two messages. */
const BETWEEN_MESSAGES = 0;

/**
 * The private parts of a call of grpc-js that this module uses. `test/wire/server/take-whole-message.test.ts` fails if
 * a release of grpc-js no longer has them.
 */
export interface ReadingCall {
  readonly handler: { readonly type: string; deserialize(bytes: Buffer): unknown };
  readonly decoder: { readonly readState: number };
  /** The messages that have arrived and were not passed on. */
  readonly readQueue: readonly unknown[];
  readonly listener: { onReceiveMessage(message: unknown): void } | null;
  readonly maxReceiveMessageSize: number;
  isReadPending: boolean;
  checkCancelled(): boolean;
}

/**
 * Passes a chunk to the handler of a bidirectional stream, if the handler waits for a message and the chunk is exactly
 * one, without compression. Otherwise returns false and changes nothing.
 *
 * For each message, grpc-js 1.14 makes several slices and promises, and pauses and resumes the HTTP/2 stream. Here the
 * stream flows on. If the handler wants no further message, the next one goes through grpc-js, which then pauses.
 */
export function takeWholeMessage(call: ReadingCall, chunk: Buffer): boolean {
  const { handler, listener } = call;
  const bytes = chunk.length - PREFIX_BYTES;
  const isAwaited = call.isReadPending && call.readQueue.length === 0 && call.decoder.readState === BETWEEN_MESSAGES;
  if (!isAwaited || listener === null || handler.type !== "bidi" || call.checkCancelled()) return false;
  if (bytes < 0 || bytes > call.maxReceiveMessageSize || chunk[0] !== 0 || chunk.readUInt32BE(1) !== bytes)
    return false;
  // A slice would keep the whole read of the socket in memory, or lose its bytes to `readLargeMessages`.
  const content = Buffer.allocUnsafe(bytes);
  chunk.copy(content, 0, PREFIX_BYTES);
  let message: unknown;
  try {
    message = handler.deserialize(content);
  } catch {
    // grpc-js fails in the same way, and answers with its usual status.
    return false;
  }
  call.isReadPending = false;
  listener.onReceiveMessage(message);
  return true;
}
