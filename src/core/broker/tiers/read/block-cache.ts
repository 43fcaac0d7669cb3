import { ownBuffer } from "../../../../base/own-buffer.ts";
import type { Clock } from "../../../../base/ports.ts";

/** An extent that was read ahead counts as abandoned after this time. */
const UNREAD_MS = 10_000;
/** A new extent looks for memory among this many of the least recently used ones. */
const CANDIDATES_MAX = 16;
/** An extent is evicted when its memory has not fitted this often. It would otherwise outlive newer ones for ever. */
const MISFITS_MAX = 12;

/** The consecutive blocks of one request. They share their memory, and leave the cache together. */
interface Extent {
  readonly keys: readonly string[];
  /** The accounted size. */
  bytes: number;
  memory: Buffer | undefined;
  /** The reads in progress, plus the blocks that are not loaded. A failed request may still write to the memory. */
  users: number;
  /** Since the last use. */
  misfits: number;
}

interface CachedBlock {
  readonly extent: Extent;
  readonly content: Promise<unknown>;
  /** The number of consecutive blocks that were read up to this one; 0 while it is only read ahead. */
  run: number;
  isLoaded: boolean;
}

/**
 * The one cache of a broker for the contents of objects. It evicts the least recently used extents, and reuses their
 * memory. V8 frees a buffer of that age only when it collects the whole heap, which it would do for every 64 MiB.
 * Readers get copies, which die young and cost far less.
 */
export class BlockCache {
  bytes = 0;
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #blocks = new Map<string, CachedBlock>();
  /** Least recently used first. */
  readonly #extents = new Set<Extent>();
  /** The extents whose last block was not used yet, oldest first. */
  readonly #unread = new Map<Extent, { readonly sinceMs: number; readonly bytes: number }>();
  #unreadBytes = 0;

  constructor(bytesMax: number, clock: Clock) {
    this.#bytesMax = bytesMax;
    this.#clock = clock;
  }

  /** Half of the cache may be read ahead. With more, many readers would evict each other's blocks before their use. */
  get roomAhead(): number {
    for (const [extent, { sinceMs }] of this.#unread) {
      if (this.#clock.monotonicMs() < sinceMs + UNREAD_MS) break;
      this.#noteRead(extent);
    }
    return this.#bytesMax / 2 - this.#unreadBytes;
  }

  peek(key: string): Pick<CachedBlock, "run" | "isLoaded"> | undefined {
    return this.#blocks.get(key);
  }

  /** Waits for a block that is in the cache. `take` must copy the bytes that it keeps, because memory is reused. */
  async use<Content, Result>(key: string, take: (content: Content) => Result): Promise<Result> {
    const { extent, content } = this.#blocks.get(key) as CachedBlock;
    if (key === extent.keys.at(-1)) this.#noteRead(extent);
    this.#extents.delete(extent);
    this.#extents.add(extent);
    extent.misfits = 0;
    extent.users += 1;
    try {
      return take((await content) as Content);
    } finally {
      extent.users -= 1;
    }
  }

  /**
   * Adds blocks that are not in the cache. A failed block leaves it again.
   *
   * @param load returns the content for each key; `memory` returns at least `bytes` bytes for all of them
   * @param extraBytesOf returns the memory that a content takes beyond that
   */
  add<Content>(
    { keys, bytes }: { readonly keys: readonly string[]; readonly bytes: number },
    load: (memory: () => Buffer) => readonly Promise<Content>[],
    extraBytesOf: (content: Content) => number,
  ): void {
    const extent: Extent = { keys, bytes: 0, memory: this.#reclaim(bytes), users: keys.length, misfits: 0 };
    const capacity = extent.memory?.length ?? capacityFor(bytes);
    this.#extents.add(extent);
    this.#unread.set(extent, { sinceMs: this.#clock.monotonicMs(), bytes: capacity });
    this.#unreadBytes += capacity;
    this.#grow(extent, capacity);
    const memory = (): Buffer => {
      extent.memory ??= ownBuffer(capacity);
      return extent.memory;
    };
    for (const [at, content] of load(memory).entries()) {
      const key = keys[at] as string;
      const block = { extent, content, run: 0, isLoaded: false };
      this.#blocks.set(key, block);
      content.then(
        (loaded) => {
          block.isLoaded = true;
          extent.users -= 1;
          if (this.#extents.has(extent)) this.#grow(extent, extraBytesOf(loaded));
        },
        () => {
          if (this.#holds(extent, key)) this.#blocks.delete(key);
          if (!keys.some((other) => this.#holds(extent, other))) this.#evict(extent);
        },
      );
    }
  }

  /** If the cache is full, evicts an extent of the older half whose memory fits, and returns that memory. */
  #reclaim(bytes: number): Buffer | undefined {
    if (this.bytes + capacityFor(bytes) <= this.#bytesMax) return undefined;
    let candidates = Math.min(CANDIDATES_MAX, this.#extents.size / 2);
    for (const extent of this.#extents) {
      if (candidates-- <= 0) break;
      if (extent.users > 0 || this.#unread.has(extent)) continue;
      const capacity = extent.memory?.length ?? 0;
      const fits = capacity >= bytes && capacity <= 1.5 * bytes;
      if (fits || ++extent.misfits >= MISFITS_MAX) this.#evict(extent);
      if (fits) return extent.memory;
    }
    return undefined;
  }

  #grow(extent: Extent, bytes: number): void {
    extent.bytes += bytes;
    this.bytes += bytes;
    for (const sparesUnread of [true, false]) {
      for (const other of this.#extents) {
        if (this.bytes <= this.#bytesMax) return;
        if (other !== extent && !(sparesUnread && this.#unread.has(other))) this.#evict(other);
      }
    }
  }

  #evict(extent: Extent): void {
    if (!this.#extents.delete(extent)) return;
    this.bytes -= extent.bytes;
    for (const key of extent.keys) if (this.#holds(extent, key)) this.#blocks.delete(key);
    this.#noteRead(extent);
  }

  /** After a failure or an eviction, another extent may have the block. */
  #holds(extent: Extent, key: string): boolean {
    return this.#blocks.get(key)?.extent === extent;
  }

  #noteRead(extent: Extent): void {
    this.#unreadBytes -= this.#unread.get(extent)?.bytes ?? 0;
    this.#unread.delete(extent);
  }
}

/** Uploads up by at most an eighth, so that the memory also fits other requests of a similar size. */
function capacityFor(bytes: number): number {
  const step = 2 ** Math.max(0, Math.floor(Math.log2(bytes)) - 3);
  return Math.ceil(bytes / step) * step;
}
