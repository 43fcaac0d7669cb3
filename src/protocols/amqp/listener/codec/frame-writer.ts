import { KIB } from "../../../../base/limits.ts";
import { headerFrameBytes } from "../../model/message-bytes.ts";
import { writeContentHeader } from "./content-header.ts";
import { FRAME_END, FRAME_HEAD_BYTES, FRAME_OVERHEAD_BYTES, FrameType } from "./frames.ts";
import { methodBytesMax, writeMethod } from "./method-codec.ts";
import type { Content, ContentMethod, Method } from "./methods.ts";
import { shortstrBytesMax } from "./write-fields.ts";

/**
 * A larger body becomes a part of its own, because that is cheaper than a copy. It is below the smallest `frameMax`, so
 * a copied body fits one frame.
 */
const COPIED_BYTES_MAX = 4_000;
const BUFFER_BYTES_MIN = 256;
const BUFFER_BYTES_MAX = 64 * KIB;
const NO_BYTES: Buffer = Buffer.alloc(0);

/**
 * Encodes frames into few buffers. It keeps no memory after `take`, because most connections are idle. A value that
 * cannot be encoded leaves no bytes behind.
 */
export class FrameWriter {
  frameMax: number;
  #parts: Buffer[] = [];
  #partsBytes = 0;
  #buffer = NO_BYTES;
  /** The bytes of `#buffer` that are in no part yet. */
  #start = 0;
  #at = 0;

  constructor(frameMax: number) {
    this.frameMax = frameMax;
  }

  get bytes(): number {
    return this.#partsBytes + this.#at - this.#start;
  }

  raw(bytes: Buffer): void {
    this.#cut();
    this.#add(bytes);
  }

  heartbeat(): void {
    this.#reserve(FRAME_OVERHEAD_BYTES);
    this.#at = this.#frame(FrameType.heartbeat, 0, this.#at, this.#at + FRAME_HEAD_BYTES);
  }

  method(channel: number, method: Method): void {
    this.#reserve(FRAME_OVERHEAD_BYTES + methodBytesMax(method));
    this.#at = this.#methodFrame(channel, method);
  }

  content(channel: number, method: ContentMethod, { properties, body }: Content): void {
    const copied = body.length <= COPIED_BYTES_MAX ? body.length : 0;
    this.#reserve(
      2 * FRAME_OVERHEAD_BYTES + methodBytesMax(method) + headerFrameBytes(properties, shortstrBytesMax) + copied,
    );
    const buffer = this.#buffer;
    const headerAt = this.#methodFrame(channel, method);
    const bodyAt = this.#frame(
      FrameType.header,
      channel,
      headerAt,
      writeContentHeader(buffer, headerAt + FRAME_HEAD_BYTES, properties, body.length),
    );
    this.#at = bodyAt;
    if (copied === 0) return this.#largeBody(channel, body);
    buffer.set(body, bodyAt + FRAME_HEAD_BYTES);
    this.#at = this.#frame(FrameType.body, channel, bodyAt, bodyAt + FRAME_HEAD_BYTES + copied);
  }

  take(): Buffer[] {
    this.#cut();
    const parts = this.#parts;
    this.#parts = [];
    this.#buffer = NO_BYTES;
    this.#partsBytes = this.#start = this.#at = 0;
    return parts;
  }

  #largeBody(channel: number, body: Buffer): void {
    const step = this.frameMax - FRAME_OVERHEAD_BYTES;
    for (let at = 0; at < body.length; at += step) {
      const piece = body.subarray(at, at + step);
      this.#reserve(FRAME_OVERHEAD_BYTES);
      this.#at = this.#head(FrameType.body, channel, this.#at, piece.length);
      this.raw(piece);
      this.#at = this.#buffer.writeUInt8(FRAME_END, this.#at);
    }
  }

  #methodFrame(channel: number, method: Method): number {
    return this.#frame(
      FrameType.method,
      channel,
      this.#at,
      writeMethod(this.#buffer, this.#at + FRAME_HEAD_BYTES, method),
    );
  }

  /** Frames the payload that ends at `end`, and returns the position after the frame. */
  #frame(type: number, channel: number, start: number, end: number): number {
    this.#head(type, channel, start, end - start - FRAME_HEAD_BYTES);
    return this.#buffer.writeUInt8(FRAME_END, end);
  }

  #head(type: number, channel: number, start: number, size: number): number {
    const buffer = this.#buffer;
    return buffer.writeUInt32BE(size, buffer.writeUInt16BE(channel, buffer.writeUInt8(type, start)));
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#buffer.length) return;
    this.#cut();
    this.#buffer = Buffer.allocUnsafe(
      Math.max(bytes, BUFFER_BYTES_MIN, Math.min(4 * this.#buffer.length, BUFFER_BYTES_MAX)),
    );
    this.#start = this.#at = 0;
  }

  #cut(): void {
    if (this.#at > this.#start) this.#add(this.#buffer.subarray(this.#start, this.#at));
    this.#start = this.#at;
  }

  #add(part: Buffer): void {
    this.#parts.push(part);
    this.#partsBytes += part.length;
  }
}
