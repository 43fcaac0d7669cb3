import type { Frame } from "./frame.ts";

/** The approximate memory of an entry without its content. */
const ENTRY_BYTES = 300;
/** Each conversion may take twice `limits.uncompressedBytes`, and a thread that also writes to the disk. */
const RUNNING_MAX = 2;

/**
 * Keeps recent batches in another format, so that all readers of a partition share one conversion. The oldest entries
 * are dropped first. The newest entry stays even if it exceeds the size of the cache, because a reader may need many
 * reads for it.
 */
export class ConversionCache<Converted> {
  readonly #bytesMax: number;
  readonly #bytesOf: (converted: Converted) => number;
  readonly #entries = new Map<string, Converted>();
  /** A long-lived iterator, because V8 searches the first entry of a map among all that were deleted. */
  readonly #oldest = this.#entries.entries();
  readonly #unfinished = new Map<string, Promise<Converted>>();
  readonly #lanes: Promise<unknown>[] = new Array(RUNNING_MAX).fill(Promise.resolve());
  #started = 0;
  #bytes = 0;

  constructor(bytesMax: number, bytesOf: (converted: Converted) => number) {
    this.#bytesMax = bytesMax;
    this.#bytesOf = bytesOf;
  }

  /**
   * Returns the key of a committed frame. The fragments of a chunk have the same index. `partition` must differ between
   * topics that had the same name.
   *
   * The key is the frame's position, and never its checksum. A producer can choose a checksum, and could then read or
   * replace another topic's records.
   */
  static keyOf(partition: string | number, { index, term, baseOffset }: Frame): string {
    return `${partition}/${index}/${term}/${baseOffset}`;
  }

  find(key: string): Converted | undefined {
    return this.#entries.get(key);
  }

  add(key: string, converted: Converted): Converted {
    if (this.#entries.has(key)) return converted;
    this.#entries.set(key, converted);
    this.#bytes += ENTRY_BYTES + this.#bytesOf(converted);
    while (this.#bytes > this.#bytesMax && this.#entries.size > 1) {
      const [oldestKey, oldest] = this.#oldest.next().value as [string, Converted];
      this.#entries.delete(oldestKey);
      this.#bytes -= ENTRY_BYTES + this.#bytesOf(oldest);
    }
    return converted;
  }

  /** Runs a conversion when its turn comes, unless the same one is under way, and keeps the result. */
  convert(key: string, convert: () => Promise<Converted>): Promise<Converted> {
    const unfinished = this.#unfinished.get(key);
    if (unfinished !== undefined) return unfinished;
    const lane = this.#started++ % RUNNING_MAX;
    const result = (this.#lanes[lane] as Promise<unknown>).then(async () => this.add(key, await convert()));
    const finish = (): boolean => this.#unfinished.delete(key);
    this.#lanes[lane] = result.then(finish, finish);
    this.#unfinished.set(key, result);
    return result;
  }
}
