import type { QuireError } from "../../../../base/errors.ts";
import type { Offset } from "../../../../base/ids.ts";
import { BatchWindow } from "./batch-window.ts";
import type { FeedMemory } from "./feed-memory.ts";
import { followLimits } from "./follow-limits.ts";
import { LeaderRead, type LeaderReadParts } from "./leader-read.ts";
import { bodyBytesOf, type FeedTarget, type ReadBatches } from "./partition-read.ts";

export interface FeedOptions {
  readonly parts: LeaderReadParts;
  readonly memory: FeedMemory;
  readonly at: FeedTarget;
  readonly start: Offset;
  /** Undefined if it is not known yet. */
  readonly readableOffset: Offset | undefined;
  /** The feeds of the same partition, oldest first. The feed is in this set until it is closed. */
  readonly siblings: Set<Feed>;
}

/**
 * One read of a partition, and a window of its newest batches for any number of readers. The feed keeps pace with its
 * first reader and ignores the others. Each feed has its own credit at the leader. A partition's only feed drops the
 * batches that all its readers have passed.
 */
export class Feed {
  readonly window: BatchWindow;
  /** The position at which each reader has polled last. `Feeds` removes those that leave. */
  readonly readers = new Map<object, Offset>();
  /** Why the feed cannot read beyond its window. */
  failure: QuireError | undefined;
  readableOffset: Offset | undefined;
  readonly #memory: FeedMemory;
  readonly #siblings: Set<Feed>;
  readonly #read: LeaderRead;
  /** The readers at the end of the window. */
  readonly #waiting = new Set<() => void>();
  /** The position of the first reader. */
  #front: Offset;
  /** The size that a waiting reader has asked for. */
  #wantedBytes = 0;
  /**
   * Credit counts only bodies, and tiny batches take many times as much memory. This is the part of the last batches'
   * memory that their bodies took.
   */
  #bodyShare = 0.25;
  /** This feed's parts of the sums in `FeedMemory`. */
  #countedBytes = 0;
  #countedUnreadBytes = 0;
  #isReading = true;
  /** The polls since the last search for the last reader, which takes as long as one poll of each reader. */
  #polls = 0;

  constructor({ parts, memory, at, start, readableOffset, siblings }: FeedOptions) {
    this.window = new BatchWindow(start);
    this.readableOffset = readableOffset;
    this.#memory = memory;
    this.#siblings = siblings;
    this.#front = start;
    siblings.add(this);
    const events = {
      batches: (read: ReadBatches) => this.#add(read),
      failed: (error: QuireError) => this.#fail(error),
    };
    this.#read = new LeaderRead(parts, at, { kind: "offset", offset: start }, events);
  }

  /**
   * Notes the position of a reader, and drops the batches that all readers have passed. Batches that waited for their
   * age would become old objects, which V8 frees only with the whole heap.
   */
  polled(reader: object, position: Offset): void {
    this.readers.set(reader, position);
    // The readers of another feed may catch up with this window.
    if (++this.#polls < this.readers.size || this.#siblings.size > 1) return;
    this.#polls = 0;
    let last = position;
    for (const other of this.readers.values()) if (other < last) last = other;
    this.dropBefore(last);
  }

  /** Returns the batches from a position before the end of the window. */
  take(position: Offset, bytesMax: number): ReadBatches {
    const { batches, nextOffset } = this.window.take(position, bytesMax);
    if (nextOffset > this.#front) {
      this.#front = nextOffset;
      this.#grant();
    }
    return { batches, nextOffset, readableOffset: this.readableOffset ?? nextOffset };
  }

  /**
   * Requests the batches after the window. Calls `wake` once, when this feed or another one has them, or when this feed
   * fails.
   */
  wait(wake: () => void, bytesMax: number): void {
    this.#waiting.add(wake);
    this.#front = this.window.end;
    this.#wantedBytes = Math.min(Math.max(this.#wantedBytes, bytesMax), followLimits.readAheadBytes);
    this.#grant();
  }

  stopWaiting(wake: () => void): void {
    this.#waiting.delete(wake);
  }

  dropBefore(end: Offset): void {
    // A batch may be larger than a window. If it left before the first reader has taken it, that reader would request
    // it for ever.
    this.window.drop(end, followLimits.windowBytes, this.#front);
    this.#count();
  }

  close(): void {
    this.#isReading = false;
    this.#read.close();
    this.#siblings.delete(this);
    this.dropBefore(this.window.end);
  }

  #add(read: ReadBatches): void {
    const { window } = this;
    const { end: formerEnd, bytes: formerBytes } = window;
    window.add(read);
    this.readableOffset = read.readableOffset;
    if (read.batches.length > 0) this.#bodyShare = bodyBytesOf(read.batches) / (window.bytes - formerBytes);
    if (window.end === formerEnd) return;
    this.#wantedBytes = 0;
    this.dropBefore(window.start);
    this.#memory.arrived(this, window.end);
    this.#grant();
    // The readers of a feed that this one has overtaken move here, so that two feeds never read side by side.
    for (const feed of this.#siblings)
      if (feed === this || (feed.window.end >= formerEnd && feed.window.end < window.end)) feed.#wake();
  }

  #fail(error: QuireError): void {
    this.failure = error;
    this.#isReading = false;
    this.#count();
    this.#wake();
  }

  #wake(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of waiting) wake();
  }

  #grant(): void {
    const bytes = this.#isReading ? Math.ceil(this.#bytesToRequest() * this.#bodyShare) : 0;
    // The leader's credit is negative after a batch that exceeded it.
    if (bytes > 0) this.#read.grant(bytes - Math.min(0, this.#read.creditBytes));
    this.#count();
  }

  #bytesToRequest(): number {
    const requestedBytes = this.#requestedBytes();
    // One batch shows whether there is a backlog. A reader of many partitions then requests only a few backlogs at a
    // time.
    if (this.readableOffset === undefined) return this.#wantedBytes > 0 && requestedBytes === 0 ? 1 : 0;
    const aheadBytes = this.window.bytesAfter(this.#front) + requestedBytes;
    const mayReadAhead = this.#memory.mayReadAhead && this.#front >= this.window.start;
    if (mayReadAhead && aheadBytes < followLimits.readAheadBytes / 2) return followLimits.readAheadBytes - aheadBytes;
    return requestedBytes === 0 ? this.#wantedBytes : 0;
  }

  #requestedBytes(): number {
    return Math.ceil(Math.max(0, this.#read.creditBytes) / this.#bodyShare);
  }

  /** The credit of a feed without a backlog does not count, because most such feeds are idle. */
  #count(): void {
    const { window } = this;
    const hasBacklog = this.#isReading && window.end < (this.readableOffset ?? 0);
    const unreadBytes = window.bytesAfter(this.#front) + (hasBacklog ? this.#requestedBytes() : 0);
    this.#memory.bytes += window.bytes - this.#countedBytes;
    this.#memory.unreadBytes += unreadBytes - this.#countedUnreadBytes;
    this.#countedBytes = window.bytes;
    this.#countedUnreadBytes = unreadBytes;
  }
}
