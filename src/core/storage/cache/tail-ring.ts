import { assert } from "../../../base/assert.ts";
import { ownBuffer } from "../../../base/own-buffer.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import type { Frame } from "../../../base/records/frame.ts";
import { type FrameHeader, frameBytes, writeFrame, writeFrameOutline } from "../../../base/records/frame-codec.ts";
import type { ReadDetail } from "../log.ts";
import { copyOfFrameAt, headerAt } from "./frame-memory.ts";

/**
 * A ring buffer of frames, allocated once. New frames overwrite the oldest ones. Positions always rise and are never
 * used again, so `holds` can tell whether the frame at a position still exists.
 */
export class TailRing {
  readonly bytes: number;
  #memory: Buffer | undefined;
  /** The position after the newest frame, counted in bytes over all laps. */
  #head = 0;

  constructor(bytes: number) {
    this.bytes = bytes;
  }

  /**
   * The part of the buffer that contains frames. The rest takes no memory, because the operating system provides memory
   * only for pages that were written.
   */
  get usedBytes(): number {
    return Math.min(this.#head, this.bytes);
  }

  /** The number of times that writing has returned to the start of the buffer. */
  get lap(): number {
    return Math.floor(this.#head / this.bytes);
  }

  holds(position: number): boolean {
    return position >= this.#head - this.bytes;
  }

  /**
   * Copies a frame into the buffer and returns its position, or undefined if the frame is larger than the buffer. An
   * outline must be read as an outline.
   */
  put(frame: Frame, detail: ReadDetail): number | undefined {
    const isOmitted = detail === "outline" && frame.kind === EntryKind.records;
    const bytes = frameBytes(frame) - (isOmitted ? frame.body.length : 0);
    if (bytes > this.bytes) return undefined;
    this.#memory ??= ownBuffer(this.bytes);
    const left = this.bytes - (this.#head % this.bytes);
    if (bytes > left) this.#head += left;
    const position = this.#head;
    (isOmitted ? writeFrameOutline : writeFrame)(this.#memory, position % this.bytes, frame);
    this.#head += bytes;
    return position;
  }

  header(position: number): FrameHeader {
    return headerAt(this.#memoryOf(position), position % this.bytes);
  }

  frame(position: number, detail: ReadDetail = "whole"): Frame {
    return copyOfFrameAt(this.#memoryOf(position), position % this.bytes, detail);
  }

  #memoryOf(position: number): Buffer {
    assert(this.#memory !== undefined && this.holds(position), "an overwritten frame is not read");
    return this.#memory;
  }
}
