import { unreachable } from "../base/assert.ts";
import { maySee } from "../base/call-context.ts";
import { topicSubscription } from "../base/connections/subscription-log.ts";
import { QuireError, toQuireError } from "../base/errors.ts";
import type { NodeId, Offset, Term } from "../base/ids.ts";
import { KIB, limits, MIB } from "../base/limits.ts";
import { endOffsetOf } from "../base/records/frame.ts";
import type { FetchResult, Position, ReadTarget } from "../core/broker/data-plane-port.ts";
import type { BidiHandler, BidiStream } from "../server/listener/grpc/server-stream.ts";
import { batchesForBroker, fetchedBatch } from "../server/routing/fetched-batch.ts";
import type {
  Init,
  RecordBatch,
  SubscribeAdd,
  SubscribeGrant,
  SubscribeRequest,
  SubscribeResponse,
} from "../wire/messages/messages.ts";
import { toStatus } from "../wire/status.ts";
import { SubscribeCount } from "./connections/subscribe-counts.ts";
import { type Edge, leaderAfter, leaderMessage, leaderOf, partRefused } from "./edge.ts";
import { stepRefusal } from "./security/authorize-step.ts";
import { toSubscribe } from "./security/needs.ts";
import { StreamFilters } from "./stream-filters.ts";
import { Subscription, type SubscriptionHost } from "./subscription.ts";
import { integer, partitionNumber, positionField, rackField, refuseField, topicName } from "./validate.ts";

/**
 * The memory for messages that wait for slow clients, divided among all Subscribe streams of this broker. The streams
 * can use more than this: see `SHARE_BYTES_MAX`.
 */
const WAITING_BYTES_MAX = 16 * MIB;
/**
 * The bounds of one stream's share of `WAITING_BYTES_MAX`. A message with records is added only while less than one
 * share is waiting. It contains at most one share of records, unless a single batch is larger. Apart from such batches,
 * a stream therefore uses about two shares at most. The lower bound keeps messages efficient. The upper bound lets
 * subscriptions take turns.
 */
const SHARE_BYTES_MAX = limits.sharedMessageBytes;
const SHARE_BYTES_MIN = 32 * KIB;
const CONTROL_BYTES = 64;
/**
 * The maximum number of steps (add, seek, remove) in progress on one stream. The next step is read only after one of
 * them is complete.
 */
const STEPS_MAX = 256;
const BATCH_HEADER_BYTES = 100;

/** Divides the memory for messages that wait for slow clients. All Subscribe streams of a broker have equal shares. */
export class SubscribeMemory {
  /** The open Subscribe and Follow streams of the broker. */
  readonly streams = new Set<{ readonly waitingBytes: number }>();

  get shareBytes(): number {
    return Math.min(SHARE_BYTES_MAX, Math.max(SHARE_BYTES_MIN, Math.floor(WAITING_BYTES_MAX / this.streams.size)));
  }

  get waitingBytes(): number {
    let bytes = 0;
    for (const { waitingBytes } of this.streams) bytes += waitingBytes;
    return bytes;
  }
}

/**
 * A Subscribe stream, which sends the batches of many partitions. Subscriptions with records to read take turns, with
 * one read per turn. A turn needs credit from the client and room in the stream's share of memory.
 */
export class SubscribeStream implements BidiHandler<SubscribeRequest>, SubscriptionHost {
  readonly dataPlane: Edge["dataPlane"];
  readonly #edge: Edge;
  readonly #memory: SubscribeMemory;
  readonly #stream: BidiStream<SubscribeRequest, Init<SubscribeResponse>>;
  readonly #subscriptions = new Map<number, Subscription>();
  readonly #filters = new StreamFilters(() => [...this.#subscriptions.values()].map(({ at }) => at.filter));
  /** Subscriptions that may have records to read, in the order of their turns. */
  #turns: Subscription[] = [];
  #isTakingTurns = false;
  #credit = 0;
  #sentBytes = 0;
  #stepsInProgress = 0;
  #isHalfClosed = false;

  constructor(edge: Edge, memory: SubscribeMemory, stream: BidiStream<SubscribeRequest, Init<SubscribeResponse>>) {
    this.#edge = edge;
    this.dataPlane = edge.dataPlane;
    this.#memory = memory;
    this.#stream = stream;
    memory.streams.add(stream);
    stream.serve(this, SHARE_BYTES_MAX);
    stream.onSilence(edge.limits.streamHeartbeatMs / 2, () => this.#control({ step: "heartbeat", heartbeat: {} }));
    stream.context.permissions?.watch(() => {
      for (const subscription of [...this.#subscriptions.values()]) this.#authorize(subscription);
    });
    stream.acknowledge();
  }

  writable(): void {
    this.#readOrPause();
    this.#startTurns();
  }

  halfClosed(): void {
    this.#isHalfClosed = true;
    this.#endIfDone();
  }

  closed(): void {
    this.#memory.streams.delete(this.#stream);
    for (const subscription of this.#subscriptions.values()) subscription.close();
    this.#subscriptions.clear();
    this.#turns = [];
  }

  started(subscription: Subscription, offset: Offset, term: Term, nodeId: NodeId = this.#edge.view.self): void {
    const leader = leaderMessage(this.#edge.view, { nodeId, term }, subscription.at);
    subscription.count?.started(offset);
    const started = { subscriptionId: subscription.id, offset, leader, topicId: leader.topicId };
    this.#control({
      step: "started",
      started: subscription.at.filter === undefined ? started : { ...started, isFiltered: true },
    });
  }

  runnable(subscription: Subscription): void {
    if (subscription.isQueued) return;
    subscription.isQueued = true;
    this.#turns.push(subscription);
    this.#startTurns();
  }

  ended(subscription: Subscription, error: QuireError | undefined): void {
    this.#subscriptions.delete(subscription.id);
    const known =
      error === undefined
        ? leaderOf(this.#edge.view, subscription.at)
        : leaderAfter(error, this.#edge.view, subscription.at);
    const leader = maySee(this.#stream.context, "topic", subscription.at.topic) ? known : null;
    if (error !== undefined) partRefused(error, this.#edge);
    this.#control({
      step: "end",
      end: { subscriptionId: subscription.id, error: error === undefined ? null : toStatus(error), leader },
    });
    this.#endIfDone();
  }

  receive(message: SubscribeRequest): void {
    switch (message.step) {
      case "add":
        return this.#add(message.add);
      case "seek": {
        const { subscriptionId, position } = message.seek;
        const target = positionField(position, "seek.position");
        return this.#withSubscription(subscriptionId, "seek.subscription_id", (subscription) =>
          subscription.seek(target),
        );
      }
      case "remove":
        return this.#withSubscription(message.remove.subscriptionId, "remove.subscription_id", (subscription) =>
          subscription.remove(),
        );
      case "credit":
        this.#credit = Math.max(
          this.#credit,
          integer(message.credit.totalBytes, "credit.total_bytes", 0, Number.MAX_SAFE_INTEGER),
        );
        return this.#startTurns();
      case "grant":
        return this.#grant(message.grant);
      case undefined:
        return refuseField(
          "step",
          "is missing or not known to this broker",
          "set one of add, seek, remove, credit and grant",
        );
      default:
        return unreachable(message);
    }
  }

  /** An invalid or used id ends the stream, because an End message could not name the failed subscription. */
  #add(add: SubscribeAdd): void {
    const id = integer(add.subscriptionId, "add.subscription_id", 1, Number.MAX_SAFE_INTEGER);
    if (this.#subscriptions.has(id)) {
      throw new QuireError(
        "SUBSCRIPTION_ALREADY_EXISTS",
        `subscription ${id} is on this stream already; give each subscription its own id`,
        {
          details: { subscriptionId: id },
        },
      );
    }
    const parsed = parseAdd(add, this.#filters);
    if (parsed instanceof QuireError) return this.#refuse(id, parsed);
    const { at, start, bytesMax } = parsed;
    const subscription = new Subscription(this, id, { ...at, lane: this.#stream.context.lane });
    if (bytesMax !== 0) subscription.bytesLeft = bytesMax;
    if (add.grantedBytes !== undefined) {
      subscription.bytesLeft = integer(add.grantedBytes, "add.granted_bytes", 0, Number.MAX_SAFE_INTEGER);
      subscription.hasOwnCredit = true;
    }
    const max = this.#edge.limits.subscriptionsPerStreamMax;
    if (this.#subscriptions.size >= max) {
      const error = new QuireError(
        "TOO_MANY_STREAMS",
        `the stream has ${max} subscriptions, which is the limit; open another stream`,
        {
          details: { limit: max },
        },
      );
      this.ended(subscription, error);
      return;
    }
    this.#subscriptions.set(id, subscription);
    if (!this.#authorize(subscription)) return;
    subscription.unlist = this.#stream.context.subscriptions?.hold(topicSubscription(at.topic));
    subscription.count = new SubscribeCount(this.#stream.context.subscriptions, add);
    this.#track(subscription.seek(start));
  }

  #grant({ subscriptionId, bytes }: SubscribeGrant): void {
    const subscription = this.#subscriptions.get(
      integer(subscriptionId, "grant.subscription_id", 1, Number.MAX_SAFE_INTEGER),
    );
    const granted = integer(bytes, "grant.bytes", 0, Number.MAX_SAFE_INTEGER);
    if (subscription === undefined) return;
    subscription.bytesLeft += granted;
    if (subscription.readable) this.runnable(subscription);
  }

  /** Returns whether the caller may read the topic of a subscription. If not, ends the subscription. */
  #authorize(subscription: Subscription): boolean {
    const denied = stepRefusal(this.#stream.context, toSubscribe, subscription.at, this.#edge);
    if (denied !== undefined) subscription.end(denied);
    return denied === undefined;
  }

  /**
   * Runs a step for a subscription. If the subscription does not exist, for example because it has just ended, answers
   * with an End message instead of ending the stream.
   */
  #withSubscription(id: number, field: string, run: (subscription: Subscription) => Promise<void>): void {
    const subscription = this.#subscriptions.get(integer(id, field, 1, Number.MAX_SAFE_INTEGER));
    if (subscription !== undefined) {
      this.#track(run(subscription));
      return;
    }
    const error = new QuireError("SUBSCRIPTION_NOT_FOUND", `subscription ${id} is not on this stream, or has ended`, {
      details: { subscriptionId: id },
    });
    this.#refuse(id, error);
  }

  /** Answers a step for which there is no subscription. */
  #refuse(id: number, error: QuireError): void {
    partRefused(error, this.#edge);
    this.#control({ step: "end", end: { subscriptionId: id, error: toStatus(error), leader: null } });
  }

  /** Counts a step as in progress until it is complete. */
  #track(step: Promise<void>): void {
    this.#stepsInProgress += 1;
    this.#readOrPause();
    step.then(
      () => {
        this.#stepsInProgress -= 1;
        this.#readOrPause();
      },
      (thrown: unknown) => this.#stream.fail(thrown),
    );
  }

  /** Stops reading while too many steps are in progress, or while too many messages wait for the client. */
  #readOrPause(): void {
    this.#stream.read(this.#stepsInProgress < STEPS_MAX && this.#stream.writable);
  }

  #startTurns(): void {
    if (this.#isTakingTurns) return;
    this.#isTakingTurns = true;
    this.#takeTurns().catch((thrown: unknown) => this.#stream.fail(thrown));
  }

  async #takeTurns(): Promise<void> {
    let hasWaited = false;
    try {
      while (this.#maySend() && this.#turns.length > 0 && this.#stream.outflow?.isOpen() !== false) {
        const turn: Promise<void> | undefined = hasWaited ? undefined : this.#stream.context.lane?.pace();
        hasWaited = turn !== undefined;
        if (turn !== undefined) {
          await turn;
          continue;
        }
        const subscription = this.#turns.shift();
        if (subscription === undefined) break;
        subscription.isQueued = false;
        if (!subscription.readable) continue;
        const bytesMax = Math.min(
          this.#memory.shareBytes,
          this.#credit - this.#sentBytes,
          this.#stream.outflow?.bytesMax ?? SHARE_BYTES_MAX,
        );
        const reading = subscription.read(Math.min(bytesMax, subscription.bytesLeft), (result) =>
          this.#send(subscription, result),
        );
        await (subscription.hasOwnCredit && this.#stream.context.forwarded
          ? this.#unlessSlow(subscription, reading)
          : reading);
      }
    } finally {
      // This runs in the same turn of the event loop as the last check of the queue, so no subscription can be added in
      // between and be missed.
      this.#isTakingTurns = false;
    }
    this.#endIfDone();
  }

  /**
   * Waits for a read from memory, and lets a read from disk finish beside the next turns. It can take seconds, and
   * another broker's stream carries the partitions of all its clients. That broker bounds the credit of such reads, and
   * thereby their memory.
   */
  #unlessSlow(subscription: Subscription, reading: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      let isSlow = false;
      this.#edge.clock.soon(() => {
        isSlow = true;
        resolve();
      });
      reading.then(
        () => (isSlow ? this.runnable(subscription) : resolve()),
        (thrown: unknown) => (isSlow ? this.#stream.fail(thrown) : reject(thrown)),
      );
    });
  }

  #maySend(): boolean {
    return (
      this.#stream.writable && this.#stream.waitingBytes < this.#memory.shareBytes && this.#sentBytes < this.#credit
    );
  }

  #send(subscription: Subscription, result: FetchResult | undefined): void {
    if (result === undefined) {
      if (subscription.isCaughtUpKnown) return;
      subscription.isCaughtUpKnown = true;
      this.#control({
        step: "caughtUp",
        caughtUp: { subscriptionId: subscription.id, offset: subscription.position ?? 0 },
      });
      return;
    }
    let bytes = 0;
    for (const { body } of result.frames) bytes += body.length;
    this.#sentBytes += bytes;
    subscription.bytesLeft -= bytes;
    const { readableOffset, frames } = result;
    // After the first CaughtUp, a batch that ends at the readable offset also tells the client that it has read all
    // records.
    if (result.nextOffset < readableOffset) subscription.isCaughtUpKnown = false;
    const batches = this.#stream.context.forwarded
      ? batchesForBroker(this.#edge.dataPlane, subscription.at.topic, frames)
      : frames.map(fetchedBatch);
    subscription.count?.sent(batches, result.nextOffset);
    this.#write(
      {
        step: "batches",
        batches: { subscriptionId: subscription.id, batches: withGap(batches, result), highWatermark: readableOffset },
      },
      bytes + (frames.length + 1) * BATCH_HEADER_BYTES,
    );
    this.runnable(subscription);
  }

  #control(message: Init<SubscribeResponse>): void {
    this.#write(message, CONTROL_BYTES);
  }

  #write(message: Init<SubscribeResponse>, bytes: number): void {
    this.#stream.write(message, bytes);
    this.#readOrPause();
  }

  /** Ends the stream after a half close, when no subscription can get more or the client's credit is used up. */
  #endIfDone(): void {
    if (!this.#isHalfClosed) return;
    if (this.#sentBytes < this.#credit)
      for (const { bytesLeft } of this.#subscriptions.values()) if (bytesLeft > 0) return;
    this.#stream.end();
  }
}

function parseAdd(
  add: SubscribeAdd,
  filters: StreamFilters,
): { at: ReadTarget; start: Position; bytesMax: number } | QuireError {
  const { topic, partition, position, uncommitted, kafkaCompressions, maxBytes } = add;
  try {
    const filter = filters.compile(add.filter, "add.filter");
    return {
      at: {
        topic: topicName(topic, "add.topic"),
        partition: partitionNumber(partition, "add.partition"),
        uncommitted,
        kafkaCompressions,
        filter,
        rack: rackField(add.rack, "add.rack"),
      },
      start: positionField(position, "add.position"),
      bytesMax: integer(maxBytes, "add.max_bytes", 0, Number.MAX_SAFE_INTEGER),
    };
  } catch (thrown) {
    return toQuireError(thrown);
  }
}

/**
 * After aborted or skipped records, adds a batch without records. A client that knows nothing of transactions thereby
 * learns its position, and reaches its end offset.
 */
function withGap(batches: Init<RecordBatch>[], { frames, nextOffset, leader }: FetchResult): Init<RecordBatch>[] {
  const last = frames.at(-1);
  if (last === undefined || endOffsetOf(last) < nextOffset)
    batches.push({ baseOffset: nextOffset, term: leader.term, crc32: 0 });
  return batches;
}
