import type { Offset } from "../../../../base/ids.ts";
import { Feed } from "./feed.ts";
import { FeedMemory } from "./feed-memory.ts";
import type { LeaderReadParts } from "./leader-read.ts";
import type { FeedTarget } from "./partition-read.ts";

/** A reader's place among the feeds of a broker. */
export interface FeedPlace {
  readonly at: FeedTarget;
  /** `Feeds.keyOf(at)`. */
  readonly key: string;
  /** The feed that the reader uses. Only `Feeds` changes it. */
  feed: Feed | undefined;
}

/**
 * The feeds of a broker. A partition has one feed for all readers whose positions are close together, which usually
 * means one for all. A feed lives as long as it has readers.
 */
export class Feeds {
  readonly parts: LeaderReadParts;
  readonly memory: FeedMemory;
  readonly #byPartition = new Map<string, Set<Feed>>();

  constructor(parts: LeaderReadParts) {
    this.parts = parts;
    this.memory = new FeedMemory(parts.clock);
  }

  static keyOf({ topicId, partition, uncommitted, rack = "" }: FeedTarget): string {
    return `${rack}/${topicId}/${partition}/${uncommitted}`;
  }

  get size(): number {
    let size = 0;
    for (const feeds of this.#byPartition.values()) size += feeds.size;
    return size;
  }

  /**
   * Returns the feed that reaches furthest beyond `position`, and the oldest of equal ones. A failure concerns only the
   * readers that the feed already has.
   */
  find({ key, feed: present }: FeedPlace, position: Offset): Feed | undefined {
    let best: Feed | undefined;
    for (const feed of this.#byPartition.get(key) ?? []) {
      const { start, end } = feed.window;
      if (position < start || position > end || (feed.failure !== undefined && feed !== present)) continue;
      if (best === undefined || end > best.window.end) best = feed;
    }
    return best;
  }

  /** Moves a reader to the best feed for its position, which is a new one if no window contains the position. */
  join(place: FeedPlace, position: Offset, readableOffset: Offset | undefined): Feed {
    const feed = this.find(place, position) ?? this.#open(place, position, readableOffset);
    feed.polled(place, position);
    if (feed === place.feed) return feed;
    this.leave(place);
    place.feed = feed;
    return feed;
  }

  leave(place: FeedPlace): void {
    const { feed, key } = place;
    place.feed = undefined;
    feed?.readers.delete(place);
    if (feed === undefined || feed.readers.size > 0) return;
    feed.close();
    if (this.#byPartition.get(key)?.size === 0) this.#byPartition.delete(key);
    if (this.#byPartition.size === 0) this.memory.clear();
  }

  #open({ at, key }: FeedPlace, start: Offset, readableOffset: Offset | undefined): Feed {
    const siblings = this.#byPartition.getOrInsertComputed(key, () => new Set());
    return new Feed({ parts: this.parts, memory: this.memory, at, start, readableOffset, siblings });
  }
}
