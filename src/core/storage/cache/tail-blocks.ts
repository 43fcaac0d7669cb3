import { assert } from "../../../base/assert.ts";
import { KIB } from "../../../base/limits.ts";
import { ownBuffer } from "../../../base/own-buffer.ts";
import type { Frame } from "../../../base/records/frame.ts";
import { type FrameHeader, frameBytes, writeFrame } from "../../../base/records/frame-codec.ts";
import type { ReadDetail } from "../log.ts";
import { copyOfFrameAt, headerAt } from "./frame-memory.ts";

const BLOCK_BYTES = 512 * KIB;
/**
 * The maximum number of free blocks that are kept for reuse. Without a maximum, the memory that a burst has needed
 * would never be freed.
 */
const SPARE_MAX = 4;

interface Block {
  readonly memory: Buffer;
  /** The number of frames in the block that are not released yet. */
  frames: number;
}

/**
 * Memory for frames that must stay until they are released, however long that takes. Many frames share a block, so that
 * V8 visits a few large blocks instead of tens of thousands of objects when it collects its whole heap. A block becomes
 * free when all its frames are released and new frames go to a later block. Few blocks are partly empty, because logs
 * release frames in about the order in which they were added.
 */
export class TailBlocks {
  readonly #blocks = new Map<number, Block>();
  readonly #spare: Buffer[] = [];
  /** The position after the newest frame, counted in bytes over all blocks that ever existed. */
  #head = 0;

  /** The size of all blocks in use. */
  get bytes(): number {
    return this.#blocks.size * BLOCK_BYTES;
  }

  /** Copies a frame into a block and returns its position, or undefined if the frame is larger than a block. */
  put(frame: Frame): number | undefined {
    const bytes = frameBytes(frame);
    if (bytes > BLOCK_BYTES) return undefined;
    const left = BLOCK_BYTES - (this.#head % BLOCK_BYTES);
    if (bytes > left) this.#skip(left);
    const position = this.#head;
    const number = Math.floor(position / BLOCK_BYTES);
    const block = this.#blocks.getOrInsertComputed(number, () => ({
      memory: this.#spare.pop() ?? ownBuffer(BLOCK_BYTES),
      frames: 0,
    }));
    writeFrame(block.memory, position % BLOCK_BYTES, frame);
    block.frames += 1;
    this.#head += bytes;
    return position;
  }

  header(position: number): FrameHeader {
    return headerAt(this.#blockOf(position).memory, position % BLOCK_BYTES);
  }

  frame(position: number, detail: ReadDetail = "whole"): Frame {
    return copyOfFrameAt(this.#blockOf(position).memory, position % BLOCK_BYTES, detail);
  }

  /** Releases a frame, which must not be read again. */
  release(position: number): void {
    const block = this.#blockOf(position);
    block.frames -= 1;
    const number = Math.floor(position / BLOCK_BYTES);
    if (block.frames > 0 || number === Math.floor(this.#head / BLOCK_BYTES)) return;
    this.#free(number, block);
  }

  #skip(left: number): void {
    const number = Math.floor(this.#head / BLOCK_BYTES);
    const block = this.#blocks.get(number);
    this.#head += left;
    if (block?.frames === 0) this.#free(number, block);
  }

  #free(number: number, { memory }: Block): void {
    this.#blocks.delete(number);
    if (this.#spare.length < SPARE_MAX) this.#spare.push(memory);
  }

  #blockOf(position: number): Block {
    const block = this.#blocks.get(Math.floor(position / BLOCK_BYTES));
    assert(block !== undefined, "a released frame is not read");
    return block;
  }
}
