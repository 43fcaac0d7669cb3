import { assert } from "../../base/assert.js";
import { QuireError } from "../../base/errors.js";
import type { Offset, ReplicaSetId } from "../../base/ids.js";
import type { TopicPartition } from "../../cluster/view.js";
import type { Replica } from "../../replica/replica-ports.js";
import type { FetchResult, PartitionReader, ReadTarget } from "../data-plane-port.js";
import { type ConfirmOptions, withConfirmedRange } from "../partition/confirm-read.js";
import type { PartitionWatch } from "../partition/partition-watch.js";
import { Cursor, type CursorOptions } from "./cursor.js";
import { fetchResult } from "./fetch.js";

export interface ReaderOptions extends CursorOptions, ConfirmOptions {
  readonly watch: PartitionWatch;
}

/** Reads a partition in order for a subscription. A reader that has caught up costs little: it only has a callback registered with `PartitionWatch`. */
export class LocalReader implements PartitionReader {
  readonly #options: ReaderOptions;
  readonly #at: TopicPartition;
  readonly #watch: PartitionWatch;
  readonly #cursor: Cursor;
  readonly #replicaSetId: ReplicaSetId;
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
    this.#replicaSetId = this.#cursor.check().replicaSetId;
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
      for (;;) {
        const end = this.#cursor.end(this.#replica());
        const frames = await withConfirmedRange(this.#options, this.#at, () => this.#cursor.read(bytesMax, true, () => !this.#isClosed));
        if (this.#isClosed) return undefined;
        const replica = this.#replica();
        this.#cursor.check();
        if (frames.length > 0 || (this.#cursor.position > before && this.#seeks === seeks))
          return fetchResult(this.#options.partitions, replica, this.#cursor, frames);
        // The watch would not report records that have become readable since the read.
        if (this.#cursor.end(replica) > end) continue;
        this.#startWatching(replica);
        return undefined;
      }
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

  /** A reader without credit does not notice the deletion of its topic, and its position means nothing in a later topic of the same name. */
  #replica(): Replica {
    const { replica } = this.#options.partitions.serving(this.#at);
    if (replica.replicaSetId === this.#replicaSetId) return replica;
    const { topic } = this.#at;
    throw new QuireError("TOPIC_NOT_FOUND", `topic ${JSON.stringify(topic)} was deleted and created again; subscribe again`, { details: { topic } });
  }

  #startWatching(replica: Replica): void {
    this.#unwatch = this.#watch.watch(replica, () => {
      if (this.#cursor.isCaughtUp(replica)) return;
      this.#stopWatching();
      this.#ready();
    });
  }

  #stopWatching(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
  }
}
