import { QuireError } from "../../../../base/errors.ts";
import type { Offset } from "../../../../base/ids.ts";
import type { Position } from "../../../../core/broker/data-plane-port.ts";
import type { Feed } from "./feed.ts";
import { type FeedPlace, Feeds } from "./feeds.ts";
import { LeaderRead } from "./leader-read.ts";
import type { FeedTarget, ReadBatches } from "./partition-read.ts";

export interface FollowedBatches extends ReadBatches {
  readonly partition: number;
  /** The first offset that the reader has not had yet. Ignore earlier records of the first batch. */
  readonly fromOffset: Offset;
}

/** One reader's position in a partition. It holds no batches, so a reader that stalls costs no memory. */
export class FeedReader implements FeedPlace {
  readonly at: FeedTarget;
  readonly key: string;
  feed: Feed | undefined;
  /** Undefined until a leader has looked up the start. Move it back to get records again. */
  position: Offset | undefined;
  /** Why the start cannot be looked up. */
  failure: QuireError | undefined;
  readonly #feeds: Feeds;
  readonly #lookup: LeaderRead;
  readonly #wake: () => void;
  #hasReportedStart = false;

  /**
   * `ready` is called when the lookup of the start has ended, and after each `poll` without a result, when another one
   * may succeed.
   */
  constructor(feeds: Feeds, at: FeedTarget, from: Position, ready: (reader: FeedReader) => void) {
    this.at = at;
    this.key = Feeds.keyOf(at);
    this.#feeds = feeds;
    this.#wake = () => ready(this);
    // The leader checks an offset too, because a window may still have records that were trimmed.
    this.#lookup = new LeaderRead(feeds.parts, at, from, {
      started: (offset) => {
        this.#lookup.close();
        this.position = offset;
        this.#wake();
      },
      failed: (error) => {
        // A reader of several partitions needs the partition to skip an unreadable batch.
        const details = { ...error.details, partition: this.at.partition };
        this.failure =
          error.details["nextOffset"] !== undefined
            ? new QuireError(error.reason, error.message, { details, cause: error })
            : error;
        this.#wake();
      },
    });
  }

  /** Whether there are further records, which `poll` would have to request from the leader. */
  get needsFetch(): boolean {
    const { position } = this;
    if (position === undefined || position >= (this.feed?.readableOffset ?? 0)) return false;
    return (this.#feeds.find(this, position)?.window.end ?? position) === position;
  }

  /**
   * Returns the next batches if this broker has them, and otherwise requests them. The first result has no batches, and
   * tells the start.
   *
   * @throws QuireError the leader's refusal, such as OFFSET_OUT_OF_RANGE
   */
  poll(bytesMax: number): FollowedBatches | undefined {
    if (this.failure !== undefined) throw this.failure;
    const { position: fromOffset } = this;
    if (fromOffset === undefined) return undefined;
    const { partition } = this.at;
    if (!this.#hasReportedStart) {
      this.#hasReportedStart = true;
      return { partition, fromOffset, batches: [], nextOffset: fromOffset, readableOffset: fromOffset };
    }
    this.feed?.stopWaiting(this.#wake);
    const feed = this.#feeds.join(this, fromOffset, this.feed?.readableOffset);
    if (fromOffset === feed.window.end) {
      if (feed.failure !== undefined) throw feed.failure;
      feed.wait(this.#wake, bytesMax);
      return undefined;
    }
    const { batches, nextOffset, readableOffset } = feed.take(fromOffset, bytesMax);
    this.position = nextOffset;
    return { partition, fromOffset, batches, nextOffset, readableOffset };
  }

  close(): void {
    this.#lookup.close();
    this.feed?.stopWaiting(this.#wake);
    this.#feeds.leave(this);
  }
}
