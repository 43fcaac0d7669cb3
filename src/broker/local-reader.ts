import { assert } from "../base/assert.js";
import type { Offset } from "../base/ids.js";
import type { TopicPartition } from "../cluster/view.js";
import { type ConfirmOptions, withConfirmedRange } from "./confirm-read.js";
import { Cursor, type CursorOptions } from "./cursor.js";
import type { FetchResult, PartitionReader, ReadTarget } from "./data-plane-port.js";
import { fetchResult } from "./fetch.js";
import type { PartitionWatch } from "./partition-watch.js";

export interface ReaderOptions extends CursorOptions, ConfirmOptions {
  readonly watch: PartitionWatch;
}

/** Reads a partition in order for a subscription. A reader that has caught up costs little: it only has a callback registered with `PartitionWatch`. */
export class LocalReader implements PartitionReader {
  readonly #options: ReaderOptions;
  readonly #at: TopicPartition;
  readonly #watch: PartitionWatch;
  readonly #cursor: Cursor;
  #ready: () => void = () => {};
  #unwatch: (() => void) | undefined;
  #isReading = false;
  #isClosed = false;
  #seeks = 0;

  /** @throws QuireError if this broker cannot read the partition at `start` */
  constructor(options: ReaderOptions, at: ReadTarget, start: Offset) {
    this.#options = options;
    this.#at = at;
    this.#watch = options.watch;
    this.#cursor = new Cursor(options, at, start);
    this.#cursor.check();
  }

  get position(): Offset {
    return this.#cursor.position;
  }

  async next(bytesMax: number): Promise<FetchResult | undefined> {
    assert(!this.#isReading, "only one call of next is in progress");
    this.#stopWatching();
    this.#isReading = true;
    const seeks = this.#seeks;
    const before = this.#cursor.position;
    try {
      const frames = await withConfirmedRange(this.#options, this.#at, () => this.#cursor.read(bytesMax, true, () => !this.#isClosed));
      if (this.#isClosed) return undefined;
      const replica = this.#cursor.check();
      if (frames.length > 0 || (this.#cursor.position > before && this.#seeks === seeks))
        return fetchResult(this.#options.partitions, replica, this.#cursor, frames);
      this.#unwatch = this.#watch.watch(replica, () => {
        if (this.#cursor.isCaughtUp(replica)) return;
        this.#stopWatching();
        this.#ready();
      });
      return undefined;
    } finally {
      this.#isReading = false;
    }
  }

  seek(position: Offset): void {
    this.#seeks += 1;
    this.#stopWatching();
    this.#cursor.seek(position);
  }

  onReady(ready: () => void): void {
    this.#ready = ready;
  }

  close(): void {
    this.#isClosed = true;
    this.#stopWatching();
  }

  #stopWatching(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
  }
}
