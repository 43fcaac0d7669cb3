import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Offset, ReplicaSetId } from "../../../base/ids.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { FetchResult, PartitionReader, ReadTarget } from "../data-plane-port.ts";
import { type ConfirmOptions, withConfirmedRange } from "../partition/confirm-read.ts";
import type { PartitionWatch } from "../partition/partition-watch.ts";
import { bytesOf, Cursor, type CursorOptions } from "./cursor.ts";
import { fetchResult } from "./fetch.ts";
import { followedAt } from "./follower-reads.ts";
import { StoreWait } from "./store-wait.ts";

export interface ReaderOptions extends CursorOptions, ConfirmOptions {
  readonly watch: PartitionWatch;
  readonly clock: Clock;
}

/**
 * While a reader keeps up and its filter matches nothing, it reports its position at this interval instead of after
 * each batch.
 */
const PROGRESS_MS = 250;
/**
 * A filtered reader that is behind answers after this many scans, with or without a match. A message for each scan
 * would cost the client more than the few records in it, and more scans would hold up the other subscriptions of the
 * stream.
 */
const SCANS_MAX = 8;

/**
 * Reads a partition in order for a subscription. A reader that has caught up costs little: it only has a callback
 * registered with `PartitionWatch`.
 */
export class LocalReader implements PartitionReader {
  readonly #options: ReaderOptions;
  readonly #at: ReadTarget;
  readonly #watch: PartitionWatch;
  readonly #cursor: Cursor;
  readonly #replicaSetId: ReplicaSetId;
  #ready: () => void = () => {};
  #unwatch: (() => void) | undefined;
  #isReading = false;
  #isClosed = false;
  #seeks = 0;
  /** The position that the caller knows. */
  #reported: Offset;
  /** Whether the caller knows that the reader has reached the end. */
  #keepsUp = false;
  /** Set while the report of skipped records is held back. */
  #progressTimer: Timer | undefined;
  #isProgressDue = false;

  /** @throws QuireError if this broker cannot read the partition at `start` */
  constructor(options: ReaderOptions, at: ReadTarget, start: Offset) {
    this.#options = options;
    this.#at = at;
    this.#watch = options.watch;
    this.#reported = start;
    this.#cursor = new Cursor(options, at, start);
    this.#cursor.storeWait = new StoreWait(options.clock, () => this.#isClosed || this.#ready());
    this.#replicaSetId = this.#cursor.check().replicaSetId;
  }

  get position(): Offset {
    return this.#cursor.position;
  }

  get waitsForStore(): boolean {
    return this.#cursor.storeWait?.isPending === true;
  }

  async next(bytesMax: number): Promise<FetchResult | undefined> {
    assert(!this.#isReading, "only one call of next is in progress");
    this.#stopWatching();
    this.#isReading = true;
    const seeks = this.#seeks;
    try {
      for (let scans = 1; ; scans++) {
        const end = this.#cursor.end(this.#replica());
        const frames = await withConfirmedRange(this.#options, this.#at, () =>
          this.#cursor.read(bytesMax, true, () => !this.#isClosed),
        );
        if (this.#isClosed) return undefined;
        const replica = this.#replica();
        this.#cursor.check();
        if (frames.length > 0) {
          const result = this.#report(replica, frames);
          if (this.#at.filter === undefined) return result;
          const extended = await this.#extend(result, bytesMax, SCANS_MAX - scans);
          if (extended !== undefined || this.#isClosed) return extended;
          continue;
        }
        if (this.waitsForStore) return undefined;
        const { position } = this.#cursor;
        if (position > this.#reported && this.#seeks === seeks) {
          const isBehind = position < this.#cursor.end(replica);
          if (this.#at.filter === undefined || (isBehind ? scans >= SCANS_MAX : !this.#keepsUp || this.#isProgressDue))
            return this.#report(replica, []);
          if (isBehind) continue;
          this.#progressTimer ??= this.#options.clock.after(PROGRESS_MS, this.#onProgressDue);
        }
        // The watch would not report records that have become readable since the read.
        if (this.#cursor.end(replica) > end) continue;
        this.#keepsUp = true;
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
    this.#setReported(position, false);
  }

  onReady(ready: () => void): void {
    this.#ready = ready;
  }

  close(): void {
    this.#isClosed = true;
    this.#stopWatching();
    this.#progressTimer?.cancel();
  }

  /**
   * Adds the matches of further scans while the result is small. Returns undefined if the reader was moved or closed
   * meanwhile.
   */
  async #extend(first: FetchResult, bytesMax: number, scansMax: number): Promise<FetchResult | undefined> {
    const seeks = this.#seeks;
    let result = first;
    for (let scans = 0; scans < scansMax && result.nextOffset < result.readableOffset; scans++) {
      const bytes = bytesOf(result.frames);
      if (bytes > bytesMax / SCANS_MAX) break;
      let more: FetchResult | undefined;
      try {
        const frames = await this.#cursor.read(bytesMax - bytes, false, () => !this.#isClosed);
        if (seeks === this.#seeks) more = this.#report(this.#replica(), result.frames.concat(frames));
      } catch (thrown) {
        // The records so far are returned first. The next read meets the error again.
        if (!(thrown instanceof QuireError)) throw thrown;
      }
      if (this.#isClosed || seeks !== this.#seeks) break;
      if (more === undefined) this.#cursor.seek(result.nextOffset);
      if (more === undefined || more.nextOffset === result.nextOffset) break;
      result = more;
    }
    if (seeks === this.#seeks) return this.#isClosed ? undefined : result;
    // The last scan may have read records at the new position.
    this.#cursor.seek(this.#reported);
    return undefined;
  }

  #report(replica: Replica, frames: FetchResult["frames"]): FetchResult {
    const result = fetchResult(this.#options.partitions, replica, this.#cursor, frames);
    this.#setReported(result.nextOffset, result.nextOffset >= result.readableOffset);
    return result;
  }

  #setReported(position: Offset, isAtEnd: boolean): void {
    this.#reported = position;
    this.#keepsUp = isAtEnd;
    this.#progressTimer?.cancel();
    this.#progressTimer = undefined;
    this.#isProgressDue = false;
  }

  readonly #onProgressDue = (): void => {
    this.#isProgressDue = true;
    // Without a watch, a read is in progress, or the caller knows that one is due.
    if (this.#unwatch === undefined) return;
    this.#stopWatching();
    this.#ready();
  };

  /**
   * A reader without credit does not notice the deletion of its topic, and its position means nothing in a later topic
   * of the same name.
   */
  #replica(): Replica {
    const { partitions } = this.#options;
    const { replica } = followedAt(partitions, this.#at, this.position) ?? partitions.serving(this.#at);
    if (replica.replicaSetId === this.#replicaSetId) return replica;
    const { topic } = this.#at;
    throw new QuireError(
      "TOPIC_NOT_FOUND",
      `topic ${JSON.stringify(topic)} was deleted and created again; subscribe again`,
      { details: { topic } },
    );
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
