import type { Clock } from "../../../base/ports.ts";
import { TailBlocks } from "./tail-blocks.ts";
import { TailRing } from "./tail-ring.ts";
import { type SyncedFrames, TailWindow } from "./tail-window.ts";

/**
 * The share of the cache's memory for frames that are in a segment or in the journal, but still in the buffers in which
 * they were received.
 */
const RECEIVED_SHARE = 1 / 8;
/**
 * The maximum number of `SyncedFrames` that are still in the buffers in which they were received. Without this limit,
 * small frames would be copied much later than large ones.
 */
const RECEIVED_GROUPS_MAX = 128;
/**
 * The age at which such frames are copied. A busy broker collects its new objects about every 100 ms, and an object
 * that outlives two collections is old.
 */
const RECEIVED_MS_MAX = 50;

/**
 * The newest frames of all logs of a broker in memory, within one budget. The oldest frames are removed first,
 * whichever log they belong to. Released frames are removed even if there is room for them (`Log.release`).
 *
 * A received frame stays in the buffer of its network message until it is in a segment or in the journal, and for a
 * short time after that. Followers and consumers nearly always read it during that time. Then the frame is copied to
 * memory that is reused. The reason is that V8 frees short-lived objects cheaply, but must visit its whole heap to free
 * older ones. For tens of megabytes a second that live for half a second, these visits would cost more than the copies.
 *
 * Frames that are not yet in their log's segments stay in memory regardless of the budget, because `LogWriter` reads
 * them from this cache. Their size is limited by the bytes that producers and leaders may have in flight, and by the
 * limits for unwritten entries.
 */
export class TailCache {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #ring: TailRing;
  /** Copies of unwritten entries. */
  readonly #blocks = new TailBlocks();
  readonly #receivedBytesMax: number;
  /** Received frames that are in a segment or in the journal and not copied yet, oldest first. */
  #received: { readonly frames: SyncedFrames; readonly syncedMs: number }[] = [];
  #receivedBytes = 0;
  /** The windows of logs that may have frames in the ring. */
  readonly #copied = new Set<TailWindow>();
  #lap = 0;

  constructor(bytesMax: number, clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
    this.#receivedBytesMax = Math.floor(bytesMax * RECEIVED_SHARE);
    this.#ring = new TailRing(bytesMax - this.#receivedBytesMax);
  }

  /** The size of the frames in memory, without those that are neither in a segment nor in the journal yet. */
  get bytes(): number {
    return this.#ring.usedBytes + this.#blocks.bytes + this.#receivedBytes;
  }

  /** The size of the blocks with copies of unwritten entries. */
  get unwrittenBytes(): number {
    return this.#blocks.bytes;
  }

  /** The number of logs that may have frames in the ring. */
  get copiedLogs(): number {
    return this.#copied.size;
  }

  window(): TailWindow {
    return new TailWindow(this.#ring, this.#blocks, {
      onSynced: (frames) => this.#onSynced(frames),
      onCopied: (window) => this.#copied.add(window),
      onCleared: (window) => this.#copied.delete(window),
    });
  }

  #onSynced(frames: SyncedFrames): void {
    const nowMs = this.#clock.monotonicMs();
    this.#received.push({ frames, syncedMs: nowMs });
    this.#receivedBytes += frames.bytes;
    for (let oldest = this.#received[0]; oldest !== undefined; oldest = this.#received[0]) {
      const isFull = this.#receivedBytes > this.#receivedBytesMax || this.#received.length > RECEIVED_GROUPS_MAX;
      if (!isFull && nowMs - oldest.syncedMs < RECEIVED_MS_MAX) break;
      this.#received.shift();
      this.#receivedBytes -= oldest.frames.bytes;
      oldest.frames.window.copyThrough(oldest.frames.through);
    }
    if (this.#ring.lap !== this.#lap) this.#sweep();
  }

  /** Removes the positions of overwritten frames from the windows of all logs, including idle ones. */
  #sweep(): void {
    this.#lap = this.#ring.lap;
    for (const window of this.#copied) if (!window.forgetOverwritten()) this.#copied.delete(window);
  }
}
