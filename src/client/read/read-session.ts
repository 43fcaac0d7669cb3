import { Fifo } from "../../base/algorithms/fifo.ts";
import type { QuireError } from "../../base/errors.ts";
import type { Timer } from "../../base/ports.ts";
import { HeldChildren } from "../../base/topics/held-children.ts";
import type { PositionMessage } from "../../wire/messages/messages.ts";
import { isRefusal } from "../access/refusal.ts";
import type { Connections } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { type FetchedBatch, PartitionSubscription, type PartitionSubscriptionParts } from "./partition-subscription.ts";
import type { ReadOptions } from "./read-options.ts";
import { SubscribeConnection } from "./subscribe-connection.ts";
import { earliest } from "./topic-position.ts";

export interface ReadPlan
  extends Pick<PartitionSubscriptionParts, "bytesMaxOf" | "filter" | "isInGroup" | "needsLeader"> {
  readonly topic: string;
  /** Keyed by partition number. */
  readonly startPositions: ReadonlyMap<number, PositionMessage>;
  /** Keyed by partition number. Partitions without an end offset are read until the session is closed. */
  readonly endOffsets: ReadonlyMap<number, number>;
  /** Whether the session also reads partitions that are added to the topic later. */
  readonly includesNewPartitions: boolean;
  /**
   * Whether a child of a growth is read only after the fences of its ancestors. The caller must use the batches in the
   * order of `shift`. A consumer group has its coordinator for this.
   */
  readonly keepsKeyOrder?: boolean;
  readonly outOfRange: NonNullable<ReadOptions["outOfRange"]>;
  readonly uncommitted: boolean;
  /**
   * Called when the next offset of a partition was out of range, usually because its record was deleted, and reading
   * continues at `offset`. Batches that arrive after this call begin at `offset` or later.
   */
  readonly onSkip?: (partition: number, offset: number) => void;
  /** Called with the offset at which a partition begins, if its start position is not an offset. */
  readonly onStart?: (partition: number, offset: number) => void;
  /** Whether a batch that was taken with `shift` is the newest one in a buffer of the caller, and has not been used. */
  readonly isBuffered?: (batch: FetchedBatch) => boolean;
  /** Called with every error that no retry can resolve. `ReadSession.failure` is only the first one. */
  readonly onFailure?: (error: QuireError) => void;
}

export interface ReadSessionParts {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly connections: Connections;
}

/** Returns the interval in milliseconds at which a session checks for silent streams and missing leaders. */
const tickMs = ({ silenceMs, stallMs }: ClientOptions): number =>
  Math.max(20, Math.min(1_000, silenceMs / 5, stallMs / 2));

/**
 * Reads several partitions of one topic, and keeps their batches until the program takes them. The memory is limited:
 * each broker sends about `readAheadBytes` in advance, and no stream is opened while that many bytes wait for the
 * program.
 */
export class ReadSession {
  readonly #plan: ReadPlan;
  readonly #parts: ReadSessionParts;
  readonly #onChange: () => void;
  readonly #subscriptionParts: PartitionSubscriptionParts;
  /** Keyed by partition number. */
  readonly #subscriptions = new Map<number, PartitionSubscription>();
  readonly #held = new HeldChildren();
  /** Keyed by address. */
  readonly #brokers = new Map<string, SubscribeConnection<PartitionSubscription>>();
  readonly #batches = new Fifo<FetchedBatch>();
  /** Those of `#batches` that have no records. */
  readonly #gaps = new WeakSet<FetchedBatch>();
  /** The total size in bytes of the batches that were received but not released. */
  #bytes = 0;
  readonly #stopWatching: () => void;
  readonly #tickTimer: Timer;
  #retryTimer: Timer | undefined;
  #isScheduled = false;
  #isClosed = false;
  #failure: QuireError | undefined;

  /**
   * @param onChange called when there are new batches, when a partition has reached its end, after a failure, and after
   *   `close`
   */
  constructor(plan: ReadPlan, parts: ReadSessionParts, onChange: () => void) {
    const { options, ports, metadata } = parts;
    this.#plan = plan;
    this.#parts = parts;
    this.#onChange = onChange;
    this.#subscriptionParts = {
      topic: plan.topic,
      outOfRange: plan.outOfRange,
      uncommitted: plan.uncommitted,
      filter: plan.filter,
      isInGroup: plan.isInGroup,
      options,
      ports,
      metadata,
      connectionTo: (address) => this.#brokers.get(address) ?? this.#connect(address),
      hasRoom: () => this.#bytes < options.readAheadBytes,
      bytesMaxOf: plan.bytesMaxOf,
      needsLeader: plan.needsLeader,
      onBatch: (batch) => {
        this.#batches.push(batch);
        this.#bytes += batch.batch.body.length;
        if (batch.batch.recordCount === 0) this.#gaps.add(batch);
      },
      isWaiting: (gap) => this.#gaps.has(gap) || plan.isBuffered?.(gap) === true,
      onSkip: (partition, offset) => plan.onSkip?.(partition, offset),
      onStart: (partition, offset) => plan.onStart?.(partition, offset),
      onChange: () => this.#schedule(),
      onDone: onChange,
      onFailure: (error) => this.#fail(error),
    };
    for (const [partition, position] of plan.startPositions) this.#add(partition, position);
    metadata.follow(plan.topic);
    this.#stopWatching = metadata.onChange(() => this.#schedule());
    this.#tickTimer = ports.clock.every(tickMs(options), () => this.#tick());
    this.#schedule();
  }

  get failure(): QuireError | undefined {
    return this.#failure;
  }

  /** Whether every partition has reached its end offset and all batches were taken. */
  get isDone(): boolean {
    return (
      this.#batches.size === 0 &&
      !this.#plan.includesNewPartitions &&
      [...this.#subscriptions.values()].every(({ isDone }) => isDone)
    );
  }

  /** The batch that `shift` returns next. */
  get first(): FetchedBatch | undefined {
    return this.#batches.at(0);
  }

  /** Removes and returns the oldest batch. The caller must call `release` when the batch is no longer needed. */
  shift(): FetchedBatch | undefined {
    const batch = this.#batches.shift();
    if (batch?.batch.recordCount === 0) this.#gaps.delete(batch);
    return batch;
  }

  /** Returns the credit of a batch to its broker, which can then send more. */
  release({ batch, connection, callNumber }: FetchedBatch): void {
    // A call to `#subscribe` visits every partition, so it is made only if a subscription may be waiting for room.
    if (!this.#subscriptionParts.hasRoom()) this.#schedule();
    this.#bytes -= batch.body.length;
    connection.release(batch.body.length, callNumber);
  }

  /**
   * Starts to read a partition at `position`. If the session already reads the partition, its batches are dropped
   * first.
   */
  add(partition: number, position: PositionMessage): void {
    this.remove(partition);
    this.#add(partition, position);
    this.#schedule();
  }

  /** Stops reading a partition and drops its batches. */
  remove(partition: number): void {
    const subscription = this.#subscriptions.get(partition);
    if (subscription === undefined) return;
    subscription.close();
    this.#subscriptions.delete(partition);
    for (let left = this.#batches.size; left > 0; left--) {
      const batch = this.#batches.shift() as FetchedBatch;
      if (batch.partition === partition) this.release(batch);
      else this.#batches.push(batch);
    }
  }

  pause(partition: number, isPaused: boolean): void {
    this.#subscriptions.get(partition)?.pause(isPaused);
  }

  /** See `PartitionSubscription.rewind`. All batches must have been taken. */
  rewind(partition: number, offset: number): boolean {
    return this.#subscriptions.get(partition)?.rewind(offset) ?? false;
  }

  /** Receives no further batches. Those that have arrived can still be taken. */
  stopReceiving(): void {
    for (const subscription of this.#subscriptions.values()) subscription.close();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stopWatching();
    this.#tickTimer.cancel();
    this.#retryTimer?.cancel();
    for (const broker of this.#brokers.values()) broker.close();
    this.#batches.clear();
    this.#onChange();
  }

  #add(partition: number, position: PositionMessage): void {
    const end = this.#plan.endOffsets.get(partition) ?? Number.POSITIVE_INFINITY;
    if (this.#plan.keepsKeyOrder === true) this.#held.hold(partition);
    this.#subscriptions.set(partition, new PartitionSubscription(partition, position, end, this.#subscriptionParts));
  }

  /** Schedules one call to `#subscribe` after the IO of the event loop's current turn. */
  #schedule(): void {
    if (this.#isScheduled || this.#isClosed) return;
    this.#isScheduled = true;
    this.#parts.ports.clock.soon(() => {
      this.#isScheduled = false;
      if (!this.#isClosed) this.#subscribe();
    });
  }

  #subscribe(): void {
    const { clock } = this.#parts.ports;
    if (this.#plan.includesNewPartitions) this.#addNewPartitions();
    if (!this.#held.isEmpty) this.#releaseChildren();
    const nowMs = clock.monotonicMs();
    let wakeMs = Number.POSITIVE_INFINITY;
    for (const subscription of this.#subscriptions.values())
      if (!this.#held.has(subscription.partition)) wakeMs = Math.min(wakeMs, subscription.subscribe(nowMs));
    this.#retryTimer?.cancel();
    this.#retryTimer =
      wakeMs === Number.POSITIVE_INFINITY
        ? undefined
        : clock.after(Math.max(1, wakeMs - nowMs), () => this.#schedule());
  }

  #addNewPartitions(): void {
    const count = this.#parts.metadata.cache.topic(this.#plan.topic)?.partitions.length ?? 0;
    for (let partition = this.#subscriptions.size; partition < count; partition++) this.#add(partition, earliest);
  }

  #releaseChildren(): void {
    const route = this.#parts.metadata.cache.topic(this.#plan.topic);
    this.#held.release(
      { partitions: route?.partitions.length ?? 0, growths: route?.growths },
      (partition) => this.#subscriptions.get(partition)?.next ?? Number.POSITIVE_INFINITY,
    );
  }

  #moved({ partition, next }: PartitionSubscription): void {
    if (!this.#held.isEmpty && this.#held.isDue(partition, next)) this.#schedule();
  }

  #connect(address: string): SubscribeConnection<PartitionSubscription> {
    const { options, ports, connections } = this.#parts;
    const broker = new SubscribeConnection<PartitionSubscription>(
      { address, options, ports, connections },
      {
        onOpen: () => this.#schedule(),
        onBatches: (subscription, batches) => {
          if (subscription.onBatches(batches)) this.#onChange();
          this.#moved(subscription);
        },
        onStarted: (subscription, started) => {
          subscription.onStarted(started);
          this.#moved(subscription);
        },
        onEnd: (subscription, end) => {
          subscription.onEnd(end, address);
          if (this.#batches.size > 0) this.#onChange();
        },
        onClosed: (error, subscriptions) => {
          for (const subscription of subscriptions) subscription.onConnectionClosed();
          options.logger.debug({ address, error }, "the subscribe stream ended");
          if (
            error.reason === "UNSUPPORTED" ||
            error.reason === "INVALID_FIELD" ||
            (isRefusal(error) && this.#needs(address))
          )
            this.#fail(error);
          else this.#schedule();
        },
      },
    );
    this.#brokers.set(address, broker);
    return broker;
  }

  /** Whether a broker leads a partition that is still being read. */
  #needs(address: string): boolean {
    const { cache } = this.#parts.metadata;
    return [...this.#subscriptions.values()].some(
      ({ isDone, partition }) => !isDone && cache.leader(this.#plan.topic, partition)?.address === address,
    );
  }

  #tick(): void {
    const nowMs = this.#parts.ports.clock.monotonicMs();
    for (const broker of this.#brokers.values()) broker.checkSilence(nowMs);
    // A child that lacks metadata searches for it like a partition without a leader.
    for (const subscription of this.#subscriptions.values())
      if (!this.#held.has(subscription.partition) || this.#held.lacksMetadata) subscription.onTick(nowMs);
  }

  #fail(error: QuireError): void {
    this.#failure ??= error;
    this.#onChange();
    this.#plan.onFailure?.(error);
  }
}
