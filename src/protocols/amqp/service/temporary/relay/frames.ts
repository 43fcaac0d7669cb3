/**
 * The bytes of a link. A frame has two lengths of 32 bits, JSON of the first length, and the headers and bodies of its
 * messages, which have the second length. Frames are cut into chunks at any place.
 */
import { ByteQueue } from "../../../../../base/algorithms/byte-queue.ts";
import { QuireError } from "../../../../../base/errors.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import type { Envelope, PackedMessage } from "../queue/packed-message.ts";

export interface Frame {
  /** Positive for a request, its negative for the answer, and 0 for a note without an answer. */
  readonly id: number;
  readonly content: unknown;
  readonly messages: readonly PackedMessage[];
}

/** The length of absent headers is -1. */
type Layout = readonly [envelope: Envelope, headersBytes: number, bodyBytes: number];

const PREFIX_BYTES = 8;

const bytesOf = (layouts: readonly Layout[]): number =>
  layouts.reduce((sum, [, headersBytes, bodyBytes]) => sum + Math.max(0, headersBytes) + bodyBytes, 0);

export function writeFrame(target: ByteQueue, { id, content, messages }: Frame): void {
  const layouts = messages.map(({ envelope, headers, body }): Layout => [envelope, headers?.length ?? -1, body.length]);
  const json = JSON.stringify([id, content, layouts]);
  const head = Buffer.allocUnsafe(PREFIX_BYTES + Buffer.byteLength(json));
  head.writeUInt32BE(head.write(json, PREFIX_BYTES), 0);
  head.writeUInt32BE(bytesOf(layouts), 4);
  target.push(head);
  for (const { headers, body } of messages) {
    if (headers !== undefined) target.push(headers);
    target.push(body);
  }
}

export class FrameReader {
  readonly #bytes = new ByteQueue();
  /** The lengths of the frame that has begun. */
  #begun: { readonly jsonBytes: number; readonly messageBytes: number } | undefined;

  push(chunk: Buffer): void {
    this.#bytes.push(chunk);
  }

  /** Returns undefined until a whole frame has arrived. @throws QuireError INVALID_FIELD */
  next(): Frame | undefined {
    const bytes = this.#bytes;
    if (this.#begun === undefined) {
      if (bytes.length < PREFIX_BYTES) return undefined;
      const prefix = bytes.take(PREFIX_BYTES);
      this.#begun = { jsonBytes: prefix.readUInt32BE(0), messageBytes: prefix.readUInt32BE(4) };
    }
    const { jsonBytes, messageBytes } = this.#begun;
    const size = jsonBytes + messageBytes;
    if (size > temporaryLimits.linkBytes)
      throw new QuireError("INVALID_FIELD", `a frame has ${size} bytes; the limit is ${temporaryLimits.linkBytes}`);
    if (bytes.length < size) return undefined;
    this.#begun = undefined;
    const [id, content, layouts] = readHead(bytes.take(jsonBytes), messageBytes);
    const messages = layouts.map(([envelope, headersBytes, bodyBytes]) => ({
      envelope,
      headers: headersBytes < 0 ? undefined : bytes.take(headersBytes),
      body: bytes.take(bodyBytes),
    }));
    return { id, content, messages };
  }
}

const isLayout = (layout: unknown): boolean =>
  Array.isArray(layout) && Number.isInteger(layout[1]) && Number.isInteger(layout[2]) && layout[2] >= 0;

/** Checks the lengths, because a wrong one would give a message the bytes of another. */
function readHead(
  json: Buffer,
  messageBytes: number,
): readonly [id: number, content: unknown, layouts: readonly Layout[]] {
  let head: unknown;
  try {
    head = JSON.parse(json.toString());
  } catch (cause) {
    throw new QuireError("INVALID_FIELD", "a frame does not begin with JSON", { cause });
  }
  const [id, content, layouts] = Array.isArray(head) ? head : [];
  if (Number.isInteger(id) && Array.isArray(layouts) && layouts.every(isLayout) && bytesOf(layouts) === messageBytes)
    return [id, content, layouts];
  throw new QuireError(
    "INVALID_FIELD",
    `a frame lacks its id, or the lengths of its messages do not add up to ${messageBytes} bytes`,
  );
}
