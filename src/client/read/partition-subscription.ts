import { QuireError } from "../../base/errors.ts";
import type { Filter } from "../../base/filters/filter.ts";
import { limits } from "../../base/limits.ts";
import { mayRetryRead, retryDelayMs } from "../../base/retry.ts";
import { readBatch } from "../../wire/codecs/batch-codec.ts";
import type {
  PartitionLeaderMessage,
  PositionMessage,
  RecordBatch,
  SubscribeBatches,
  SubscribeEnd,
  SubscribeStarted,
} from "../../wire/messages/messages.ts";
import { ProtoReader } from "../../wire/protobuf/proto-reader.ts";
import { fromStatus } from "../../wire/status.ts";
import { type Metadata, topicReplaced } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { ConditionTimer } from "../shared/condition-timer.ts";
import { NearFollower } from "./near-follower.ts";
import type { ReadOptions } from "./read-options.ts";
import type { SubscribeConnection } from "./subscribe-connection.ts";
import { atOffset, earliest, latest } from "./topic-position.ts";

/** A received batch of a partition, and the range of offsets to read in it. */
export interface FetchedBatch {
  readonly partition: number;
  readonly batch: RecordBatch;
  /**
   * The first offset to read. `to` is the offset after the last one. The batch may contain records before and after
   * this range.
   */
  readonly from: number;
  readonly to: number;
  readonly highWatermark: number;
  /** The term of the leader that has sent the batch. */
  readonly leaderTerm: number;
  /** The connection to which the flow-control credit of the batch is returned. */
  readonly connection: SubscribeConnection<PartitionSubscription>;
  readonly callNumber: number;
  /** Set if the broker could not read the batch to apply a filter. The batch then has no body. */
  readonly damage?: QuireError | undefined;
}

/** The dependencies, options and callbacks that all partitions of a `ReadSession` share. */
export interface PartitionSubscriptionParts {
  readonly topic: string;
  readonly outOfRange: NonNullable<ReadOptions["outOfRange"]>;
  readonly uncommitted: boolean;
  readonly filter?: Filter | undefined;
  /** Whether the records are read for a consumer group. */
  readonly isInGroup?: boolean | undefined;
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  /** Returns the connection to a broker. The connection may not be open yet. */
  readonly connectionTo: (address: string) => SubscribeConnection<PartitionSubscription>;
  /** Returns whether the received batches that are not released yet have fewer than `readAheadBytes` bytes in total. */
  readonly hasRoom: () => boolean;
  /** Returns the number of bytes after which a new subscription of the partition ends, or undefined for no limit. */
  readonly bytesMaxOf?: ((partition: number) => number | undefined) | undefined;
  /** Returns whether a client with a rack must still read a partition from its leader. */
  readonly needsLeader?: ((partition: number) => boolean) | undefined;
  readonly onBatch: (batch: FetchedBatch) => void;
  /** Whether the newest batch of a partition, which is a gap, still waits for the program. */
  readonly isWaiting: (gap: FetchedBatch) => boolean;
  /**
   * Called when the next offset was out of range, usually because its record was deleted, and reading continues at
   * `offset`.
   */
  readonly onSkip: (partition: number, offset: number) => void;
  /** Called when the first subscription has converted a named position or a time to an offset. */
  readonly onStart: (partition: number, offset: number) => void;
  /** Called when `subscribe` should be called again. */
  readonly onChange: () => void;
  /**
   * Called when a subscription starts at or after the end offset. The partition is then done without a further batch.
   */
  readonly onDone: () => void;
  readonly onFailure: (error: QuireError) => void;
}

/**
 * Keeps a partition subscribed at its leader. Subscribes again at the next offset after a stream breaks or the leader
 * changes. A client with a rack prefers a follower in that rack. Only the leader looks up positions, and only its
 * errors count.
 */
export class PartitionSubscription {
  readonly partition: number;
  readonly #parts: PartitionSubscriptionParts;
  /** The position at which the next subscription begins. It is an offset as soon as one is known. */
  #position: PositionMessage;
  /** The next offset to receive; 0 while it is unknown. */
  #next: number;
  /** The offset before which reading ends; infinity if reading has no end. */
  readonly #end: number;
  /** The connection that has the subscription. Undefined while the partition is not subscribed. */
  #connection: SubscribeConnection<PartitionSubscription> | undefined;
  #subscriptionId = 0;
  /** Whether the broker was asked to end the subscription. The next one begins after the last batch in transit. */
  #isEnding = false;
  /** The broker sends no more on this subscription after this many further bytes. */
  #bytesLeft = Number.POSITIVE_INFINITY;
  /** The term of the leader at which the partition is subscribed. */
  #term = 0;
  /** The id of the topic to which `#position` belongs. Empty until a broker has named it. */
  #topicId = "";
  #failuresInRow = 0;
  #resumeMs = 0;
  /** Measures for how long no leader has served the partition although it needs a subscription. */
  readonly #leaderless = new ConditionTimer();
  #isDone: boolean;
  #isPaused = false;
  /** Whether to call `onSkip` when the next subscription starts. */
  #isSkipping = false;
  /** The number of batches since the start or the last skip. */
  #consecutiveBatches = 0;
  /** The newest batch, if it has no records. */
  #gap: FetchedBatch | undefined;
  /** Undefined for a client without a rack. */
  readonly #near: NearFollower | undefined;
  /** Where the last subscription was made. A `lookup` asks the leader only for the offset of the position. */
  #source: "leader" | "follower" | "lookup" = "leader";

  constructor(partition: number, position: PositionMessage, end: number, parts: PartitionSubscriptionParts) {
    this.partition = partition;
    this.#parts = parts;
    this.#position = position;
    this.#next = position.position === "offset" ? position.offset : 0;
    this.#end = end;
    this.#isDone = this.#next >= end;
    this.#near = parts.options.rack === undefined ? undefined : new NearFollower(parts, partition);
  }

  /** Whether all records before the end offset were received or `close` was called. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** The next offset to receive; 0 while it is unknown, and infinity when the subscription is done. */
  get next(): number {
    return this.#isDone ? Number.POSITIVE_INFINITY : this.#next;
  }

  /**
   * Subscribes at the right broker if this is necessary and possible. Returns the monotonic time in milliseconds at
   * which to call this method again, or infinity if no call is needed before the next event.
   */
  subscribe(nowMs: number): number {
    if (this.#isDone || this.#isPaused) return Number.POSITIVE_INFINITY;
    if (this.#near === undefined) return this.#subscribe(nowMs, undefined);
    const follower = this.#near.find(nowMs);
    if (this.#connection !== undefined && this.#source === "follower" && this.#connection !== follower)
      this.#unsubscribe();
    // The leader serves until the follower's stream is open.
    else if (this.#connection !== undefined && this.#source === "leader" && follower?.isOpen === true) this.#askToEnd();
    return Math.min(this.#near.recheckMs, this.#subscribe(nowMs, follower));
  }

  #subscribe(nowMs: number, follower: SubscribeConnection<PartitionSubscription> | undefined): number {
    const { topic, metadata, connectionTo, hasRoom, bytesMaxOf, uncommitted, filter } = this.#parts;
    const leader = metadata.cache.leader(topic, this.partition);
    if (
      this.#connection !== undefined &&
      leader !== undefined &&
      leader.address !== this.#connection.address &&
      leader.term > this.#term
    )
      this.#unsubscribe();
    if (this.#connection !== undefined) return Number.POSITIVE_INFINITY;
    // Refusals during an election say nothing about its winner.
    if (leader !== undefined && leader.term > this.#term) {
      this.#failuresInRow = 0;
      this.#resumeMs = 0;
    }
    if (this.#resumeMs > nowMs) return this.#resumeMs;
    if (leader === undefined) return Number.POSITIVE_INFINITY;
    const source = follower === undefined ? "leader" : this.#position.position === "offset" ? "follower" : "lookup";
    const connection = follower !== undefined && source === "follower" ? follower : connectionTo(leader.address);
    this.#source = source;
    // Opens no stream while too many bytes wait for the program. On each new stream, the broker may send
    // `readAheadBytes`, so the number of waiting bytes would otherwise grow with every stream that breaks.
    if (!connection.isOpen) return hasRoom() ? connection.open(nowMs) : Number.POSITIVE_INFINITY;
    this.#connection = connection;
    this.#isEnding = false;
    this.#term = leader.term;
    const bytesMax = bytesMaxOf?.(this.partition);
    this.#bytesLeft = bytesMax ?? Number.POSITIVE_INFINITY;
    const rack = this.#near?.rack;
    const add = {
      topic,
      partition: this.partition,
      position: this.#position,
      uncommitted,
      maxBytes: bytesMax ?? 0,
      isInGroup: this.#parts.isInGroup === true,
      ...(rack !== undefined && { rack }),
      ...(source === "lookup" && { grantedBytes: 0 }),
    };
    this.#subscriptionId = connection.subscribe(this, filter === undefined ? add : { ...add, filter });
    return Number.POSITIVE_INFINITY;
  }

  close(): void {
    this.#isDone = true;
    this.#unsubscribe();
  }

  /**
   * Pauses or resumes the partition. A paused partition has no subscription, but receives the batches that are in
   * transit.
   */
  pause(isPaused: boolean): void {
    if (this.#isPaused === isPaused || this.#isDone) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#askToEnd();
    else this.#parts.onChange();
  }

  /**
   * Takes back the newest batch, and continues at `offset`, the end of the one before. Returns false and does nothing
   * if that would repeat a skip.
   */
  rewind(offset: number): boolean {
    if (this.#consecutiveBatches < 2) return false;
    this.#consecutiveBatches -= 1;
    this.#unsubscribe();
    this.#next = offset;
    this.#position = atOffset(offset);
    return true;
  }

  /** Handles a message with batches. Returns whether it contained new records. */
  onBatches({ batches, highWatermark }: Omit<SubscribeBatches, "subscriptionId">, damage?: QuireError): boolean {
    const connection = this.#connection;
    if (connection === undefined) return false;
    const { callNumber } = connection;
    let hasNews = false;
    for (const batch of batches) {
      this.#bytesLeft -= batch.body.length;
      const to = Math.min(batch.baseOffset + batch.recordCount, this.#end);
      if (this.#isDone || to <= this.#next) {
        connection.release(batch.body.length, callNumber);
        continue;
      }
      // After aborted or skipped records, a batch may be empty, or begin beyond the end.
      const from = Math.min(to, Math.max(batch.baseOffset, this.#next));
      this.#deliver({
        partition: this.partition,
        batch,
        from,
        to,
        highWatermark,
        leaderTerm: this.#term,
        connection,
        callNumber,
        damage,
      });
      hasNews = true;
      this.#failuresInRow = 0;
      this.#next = to;
      this.#position = atOffset(to);
      if (to >= this.#end) this.close();
    }
    if (hasNews && this.#source === "follower") this.#near?.pause.delivered();
    if (this.#bytesLeft <= 0) this.#askToEnd();
    return hasNews;
  }

  onStarted({ offset, leader, topicId }: SubscribeStarted): void {
    const { topic, metadata, onSkip, onStart, onDone, onChange, onFailure } = this.#parts;
    if (this.#source === "follower") {
      // A follower that is behind may have a former topic of this name, or follow a leader that was replaced.
      const isSameTopic = topicId === (this.#topicId || metadata.cache.topic(topic)?.topicId);
      if (!isSameTopic || (leader?.term ?? 0) < this.#term) return this.#leaveFollower();
    } else if (this.#source === "lookup") {
      this.#unsubscribe();
      onChange();
    }
    this.#topicId ||= topicId;
    if (topicId !== "" && topicId !== this.#topicId) {
      this.close();
      return onFailure(topicReplaced(topic));
    }
    this.#failuresInRow = 0;
    if (leader !== null) {
      this.#hint(leader);
      this.#term = Math.max(this.#term, leader.term);
    }
    if (this.#position.position === "offset") return;
    this.#next = offset;
    this.#position = atOffset(offset);
    if (this.#isSkipping) {
      this.#isSkipping = false;
      onSkip(this.partition, offset);
    } else onStart(this.partition, offset);
    if (offset < this.#end) return;
    this.close();
    onDone();
  }

  onEnd({ error: status, leader }: SubscribeEnd, address: string): void {
    const { topic, outOfRange, options, onChange, onFailure } = this.#parts;
    const error =
      status === null
        ? new QuireError("SHUTTING_DOWN", `broker at ${address} ended the subscription`)
        : fromStatus(status);
    if (this.#source === "follower" && !this.#isEnding) {
      options.logger.debug({ topic, partition: this.partition, address, error }, "a follower ended the subscription");
      this.#connection = undefined;
      return this.#leaveFollower();
    }
    const isPassed = this.#source !== "follower" && this.#passUnreadable(error);
    this.#connection = undefined;
    if (leader !== null) this.#hint(leader);
    // If the broker has ended it first, with an error, the next subscription meets that error again.
    if (this.#isEnding || isPassed) return onChange();
    if (error.reason === "OFFSET_OUT_OF_RANGE" && outOfRange !== "error") {
      const { partition } = this;
      options.logger.warn(
        { topic, partition, offset: this.#next, outOfRange, error },
        "the next offset is outside the range of the partition; reading continues at the position in outOfRange",
      );
      this.#position = outOfRange === "earliest" ? earliest : latest;
      this.#consecutiveBatches = 0;
      this.#next = 0;
      this.#topicId = "";
      this.#isSkipping = true;
    } else if (!mayRetryRead(error)) {
      onFailure(error);
      return;
    }
    this.#backOff(error, address);
    onChange();
  }

  onConnectionClosed(): void {
    this.#connection = undefined;
    if (this.#source === "follower") this.#leaveFollower();
  }

  /**
   * Starts a search for the leader if no leader has served the partition for `stallMs`, and fails if the partition was
   * deleted. Called regularly.
   */
  onTick(nowMs: number): void {
    const { topic, options, metadata, hasRoom, onFailure } = this.#parts;
    const isServed = this.#connection !== undefined && this.#failuresInRow === 0;
    // While too many bytes wait for the program, a partition may intentionally have no subscription.
    const isLeaderless = !this.#isDone && !this.#isPaused && !isServed && hasRoom();
    if (this.#leaderless.update(isLeaderless, nowMs) < options.stallMs) return;
    if (this.#source === "follower") this.#leaveFollower();
    metadata.searchLeader();
    metadata.checkAccess(topic, onFailure);
    // Without a subscription, no broker reports the deletion.
    metadata.checkExistence(topic, onFailure);
    metadata.checkPartition(topic, this.partition, onFailure);
  }

  /**
   * Extends a waiting gap instead of adding another one. Gaps use no credit, so a filter would add them without limit
   * while the program is busy.
   */
  #deliver(fetched: FetchedBatch): void {
    const isGap = fetched.batch.recordCount === 0;
    if (isGap && this.#gap !== undefined && this.#consecutiveBatches > 0 && this.#parts.isWaiting(this.#gap)) {
      Object.assign(this.#gap, fetched);
      return;
    }
    this.#gap = isGap ? fetched : undefined;
    this.#consecutiveBatches += 1;
    this.#parts.onBatch(fetched);
  }

  /**
   * Delivers a batch that the broker's filter cannot read as a damaged one. The program can then skip it, as without a
   * filter.
   */
  #passUnreadable(error: QuireError): boolean {
    const from = Number(error.details["offset"]);
    const to = Number(error.details["nextOffset"]);
    if (error.reason !== "CORRUPT_BATCH" || !(to > from)) return false;
    // The timestamps are unknown, so a start time must not skip the batch.
    const batch = {
      ...readBatch(new ProtoReader(Buffer.alloc(0))),
      baseOffset: from,
      recordCount: to - from,
      maxTimestampMs: limits.timestampMsMax,
    };
    return this.onBatches({ batches: [batch], highWatermark: to }, error);
  }

  /** Delays the next attempt, unless this is the first failure and the client already knows another leader. */
  #backOff(error: QuireError, address: string): void {
    const { topic, options, ports, metadata } = this.#parts;
    this.#failuresInRow += 1;
    const leader = metadata.cache.leader(topic, this.partition);
    if (this.#failuresInRow === 1 && leader !== undefined && leader.address !== address) return;
    this.#resumeMs = ports.clock.monotonicMs() + retryDelayMs(this.#failuresInRow, options, ports.random, error);
  }

  #leaveFollower(): void {
    this.#unsubscribe();
    this.#source = "leader";
    this.#near?.pause.failed(this.#parts.ports.clock.monotonicMs());
    this.#parts.onChange();
  }

  #askToEnd(): void {
    if (!this.#isEnding) this.#connection?.unsubscribe(this.#subscriptionId);
    this.#isEnding = true;
  }

  /** Ends the subscription at once, without the batches in transit. */
  #unsubscribe(): void {
    this.#askToEnd();
    this.#connection?.forget(this.#subscriptionId);
    this.#connection = undefined;
  }

  #hint(leader: PartitionLeaderMessage): void {
    this.#parts.metadata.hint(this.#parts.topic, this.partition, leader);
  }
}
