import { assert } from "../../../../base/assert.ts";
import { type QuireError, toRefusal } from "../../../../base/errors.ts";
import type { Offset } from "../../../../base/ids.ts";
import type { Routing } from "../../routing.ts";
import { FeedReader, type FollowedBatches } from "../follow/feed-reader.ts";
import type { Feeds } from "../follow/feeds.ts";
import type { FeedTarget } from "../follow/partition-read.ts";
import type { ReaderTurns, TurnTaker } from "../follow/reader-turns.ts";
import type { ConsumedPartition } from "./consumed-partition.ts";

export interface PartitionTurn {
  readonly reader: PartitionReader;
  readonly read: FollowedBatches | QuireError;
}

export interface PartitionReaderOptions extends Pick<FeedTarget, "uncommitted" | "rack"> {
  readonly turns: ReaderTurns<PartitionTurn>;
  readonly closed: (() => void) | undefined;
}

/** Reads one partition of a member from the broker's feeds. It takes no turns while its window is full. */
export class PartitionReader implements TurnTaker<PartitionTurn> {
  readonly partition: ConsumedPartition;
  readonly at: FeedTarget;
  readonly #feeds: Feeds;
  readonly #options: PartitionReaderOptions;
  #source: FeedReader | undefined;

  constructor({ view, feeds }: Routing, partition: ConsumedPartition, options: PartitionReaderOptions) {
    const { owned } = partition;
    const topic = view.topic(owned.topic);
    const found = view.partition(owned);
    assert(topic !== undefined && found !== undefined, "a claimed partition is in the view");
    const { uncommitted, rack } = options;
    const { replicaSetId } = found;
    this.at = {
      topic: topic.name,
      topicId: topic.topicId,
      partition: owned.partition,
      replicaSetId,
      uncommitted,
      rack,
    };
    this.partition = partition;
    this.#feeds = feeds;
    this.#options = options;
    this.#open();
  }

  get isClosed(): boolean {
    return this.#source === undefined;
  }

  get needsFetch(): boolean {
    return this.partition.window.isOpen && this.#source?.needsFetch === true;
  }

  poll(bytesMax: number): PartitionTurn | undefined {
    if (!this.partition.window.isOpen) return undefined;
    try {
      const read = this.#source?.poll(bytesMax);
      return read && { reader: this, read };
    } catch (thrown) {
      return { reader: this, read: toRefusal(thrown) };
    }
  }

  /** Continues at an offset within the last read. Its rest is read again, so a slow client costs no memory. */
  continueAt(offset: number): void {
    this.partition.next = offset;
    if (this.#source !== undefined) this.#source.position = offset as Offset;
  }

  /** Continues at a later offset after a failure. */
  skipTo(offset: number): void {
    this.partition.next = offset;
    this.#source?.close();
    this.#open();
  }

  resume(): void {
    this.#options.turns.ready(this);
  }

  close(): void {
    this.#source?.close();
    this.#source = undefined;
    this.#options.closed?.();
  }

  #open(): void {
    const from = { kind: "offset", offset: this.partition.next as Offset } as const;
    this.#source = new FeedReader(this.#feeds, this.at, from, () => this.resume());
  }
}
