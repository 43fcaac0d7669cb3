/** Makes a stream of large messages cheaper for the server that receives it. */
import type { ServerHttp2Stream } from "node:http2";
import type { Readable } from "node:stream";
import { KIB } from "../../base/limits.ts";

/** Smaller buffers cost the collector less than their transfer costs. */
const FREED_BYTES_MIN = 32 * KIB;

/**
 * The private layers of a call of grpc-js. `test/wire/server/read-large-messages.test.ts` fails if a release no longer
 * has them.
 */
interface Layer {
  readonly call?: Layer;
  readonly nextCall?: Layer;
  readonly stream?: ServerHttp2Stream;
  readonly decoder?: Decoder;
}

interface Decoder {
  readonly readMessageRemaining: number;
  /** Keeps slices of the chunks until their message is complete, and then returns a copy. */
  write(chunk: Buffer): Buffer[];
}

/**
 * Call it only after the caller has logged in, because `UnfinishedRequests` counts the chunks until then. Does nothing
 * to a call that lacks the private parts.
 *
 * The method must have no `contentPath`, because `LargeRequests` needs to see every chunk.
 */
export function readLargeMessages(call: Readable): void {
  let layer = call as Layer | undefined;
  while (layer !== undefined && layer.decoder === undefined) layer = layer.nextCall ?? layer.call;
  const { stream, decoder } = layer ?? {};
  if (stream === undefined || decoder === undefined) return;
  skipStreamEvents(stream, decoder);
  freeReadBuffers(stream, decoder);
}

/**
 * Passes the chunks in the middle of a message straight to the decoder, which only collects them. HTTP/2 delivers 64
 * chunks for each MiB, and a stream of Node spends an event and a tick on each. The first and the last chunk of a
 * message take the ordinary way, so limits and pauses work as before.
 */
function skipStreamEvents(stream: ServerHttp2Stream, decoder: Decoder): void {
  const { push } = stream;
  stream.push = (chunk: Buffer | null) => {
    const isInside = chunk !== null && chunk.length < decoder.readMessageRemaining;
    // A chunk must not overtake those that wait in the stream.
    if (!isInside || stream.readableFlowing !== true || stream.readableLength > 0) return push.call(stream, chunk);
    decoder.write(chunk);
    return true;
  };
}

/**
 * Frees the memory of the chunks as soon as the decoder has copied their message.
 *
 * Node allocates 64 KiB for each read from a socket, and V8 collects new objects after every 32 MiB of buffers. The
 * more often it does, the more batches are in flight during two collections in a row, and those make it mark the whole
 * heap. Freed memory does not count.
 *
 * Nothing may keep a slice of a chunk beyond the end of its message.
 */
function freeReadBuffers(stream: ServerHttp2Stream, decoder: Decoder): void {
  // The first detachment in a process discards all optimized code that uses buffers, so it should happen early.
  free([new ArrayBuffer(1)]);
  const { write } = decoder;
  /** The memory of the newest chunk. Node and the next message may still need it. */
  let current: ArrayBufferLike | undefined;
  let passed: ArrayBuffer[] = [];
  decoder.write = (chunk) => {
    const { buffer } = chunk;
    if (buffer !== current && current instanceof ArrayBuffer && current.byteLength >= FREED_BYTES_MIN)
      passed.push(current);
    current = buffer;
    const messages = write.call(decoder, chunk);
    if (messages.length === 0) return messages;
    // A later release of grpc-js might return slices instead of copies.
    if (messages.some((message) => message.buffer === buffer)) decoder.write = write;
    if (passed.length === 0) return messages;
    // One read has the chunks of all streams of a connection, so there must never have been another stream.
    if (stream.session?.state.lastProcStreamID === 1) free(passed);
    passed = [];
    return messages;
  };
}

/**
 * Detaches the buffers and drops their memory. A forgotten view is then empty, so it can never show the bytes of
 * another message.
 */
function free(buffers: readonly ArrayBuffer[]): void {
  for (const buffer of buffers) buffer.transfer(0);
}
