import { Fifo } from "../../../base/algorithms/fifo.ts";
import { assert } from "../../../base/assert.ts";
import { indexPlus, type LogIndex, logIndex } from "../../../base/ids.ts";
import { KIB } from "../../../base/limits.ts";
import type { Frame } from "../../../base/records/frame.ts";
import { type FrameHeader, frameBytes } from "../../../base/records/frame-codec.ts";
import type { ReadDetail } from "../log.ts";
import type { TailBlocks } from "./tail-blocks.ts";
import type { TailRing } from "./tail-ring.ts";

/**
 * Written frames of this total size lose their released bodies at once. Smaller ones wait, because most are released
 * whole before they are copied.
 */
const OUTLINED_BYTES_MIN = 64 * KIB;

/** The fields of a frame that are needed for searches. They can be read without copying the body. */
export type TailEntry = Pick<Frame, "index" | "kind" | "baseOffset" | "offsetSpan" | "batch">;

/** Frames of one log that were added to its segments or to the journal together. */
export interface SyncedFrames {
  readonly window: TailWindow;
  readonly through: LogIndex;
  readonly bytes: number;
}

interface TailWindowCallbacks {
  /** Called when received frames are in a segment or in the journal and may be copied. */
  onSynced(frames: SyncedFrames): void;
  /** Called when the window has copied frames to the ring. */
  onCopied(window: TailWindow): void;
  onCleared(window: TailWindow): void;
}

/**
 * The frames of one log that are in memory, without a gap up to the last appended frame. The oldest ones are in the
 * log's segments and were copied to the `TailRing`. After them come unwritten entries, which were copied to
 * `TailBlocks`. The newest frames are still in the buffers in which they were received.
 */
export class TailWindow {
  readonly #ring: TailRing;
  readonly #blocks: TailBlocks;
  readonly #callbacks: TailWindowCallbacks;
  /** Positions of frames in the ring, oldest first. The oldest of these frames may already be overwritten. */
  readonly #written = new IndexedQueue<number>();
  /** Positions of unwritten entries in the blocks. */
  readonly #unwritten = new IndexedQueue<number>();
  readonly #received = new IndexedQueue<Frame>();
  #writtenIndex = logIndex(0);
  #journaledIndex = logIndex(0);
  #releasedIndex = logIndex(0);
  /** Through this log index, the ring has only outlines. */
  #outlinedIndex = logIndex(0);

  constructor(ring: TailRing, blocks: TailBlocks, callbacks: TailWindowCallbacks) {
    this.#ring = ring;
    this.#blocks = blocks;
    this.#callbacks = callbacks;
  }

  get size(): number {
    this.forgetOverwritten();
    return this.#written.size + this.#unwritten.size + this.#received.size;
  }

  /** The number of stored positions in the ring, including those of overwritten frames. */
  get positions(): number {
    return this.#written.size;
  }

  get oldest(): TailEntry | undefined {
    this.forgetOverwritten();
    const oldest = [this.#written, this.#unwritten, this.#received].find((queue) => queue.size > 0);
    return oldest && this.entry(oldest.first);
  }

  /** The last log index in the log's segments. Frames through this index may be removed from memory. */
  set writtenIndex(index: LogIndex) {
    const before = later(this.#writtenIndex, this.#journaledIndex);
    this.#writtenIndex = index;
    this.#dropReleased();
    while (this.#unwritten.size > 0 && this.#unwritten.first <= index) {
      const position = this.#unwritten.shift() as number;
      this.#copyToRing(this.#blocks.frame(position));
      this.#blocks.release(position);
    }
    this.#onSynced(before, index);
  }

  /**
   * The log index of this log's last entry in the journal. Frames through this index may be copied. They must stay in
   * memory until they are in the log's segments.
   */
  set journaledIndex(index: LogIndex) {
    const before = later(this.#writtenIndex, this.#journaledIndex);
    this.#journaledIndex = index;
    this.#onSynced(before, index);
  }

  /** Removes the frames through this index from memory as soon as they are in the log's segments. */
  release(through: LogIndex): void {
    if (through <= this.#releasedIndex) return;
    this.#releasedIndex = through;
    this.#dropReleased();
  }

  /**
   * Allows the window to keep only the outlines of the frames through this index once they are in the log's segments.
   */
  releaseBodies(through: LogIndex): void {
    this.#outlinedIndex = later(this.#outlinedIndex, through);
  }

  push(frame: Frame): void {
    this.#received.push(frame.index, frame);
  }

  get(index: LogIndex, detail: ReadDetail = "whole"): Frame | undefined {
    const received = this.#received.get(index);
    if (received !== undefined) return received;
    const unwritten = this.#unwritten.get(index);
    if (unwritten !== undefined) return this.#blocks.frame(unwritten, detail);
    const written = this.#written.get(index);
    if (written === undefined || !this.#ring.holds(written) || (detail === "whole" && index <= this.#outlinedIndex))
      return undefined;
    const frame = this.#ring.frame(written, detail);
    assert(frame.index === index, "a position in the ring belongs to one frame");
    return frame;
  }

  /** Returns a frame without copying its body, or undefined if the frame is not in memory. */
  entry(index: LogIndex): TailEntry | undefined {
    return this.#received.get(index) ?? this.#copiedHeader(index);
  }

  /** Returns the size of a frame, or undefined if the frame is not in memory. */
  bytesOf(index: LogIndex): number | undefined {
    const received = this.#received.get(index);
    return received === undefined ? this.#copiedHeader(index)?.bytes : frameBytes(received);
  }

  /**
   * Returns the frames from `from` through `through` that fit into `bytesMax`, but at least one. Returns undefined if
   * the first frame is not in memory.
   */
  read(from: LogIndex, through: LogIndex, bytesMax: number, detail: ReadDetail = "whole"): Frame[] | undefined {
    const first = this.get(from, detail);
    if (first === undefined) return undefined;
    const found = [first];
    let bytes = frameBytes(first) + (first.omittedBytes ?? 0);
    for (let index = indexPlus(from, 1); index <= through; index = indexPlus(index, 1)) {
      bytes += this.bytesOf(index) ?? Number.POSITIVE_INFINITY;
      const frame = bytes > bytesMax ? undefined : this.get(index, detail);
      if (frame === undefined) break;
      found.push(frame);
    }
    return found;
  }

  /** Removes the frame at `from` and all later ones. */
  cut(from: LogIndex): void {
    const before = indexPlus(from, -1);
    if (this.#writtenIndex > before) this.#writtenIndex = before;
    if (this.#journaledIndex > before) this.#journaledIndex = before;
    if (this.#releasedIndex > before) this.#releasedIndex = before;
    if (this.#outlinedIndex > before) this.#outlinedIndex = before;
    this.#received.cut(from);
    for (const position of this.#unwritten.cut(from)) this.#blocks.release(position);
    this.#written.cut(from);
  }

  clear(): void {
    this.cut(logIndex(1));
    this.#callbacks.onCleared(this);
  }

  /**
   * Copies the received frames through this index that are in a segment or in the journal, so that the buffers of their
   * network messages can be freed.
   */
  copyThrough(through: LogIndex): void {
    while (this.#received.size > 0 && this.#received.first <= through) {
      const frame = this.#received.get(this.#received.first) as Frame;
      if (frame.index <= this.#writtenIndex) this.#copyToRing(frame);
      else if (frame.index > this.#journaledIndex) return;
      else {
        const position = this.#blocks.put(frame);
        if (position === undefined) return;
        this.#unwritten.push(frame.index, position);
      }
      this.#received.shift();
    }
  }

  /** Removes the positions of overwritten frames. Returns whether the ring still contains frames of this log. */
  forgetOverwritten(): boolean {
    for (;;) {
      const position = this.#written.get(this.#written.first);
      if (position === undefined) return false;
      if (this.#ring.holds(position)) return true;
      this.#written.shift();
    }
  }

  /**
   * Copies a frame to the ring. If the frame is larger than the ring, it is removed from memory together with all
   * earlier frames, because the window must have no gap.
   */
  #copyToRing(frame: Frame): void {
    const position = this.#ring.put(frame, frame.index <= this.#outlinedIndex ? "outline" : "whole");
    if (position === undefined) this.#written.clear();
    else this.#written.push(frame.index, position);
    if (this.forgetOverwritten()) this.#callbacks.onCopied(this);
  }

  /** Reports that the frames after `before` through `index` are in a segment or in the journal. */
  #onSynced(before: LogIndex, index: LogIndex): void {
    if (this.#received.size === 0) return;
    let bytes = 0;
    for (let i = later(indexPlus(before, 1), this.#received.first); i <= index; i = indexPlus(i, 1))
      bytes += this.bytesOf(i) ?? 0;
    if (bytes >= OUTLINED_BYTES_MIN && index <= Math.min(this.#outlinedIndex, this.#writtenIndex))
      this.copyThrough(index);
    else if (bytes > 0) this.#callbacks.onSynced({ window: this, through: index, bytes });
  }

  #copiedHeader(index: LogIndex): FrameHeader | undefined {
    const unwritten = this.#unwritten.get(index);
    if (unwritten !== undefined) return this.#blocks.header(unwritten);
    const written = this.#written.get(index);
    return written === undefined || !this.#ring.holds(written) ? undefined : this.#ring.header(written);
  }

  #dropReleased(): void {
    while (this.#written.size > 0 && this.#written.first <= this.#releasedIndex) this.#written.shift();
    const droppable = this.#releasedIndex < this.#writtenIndex ? this.#releasedIndex : this.#writtenIndex;
    if (this.#written.size > 0) return;
    while (this.#unwritten.size > 0 && this.#unwritten.first <= droppable)
      this.#blocks.release(this.#unwritten.shift() as number);
    if (this.#unwritten.size > 0) return;
    while (this.#received.size > 0 && this.#received.first <= droppable) this.#received.shift();
  }
}

const later = (a: LogIndex, b: LogIndex): LogIndex => (a > b ? a : b);

/** A queue of values for consecutive log indexes. Values are added at the end, and removed at either end. */
class IndexedQueue<Value> {
  readonly #values = new Fifo<Value>();
  #first: LogIndex = logIndex(0);

  get size(): number {
    return this.#values.size;
  }

  /** The log index of the oldest value. Meaningless if the queue is empty. */
  get first(): LogIndex {
    return this.#first;
  }

  get(index: LogIndex): Value | undefined {
    return this.#values.at(index - this.#first);
  }

  push(index: LogIndex, value: Value): void {
    if (this.size === 0) this.#first = index;
    assert(index === this.#first + this.size, "the frames of a log in memory have no gap");
    this.#values.push(value);
  }

  shift(): Value | undefined {
    this.#first = indexPlus(this.#first, 1);
    return this.#values.shift();
  }

  /** Removes the value at `from` and all later ones. Returns them, newest first. */
  cut(from: LogIndex): Value[] {
    const cut: Value[] = [];
    while (this.size > 0 && this.#first + this.size > from) cut.push(this.#values.pop() as Value);
    return cut;
  }

  clear(): void {
    this.#values.clear();
  }
}
