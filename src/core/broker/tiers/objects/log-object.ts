/**
 * The format of an object with entries: their frames as brokers send them, then an `Outline` as JSON, its CRC-32 and
 * its length, each as a little-endian uint32. All replicas make the same bytes from the same range, so any of them can
 * repair an object.
 *
 * An object is not a segment, because each replica has its own segments, and a slow partition must be uploaded before
 * its segment is complete.
 */

import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { ownBuffer } from "../../../../base/own-buffer.ts";
import { EntryKind } from "../../../../base/records/entry-kind.ts";
import { endOffsetOf, type Frame } from "../../../../base/records/frame.ts";
import { frameBytes, writeFrame } from "../../../../base/records/frame-codec.ts";
import type { StoredPart } from "../state/stored-part.ts";
import { tierLimits } from "../tiers-port.ts";

/** Whole frames, which end where the next block begins. */
export interface Block {
  readonly position: number;
  readonly first: number;
  readonly startOffset: number;
  readonly maxTimestampMs: number;
}

export interface Outline {
  readonly version: 1;
  readonly blocks: readonly Block[];
  /** The start and the end of each range of offsets in aborted transactions. */
  readonly aborted: readonly number[];
}

export interface LogObject {
  readonly content: Buffer;
  /** `endedMs` is 0 if the last frame has no time. */
  readonly part: Omit<StoredPart, "name">;
}

const TRAILER_BYTES = 8;

/** Returns undefined for damaged bytes. */
export function readOutline(bytes: Buffer): Outline | undefined {
  const text = bytes.subarray(0, -TRAILER_BYTES);
  return text.length > 0 && bytes.readUInt32LE(text.length) === crc32(text) ? JSON.parse(text.toString()) : undefined;
}

export class LogObjectWriter {
  #content: Buffer;
  #bytes = 0;
  readonly #blocks: (Omit<Block, "maxTimestampMs"> & { maxTimestampMs: number })[] = [];
  readonly #aborted: number[] = [];
  #last: Frame | undefined;

  /** A larger buffer replaces `memory` if the object does not fit. */
  constructor(memory: Buffer) {
    this.#content = memory;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(frame: Frame, isAborted: boolean): void {
    let block = this.#blocks.at(-1);
    if (block === undefined || this.#bytes + frameBytes(frame) - block.position > tierLimits.blockBytes) {
      block = { position: this.#bytes, first: frame.index, startOffset: frame.baseOffset, maxTimestampMs: -1 };
      this.#blocks.push(block);
    }
    if (frame.kind === EntryKind.records)
      block.maxTimestampMs = Math.max(block.maxTimestampMs, frame.batch.maxTimestampMs);
    if (isAborted && this.#aborted.at(-1) === frame.baseOffset)
      this.#aborted[this.#aborted.length - 1] = endOffsetOf(frame);
    else if (isAborted) this.#aborted.push(frame.baseOffset, endOffsetOf(frame));
    this.#reserve(frameBytes(frame));
    this.#bytes = writeFrame(this.#content, this.#bytes, frame);
    this.#last = frame;
  }

  /** At least one frame must have been added. */
  finish(): LogObject {
    const blocks = this.#blocks;
    const bytes = this.#bytes;
    const last = this.#last as Frame;
    const text = Buffer.from(JSON.stringify({ version: 1, blocks, aborted: this.#aborted } satisfies Outline));
    const outlineBytes = text.length + TRAILER_BYTES;
    this.#reserve(outlineBytes);
    const content = this.#content.subarray(0, bytes + outlineBytes);
    content.writeUInt32LE(text.length, content.writeUInt32LE(crc32(text), bytes + text.copy(content, bytes)));
    const { first, startOffset } = blocks[0] as Block;
    const times = {
      maxTimestampMs: Math.max(...blocks.map((block) => block.maxTimestampMs)),
      endedMs: last.acceptedTimeMs,
    };
    const range = { first, last: last.index, startOffset, endOffset: endOffsetOf(last) };
    return { content, part: { level: 0, crc32: crc32(content), ...range, ...times, bytes, objects: 1, outlineBytes } };
  }

  #reserve(bytes: number): void {
    if (this.#bytes + bytes <= this.#content.length) return;
    const larger = ownBuffer(Math.max(this.#bytes + bytes, 2 * this.#content.length));
    this.#content.copy(larger, 0, 0, this.#bytes);
    this.#content = larger;
  }
}
