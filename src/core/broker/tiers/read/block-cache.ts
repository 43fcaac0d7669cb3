import type { Clock } from "../../../../base/ports.js";

/** A block that was read ahead counts as abandoned after this time. */
const UNREAD_MS = 10_000;

export interface CachedBlock<Content> {
  readonly content: Promise<Content>;
  /** The memory that it takes. */
  bytes: number;
  /** The number of consecutive blocks that were read up to this one; 0 while it is only read ahead. */
  run: number;
}

/** The one cache of a broker for the contents of objects. It evicts the least recently used. */
export class BlockCache {
  bytes = 0;
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #blocks = new Map<string, CachedBlock<unknown>>();
  /** The blocks that were read ahead and not used yet, oldest first. */
  readonly #unread = new Map<string, { readonly sinceMs: number; readonly bytes: number }>();
  #unreadBytes = 0;

  constructor(bytesMax: number, clock: Clock) {
    this.#bytesMax = bytesMax;
    this.#clock = clock;
  }

  /** Half of the cache may be read ahead. With more, many readers would evict each other's blocks before their use. */
  get roomAhead(): number {
    for (const [key, { sinceMs }] of this.#unread) {
      if (this.#clock.monotonicMs() < sinceMs + UNREAD_MS) break;
      this.#noteRead(key);
    }
    return this.#bytesMax / 2 - this.#unreadBytes;
  }

  peek(key: string): CachedBlock<unknown> | undefined {
    return this.#blocks.get(key);
  }

  use<Content>(key: string): CachedBlock<Content> | undefined {
    const block = this.#blocks.get(key);
    if (block === undefined) return undefined;
    this.#noteRead(key);
    this.#blocks.delete(key);
    this.#blocks.set(key, block);
    return block as CachedBlock<Content>;
  }

  /** A failed block leaves the cache. @param extraBytesOf returns the memory that the content takes beyond `bytes` */
  add<Content>(
    key: string,
    bytes: number,
    content: Promise<Content>,
    extraBytesOf: (content: Content) => number,
  ): void {
    const block = { content, bytes: 0, run: 0 };
    const isCached = (): boolean => this.#blocks.get(key) === block;
    this.#blocks.set(key, block);
    this.#unread.set(key, { sinceMs: this.#clock.monotonicMs(), bytes });
    this.#unreadBytes += bytes;
    this.#grow(block, bytes);
    content.then(
      (loaded) => isCached() && this.#grow(block, extraBytesOf(loaded)),
      () => isCached() && this.#delete(key),
    );
  }

  #grow(block: CachedBlock<unknown>, bytes: number): void {
    block.bytes += bytes;
    this.bytes += bytes;
    for (const sparesUnread of [true, false]) {
      for (const [key, other] of this.#blocks) {
        if (this.bytes <= this.#bytesMax) return;
        if (other !== block && !(sparesUnread && this.#unread.has(key))) this.#delete(key);
      }
    }
  }

  #delete(key: string): void {
    this.bytes -= this.#blocks.get(key)?.bytes ?? 0;
    this.#blocks.delete(key);
    this.#noteRead(key);
  }

  #noteRead(key: string): void {
    this.#unreadBytes -= this.#unread.get(key)?.bytes ?? 0;
    this.#unread.delete(key);
  }
}
