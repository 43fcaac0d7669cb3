import type { Permission } from "../../../../base/access/access.ts";
import { topicSubscription } from "../../../../base/connections/subscription-log.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import type { RecordMatcher } from "../../../../base/filters/compile-filter.ts";
import type { Offset } from "../../../../base/ids.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import { topicNotFound } from "../../../../base/refusals.ts";
import { HeldChildren } from "../../../../base/topics/held-children.ts";
import { servedBytesMaxOf } from "../../../../base/topics/size-limits.ts";
import type { ReaderLog, ReaderOptions } from "../../../../base/traffic/traffic-log.ts";
import type { Position } from "../../../../core/broker/data-plane-port.ts";
import type { PartitionInfo, TopicInfo } from "../../../../core/cluster/view.ts";
import type { CallOutflow, SessionCall } from "../../../security/session-call.ts";
import type { Routing } from "../../routing.ts";
import { FeedReader, type FollowedBatches } from "./feed-reader.ts";
import { bodyBytesOf } from "./partition-read.ts";
import { ReaderTurns } from "./reader-turns.ts";
import { selectBatches } from "./select-batches.ts";

/** The records of a topic that a client follows. */
export interface TopicSelection {
  readonly topic: string;
  /** If set, another topic of this name counts as missing. */
  readonly topicId?: string | undefined;
  /** Default: all. Partitions that are added later are then read from their beginning. */
  readonly partitions?: readonly number[] | undefined;
  /** The starts of single partitions, which must exist. */
  readonly starts?: ReadonlyMap<number, Position> | undefined;
  /** The start of the other partitions. */
  readonly from: Position;
  /** Whether the records of open and aborted transactions are read too. */
  readonly uncommitted?: boolean | undefined;
  /**
   * The reader gets only the matching records, in uncompressed batches of consecutive ones. Its quotas count only
   * these.
   */
  readonly filter?: RecordMatcher | undefined;
  /** The client's rack. If this broker is in it, the records come from a replica in that rack. */
  readonly rack?: string | undefined;
  /** How the reader is listed among those of the topic. */
  readonly listing?: ReaderOptions | undefined;
}

/**
 * Calls `take` once, when the caller has memory for a selection, and returns its result. That shares its batches with
 * other readers, and the selection then copies from them.
 */
export type AdmitRead = (
  take: (bytesMax: number) => FollowedBatches | undefined,
) => Promise<FollowedBatches | undefined>;

export const toRead = (topic: string): Permission[] => [{ operation: "read", resource: "topic", name: topic }];

export const topicReplaced = (topic: string): QuireError =>
  new QuireError(
    "TOPIC_NOT_FOUND",
    `topic ${JSON.stringify(topic)} was deleted and created again, or restored; ` +
      "earlier offsets may not apply to it, so choose a new position to start at",
    {
      details: { topic },
    },
  );

/** Reads partitions of one topic for one client, within its permissions and quotas. `followTopic` creates it. */
export class TopicReader {
  readonly topicId: string;
  readonly #routing: Routing;
  readonly #selection: TopicSelection;
  readonly #readers = new Map<number, FeedReader>();
  readonly #turns: ReaderTurns;
  readonly #held = new HeldChildren();
  #mayRelease = true;
  readonly #outflow: CallOutflow;
  readonly #lane: SessionCall["lane"];
  readonly #log: ReaderLog | undefined;
  readonly #ended = new AbortController();
  readonly #unwatch: readonly ((() => void) | undefined)[];
  #wake = (): void => {};

  constructor(routing: Routing, topic: TopicInfo, selection: TopicSelection, call: SessionCall) {
    this.topicId = topic.topicId;
    this.#routing = routing;
    this.#selection = selection;
    this.#lane = call.lane;
    this.#log = call.subscriptions?.openReader(selection.topic, selection.listing);
    this.#turns = new ReaderTurns(routing.clock, () => this.#wake());
    this.#outflow = call.outflow(() => this.#wake());
    this.#unwatch = [
      call.whenWithdrawn(toRead(selection.topic), (refusal) => this.#end(refusal)),
      onAbort(call.signal, () => this.#end(toQuireError(call.signal.reason))),
      routing.view.watch(() => this.#checkTopic(), this.#selection.topic),
      call.subscriptions?.hold(topicSubscription(selection.topic)),
    ];
    for (const partition of new Set(selection.partitions ?? topic.assignments.keys())) {
      this.#add(topic, partition, selection.starts?.get(partition) ?? selection.from);
    }
  }

  /** Aborted with the reason when the reader ends, also between two calls of `next`. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /**
   * Returns the start of each partition. It is undefined if no leader has looked it up within `waitMsMax`. Call it
   * before `next`, or not at all.
   *
   * @throws QuireError as `next`
   */
  async starts(waitMsMax: number): Promise<Map<number, Offset | undefined>> {
    let isLate = false;
    const timer = this.#routing.clock.after(waitMsMax, () => {
      isLate = true;
      this.#wake();
    });
    const readers = [...this.#readers.values()];
    for (const reader of readers)
      while (!isLate && !this.signal.aborted && (reader.position ?? reader.failure) === undefined) await this.#sleep();
    timer.cancel();
    for (const { failure } of readers) if (failure !== undefined) this.#end(failure);
    this.signal.throwIfAborted();
    return new Map(readers.map(({ at, position }) => [at.partition, position]));
  }

  /**
   * Waits for the next batches of any partition: at least one, and more up to a total of `bytesMax`. A result without
   * batches tells the start of a partition, or passes offsets without records for this reader. Calls must not overlap.
   *
   * @throws QuireError PERMISSION_DENIED, TOPIC_NOT_FOUND, OFFSET_OUT_OF_RANGE, CORRUPT_BATCH; LEADER_UNKNOWN if this
   *   broker is cut off; CANCELLED after `close`
   */
  async next(bytesMax: number, admit?: AdmitRead): Promise<FollowedBatches> {
    try {
      for (;;) {
        this.signal.throwIfAborted();
        if (this.#mayRelease) this.#releaseChildren();
        if (!this.#mayTake()) {
          await this.#sleep();
          continue;
        }
        let portionBytes = Math.min(bytesMax, this.#outflow.bytesMax);
        const read =
          admit === undefined
            ? this.#turns.take(portionBytes)
            : await admit((admittedBytes) => {
                portionBytes = Math.min(portionBytes, admittedBytes);
                return !this.signal.aborted && this.#mayTake() ? this.#turns.take(portionBytes) : undefined;
              });
        const { filter } = this.#selection;
        if (read !== undefined && this.#held.isDue(read.partition, read.nextOffset)) this.#mayRelease = true;
        if (read !== undefined)
          return this.#charge(filter === undefined ? read : await this.#select(read, filter, portionBytes));
      }
    } catch (thrown) {
      this.#end(toQuireError(thrown));
      throw thrown;
    }
  }

  close(): void {
    this.#end(new QuireError("CANCELLED", "the reader is closed"));
  }

  /** Only between two reads, because a position is too far ahead until the filter has selected its records. */
  #releaseChildren(): void {
    this.#mayRelease = false;
    const topic = this.#held.isEmpty ? undefined : this.#routing.view.topic(this.#selection.topic);
    if (topic === undefined) return;
    const positionOf = (partition: number): number => {
      const reader = this.#readers.get(partition);
      return reader === undefined ? Number.POSITIVE_INFINITY : (reader.position ?? 0);
    };
    for (const child of this.#held.release(topic, positionOf))
      this.#turns.ready(this.#readers.get(child) as FeedReader);
  }

  #mayTake(): boolean {
    return !this.#turns.isIdle && this.#outflow.isOpen();
  }

  async #select(read: FollowedBatches, matcher: RecordMatcher, bytesMax: number): Promise<FollowedBatches> {
    const reader = this.#readers.get(read.partition) as FeedReader;
    const { dataPlane, view } = this.#routing;
    const { replicaSetId } = reader.at;
    const recordBytesMax = servedBytesMaxOf(view.partitionOf(replicaSetId)?.topic.settings);
    const selected = await selectBatches(dataPlane.selector, {
      read,
      replicaSetId,
      matcher,
      bytesMax,
      recordBytesMax,
      lane: this.#lane,
    });
    this.signal.throwIfAborted();
    reader.position = selected.nextOffset;
    return selected;
  }

  #charge(read: FollowedBatches): FollowedBatches {
    let records = 0;
    for (const { recordCount } of read.batches) records += recordCount;
    this.#outflow.sent(records, bodyBytesOf(read.batches));
    const skipped = Math.max(0, read.fromOffset - (read.batches[0]?.baseOffset ?? read.fromOffset));
    this.#log?.sent(read.partition, read.nextOffset, Math.max(0, records - skipped));
    return read;
  }

  #add({ name, topicId, assignments, growths }: TopicInfo, partition: number, from: Position): void {
    const { replicaSetId } = assignments[partition] as PartitionInfo;
    const uncommitted = this.#selection.uncommitted === true;
    const at = { topic: name, topicId, partition, replicaSetId, uncommitted, rack: this.#selection.rack };
    if (growths !== undefined) this.#held.hold(partition);
    // A held child only looks up its start.
    const ready = (reader: FeedReader): void => (this.#held.has(partition) ? this.#wake() : this.#turns.ready(reader));
    this.#readers.set(partition, new FeedReader(this.#routing.feeds, at, from, ready));
  }

  #checkTopic(): void {
    const { topic: name, partitions } = this.#selection;
    const topic = this.#routing.view.topic(name);
    if (topic?.topicId !== this.topicId)
      return this.#end(topic === undefined ? topicNotFound(name) : topicReplaced(name));
    while (partitions === undefined && this.#readers.size < topic.partitions)
      this.#add(topic, this.#readers.size, { kind: "earliest" });
    if (this.#held.isEmpty) return;
    this.#mayRelease = true;
    this.#wake();
  }

  #sleep(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  #end(reason: QuireError): void {
    if (this.signal.aborted) return;
    for (const unwatch of this.#unwatch) unwatch?.();
    for (const reader of this.#readers.values()) reader.close();
    this.#turns.close();
    this.#outflow.close();
    this.#log?.close();
    this.#ended.abort(reason);
    this.#wake();
  }
}
