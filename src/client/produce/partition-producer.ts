import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { Acks } from "../../base/records/record-batch.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { isFencedOff } from "../../base/topics/key-routing.ts";
import type { ProduceResult } from "../../wire/messages/messages.ts";
import { fromStatus } from "../../wire/status.ts";
import { isRefusal } from "../access/refusal.ts";
import type { TopicRoute } from "../connection/metadata-cache.ts";
import type { AppendOptions } from "./append-options.ts";
import { LeaderWatch } from "./leader-watch.ts";
import { type Completion, OutgoingBatch, type OutgoingRecord } from "./outgoing-batch.ts";
import type { PartitionProducerParts } from "./partition-producer-parts.ts";
import { PartitionQueue } from "./partition-queue.ts";
import type { ProduceConnection } from "./produce-connection.ts";
import { SequenceCounter, withSequence } from "./sequence-counter.ts";
import { deadlineError, namesReason, outcomeUnknownError, overtakenError } from "./write-errors.ts";
import { verdictOnWrite } from "./write-verdict.ts";

export interface Attempt {
  readonly partition: PartitionProducer;
  readonly batch: OutgoingBatch;
}

/** Gets all batches of a partition after a fence has refused the oldest. None of them is sent again. */
export type PlaceAgain = (batches: readonly OutgoingBatch[], route: TopicRoute) => void;

/**
 * The first record of a batch sets the batch's deadline, so later records can get less than the full delivery timeout.
 * A record joins an open batch only if it gets at least this fraction of the timeout, counted from the time at which it
 * was sent.
 */
const TIMEOUT_PART_MIN = 0.9;

/**
 * A broker accepts no gap within an epoch. A written batch therefore proves that an earlier one is written too, and a
 * batch that is never written proves the same for a later one.
 */
const provesOutcome = ({ sequence }: OutgoingBatch, other: OutgoingBatch): boolean =>
  other.outcomeUnknown &&
  sequence !== undefined &&
  other.sequence?.epochs === sequence.epochs &&
  other.sequence.epoch === sequence.epoch;

/**
 * Sends the records of one partition to its leader in batches. Retries until each record is acknowledged or rejected.
 */
export class PartitionProducer {
  readonly topic: string;
  readonly partition: number;
  readonly #parts: PartitionProducerParts;
  readonly #queue: PartitionQueue<OutgoingBatch>;
  readonly #sequences: SequenceCounter;
  readonly #leader: LeaderWatch;
  /** The connection on which the batches in flight were sent. */
  #connection: ProduceConnection<Attempt> | undefined;
  /**
   * The lowest `routedBy` since the queue was last empty. All batches carry it, also those without keys, so that none
   * passes a fence that has refused an earlier one.
   */
  routedBy: number | undefined;
  /** See `DeadlineFacts.refusal`. */
  refusal: QuireError | undefined;
  readonly #placeAgain: PlaceAgain | undefined;

  /** @param placeAgain if undefined, the batches are rejected with PARTITIONS_ADDED once the metadata has the fence */
  constructor(topic: string, partition: number, parts: PartitionProducerParts, placeAgain?: PlaceAgain) {
    this.#placeAgain = placeAgain;
    this.topic = topic;
    this.partition = partition;
    this.#parts = parts;
    this.#queue = new PartitionQueue<OutgoingBatch>({
      inFlightMax: parts.options.inFlightBatchesMax,
      firstRun: parts.released.firstRun,
    });
    this.#sequences = new SequenceCounter(parts.released);
    const onTopicLost = (error: QuireError): void => this.rejectWaiting(error);
    this.#leader = new LeaderWatch({
      topic,
      partition,
      metadata: parts.metadata,
      stallMs: parts.options.stallMs,
      onTopicLost,
    });
  }

  get isEmpty(): boolean {
    return this.#queue.isEmpty;
  }

  /** Whether a batch still accepts records. */
  get hasOpenBatch(): boolean {
    return this.#queue.open !== undefined;
  }

  /** The number of batches in the queue, including those in flight. */
  get size(): number {
    return this.#queue.size;
  }

  /**
   * Adds a record to the open batch, or to a new one, and returns its encoded size in bytes. The caller must first
   * check the size of the record and whether the send buffer has room.
   */
  append(
    record: OutgoingRecord,
    completion: Completion,
    { sentMs, bytesAtMost, batchBytesMax, batchBytes, lingerMs, window, isPinned, routedBy, earlier }: AppendOptions,
  ): number {
    const { options, buffer, onChange } = this.#parts;
    let batch = this.#queue.open;
    if (
      batch === undefined ||
      batch.bytes + bytesAtMost > batchBytesMax ||
      sentMs + options.deliveryTimeoutMs * TIMEOUT_PART_MIN > batch.deadlineMs
    ) {
      if (batch !== undefined && window !== undefined) window.fullBatches += 1;
      batch = this.#begin(record, sentMs, lingerMs);
      batch.window = window;
      batch.isPinned = isPinned === true;
      onChange(this);
    }
    if (isPinned === true) batch.noteChoice(routedBy === undefined);
    if (routedBy !== undefined && routedBy <= (this.routedBy ?? routedBy)) this.routedBy = routedBy;
    if (earlier?.outcomeUnknown === true) [batch.outcomeUnknown, batch.topicId] = [true, earlier.topicId];
    const bytes = batch.add(record, completion);
    buffer.add(bytes);
    if (
      batch.bytes >= Math.min(batchBytes ?? options.batchBytes, batchBytesMax) ||
      batch.records >= limits.batchRecords
    )
      this.closeBatch();
    return bytes;
  }

  /**
   * Adds a record to the open batch if that has less than `bytesMax` so far, and room for further records. Returns its
   * encoded size, or 0 if it was not added.
   */
  extend(record: OutgoingRecord, completion: Completion, bytesMax: number): number {
    const batch = this.#queue.open;
    if (batch === undefined || batch.bytes >= bytesMax || batch.records + 1 >= limits.batchRecords) return 0;
    const bytes = batch.add(record, completion);
    this.#parts.buffer.add(bytes);
    return bytes;
  }

  /** Treats the open batch, if there is one, as full. */
  closeBatch(): void {
    const batch = this.#queue.open;
    if (batch === undefined) return;
    this.#queue.close();
    if (batch.window !== undefined) batch.window.fullBatches += 1;
    this.#parts.onChange(this);
  }

  /**
   * Sends all batches that can be sent now. Returns the monotonic time at which to call this method again, or infinity
   * if no batch can be sent before the next event, such as an answer.
   */
  send(nowMs: number, isFlushing: boolean): number {
    const { identity, connectionTo } = this.#parts;
    if (this.#queue.next?.lastError !== undefined) this.#crossFence(this.#queue.next);
    const leader = this.#leader.known;
    if (leader === undefined || this.#queue.isEmpty) return Number.POSITIVE_INFINITY;
    const epochs = identity?.epochs();
    if (identity !== undefined && epochs === undefined) return Number.POSITIVE_INFINITY;
    const connection = connectionTo(leader.nodeId, leader.address);
    // To keep the records in order, no batch is sent to a new leader while batches to the former leader are in flight.
    if (this.#queue.inFlight.length > 0 && this.#connection !== connection) return Number.POSITIVE_INFINITY;
    if (!connection.isWritable) return connection.open(nowMs);
    this.#connection = connection;
    if (this.#leader.isLater(leader)) this.#queue.forgetFailures();
    this.#leader.use(leader);
    while (connection.isWritable) {
      if (epochs !== undefined && this.#sequences.isExhausted(epochs)) {
        identity?.renew(epochs);
        break;
      }
      const batch = this.#queue.take(nowMs, isFlushing);
      if (batch === undefined) break;
      batch.attempts += 1;
      // With its sequence, the batch would be refused as fenced, because the batch before it has begun a new epoch.
      if (batch.sequence !== undefined && !batch.outcomeUnknown && this.#sequences.followsGap(batch.sequence))
        batch.sequence = undefined;
      if (epochs !== undefined) batch.sequence ??= this.#sequences.next(epochs, batch.records);
      this.#sendBatch(connection, batch, nowMs);
    }
    return this.#queue.wakeMs() ?? Number.POSITIVE_INFINITY;
  }

  onResult(batch: OutgoingBatch, result: ProduceResult, nodeId: number): void {
    const { metadata, onChange } = this.#parts;
    // A broker that has just deleted the topic does not name its id, so the cache could not tell that the answer is
    // about a former topic.
    if (result.leader !== null && batch.topicId === metadata.cache.topic(this.topic)?.topicId)
      metadata.hint(this.topic, this.partition, result.leader);
    if (result.error !== null) this.#refused(batch, fromStatus(result.error), nodeId);
    else {
      this.#leader.endSilence();
      this.refusal = undefined;
      const overtaken = this.#queue.acknowledged(batch, provesOutcome);
      this.#parts.onAccepted?.(result.participant);
      batch.acknowledge(result.baseOffset, result.duplicates, result.appendTimeMs || undefined);
      this.#free(batch);
      for (const other of overtaken) {
        other.reject(overtakenError(this, other));
        this.#giveUp(other);
      }
    }
    onChange(this);
  }

  /**
   * Handles a batch in flight that will get no answer. Queues it for a retry, or rejects it if a retry is not allowed.
   */
  onOutcomeUnknown(batch: OutgoingBatch, cause: QuireError): void {
    const { options, onChange } = this.#parts;
    const unknown = outcomeUnknownError(this, cause.message, cause);
    batch.lastError = unknown;
    batch.outcomeUnknown = true;
    if (batch.isSettled || !(options.retryUnknown || batch.sequence !== undefined)) {
      this.#queue.rejected(batch, false);
      batch.reject(unknown);
      this.#giveUp(batch);
    } else this.#queue.failed(batch);
    onChange(this);
  }

  /** Handles a batch in flight on a stream that the broker has refused before it read anything. */
  onUnread(batch: OutgoingBatch, error: QuireError, nodeId: number): void {
    this.#refused(batch, error, nodeId);
    this.#parts.onChange(this);
  }

  /** Ends the pause after a failure if the partition has a new leader, a new term or the awaited fence. */
  onMetadataChange(): void {
    if (this.#queue.next?.lastError !== undefined && this.#fencedRoute() !== undefined) this.#parts.onChange(this);
    if (!this.#leader.hasChanged) return;
    this.#queue.resume();
    this.#parts.onChange(this);
  }

  /**
   * Rejects expired batches, stops waiting for a leader that was replaced, and starts a search for the leader if none
   * answers. Called regularly while there are batches.
   */
  onTick(nowMs: number): void {
    this.#expire(nowMs);
    this.#giveUpReplacedLeader(nowMs);
    // Until a batch is in flight or has failed, the batches may be waiting for more records and not for a leader.
    const isWaiting = this.#queue.inFlight.length > 0 || this.#queue.failuresInRow > 0;
    this.#leader.searchIfSilent(isWaiting && this.#connection?.isThrottled(nowMs) !== true, nowMs);
  }

  /** Rejects all batches that are not in flight. */
  rejectWaiting(error: QuireError): void {
    for (const batch of this.#queue.expire(Number.POSITIVE_INFINITY)) {
      if (this.#queue.inFlight.includes(batch)) continue;
      batch.reject(batch.outcomeUnknown ? outcomeUnknownError(this, error.message, error) : error);
      this.#giveUp(batch);
    }
  }

  /** Rejects all batches, including those in flight. */
  close(error: QuireError): void {
    for (const batch of this.#queue.clear()) {
      batch.reject(batch.attempts === 0 ? error : outcomeUnknownError(this, "the client was closed", batch.lastError));
      this.#parts.buffer.release(batch.bytes);
    }
  }

  /**
   * Resolves when all batches that are queued now are acknowledged or rejected. Waits for each batch and not only for
   * the last one, because `rejectWaiting` can reject the last one while earlier ones are in flight.
   */
  async settled(): Promise<void> {
    await Promise.all(this.#queue.batches().map((batch) => new Promise<void>((resolve) => batch.whenSettled(resolve))));
  }

  /** Allows another producer for this partition. This one must be empty, and must not be used again. */
  release(): void {
    this.#sequences.release();
    this.#parts.released.addRun(this.#queue.run);
  }

  #begin(record: OutgoingRecord, sentMs: number, lingerMs: number): OutgoingBatch {
    const { options, ports, encoders, compressor, onBusy, onChange } = this.#parts;
    const batch = new OutgoingBatch(
      this.partition,
      { lingersUntilMs: ports.clock.monotonicMs() + lingerMs, deadlineMs: sentMs + options.deliveryTimeoutMs },
      record.timestampMs,
      encoders,
      compressor && { compressor, onReady: () => onChange(this) },
    );
    this.#queue.begin(batch);
    onBusy(this);
    return batch;
  }

  #sendBatch(connection: ProduceConnection<Attempt>, batch: OutgoingBatch, nowMs: number): void {
    const { options, metadata, onAccepted } = this.#parts;
    // A batch that may be written keeps its topic, because a later one with that name would not recognise the retry.
    if (!batch.outcomeUnknown) batch.topicId = metadata.cache.topic(this.topic)?.topicId;
    const transactional = onAccepted !== undefined;
    connection.send(
      { partition: this, batch },
      {
        topic: this.topic,
        topicId: batch.topicId,
        partition: this.partition,
        acks: Acks[options.acks],
        timeoutMs: Math.max(1, Math.ceil(Math.min(options.requestTimeoutMs, batch.deadlineMs - nowMs))),
        // A stream has one run for each partition, which belongs to the records outside of transactions. Sequences
        // alone keep the order of a transaction.
        run: transactional ? 0 : this.#queue.run,
        batch: withSequence(batch.message(), batch.sequence),
        jobs: batch.jobs,
        transactional,
        routedBy: this.routedBy,
      },
    );
  }

  #refused(batch: OutgoingBatch, error: QuireError, nodeId: number): void {
    const { options, metadata, identity, onFenced } = this.#parts;
    batch.lastError = error;
    if (namesReason(error)) this.refusal = error;
    if (error.status === "RESOURCE_EXHAUSTED") this.#leader.endSilence();
    if (error.retry === "idempotent") batch.outcomeUnknown = true;
    const { sequence, outcomeUnknown } = batch;
    // Another partition may have renewed the epochs, which fences the earlier ones of a named producer in all
    // partitions.
    const isCurrent =
      sequence !== undefined && this.#sequences.isCurrent(sequence) && sequence.epochs === identity?.epochs();
    const isTopicReplaced = batch.topicId !== (metadata.cache.topic(this.topic)?.topicId ?? batch.topicId);
    const verdict =
      outcomeUnknown && isTopicReplaced
        ? "unknown"
        : verdictOnWrite(error, {
            hasSequence: sequence !== undefined,
            isCurrent,
            outcomeUnknown,
            retryUnknown: options.retryUnknown,
          });
    // The leader has looked for the sequence first.
    if (error.reason === "PARTITIONS_ADDED" && sequence !== undefined && !isTopicReplaced) batch.outcomeUnknown = false;
    if (!batch.isSettled && (verdict === "resend" || verdict === "renumber")) {
      if (verdict === "renumber") {
        this.#sequences.leaveGap(sequence);
        batch.sequence = undefined;
      }
      this.#retry(batch, error, nodeId);
      return;
    }
    // The topic was deleted, and may have been created again. The next send looks the topic up.
    if (error.reason === "TOPIC_NOT_FOUND") metadata.cache.forgetTopic(this.topic);
    // With idempotence, a batch that is never written leaves a gap in the sequences, so the run cannot continue after
    // it.
    this.#queue.rejected(batch, error.retry === "never" && sequence === undefined);
    const mayBeWritten = verdict === "unknown" || (outcomeUnknown && (sequence !== undefined || isRefusal(error)));
    batch.reject(mayBeWritten ? outcomeUnknownError(this, error.message, error) : error);
    this.#giveUp(batch);
    if (verdict === "fenced") onFenced(error);
  }

  /**
   * Queues the batch for a retry after a pause. There is no pause if a later leader is known, or after the first
   * failure if another broker leads.
   */
  #retry(batch: OutgoingBatch, error: QuireError, nodeId: number): void {
    const { options, ports } = this.#parts;
    this.#queue.failed(batch);
    const leader = this.#leader.known;
    if (
      leader !== undefined &&
      (this.#leader.isLater(leader) || (leader.nodeId !== nodeId && this.#queue.failuresInRow <= 1))
    )
      return;
    this.#queue.pauseUntil(
      ports.clock.monotonicMs() + retryDelayMs(this.#queue.failuresInRow, options, ports.random, error),
    );
  }

  /** Returns the route of the topic, if it has a fence that refuses the queued batches. */
  #fencedRoute(): TopicRoute | undefined {
    const route = this.#parts.metadata.cache.topic(this.topic);
    return route && this.routedBy !== undefined && isFencedOff(route, this.partition, this.routedBy)
      ? route
      : undefined;
  }

  /**
   * Empties the queue if its oldest batch has failed and the metadata has a fence for it. Otherwise the batch is
   * retried like any other. A batch that may be before the fence is retried until a leader confirms it or names the
   * fence.
   */
  #crossFence(refused: OutgoingBatch): void {
    const route = this.#fencedRoute();
    if (route === undefined || (refused.outcomeUnknown && refused.lastError?.reason !== "PARTITIONS_ADDED")) return;
    if (this.#placeAgain === undefined)
      return this.rejectWaiting(new QuireError("PARTITIONS_ADDED", `partitions were added to ${this.topic}`));
    if (this.#queue.batches().filter((batch) => !batch.uncompress()).length > 0) return;
    const batches = this.#queue.clear();
    this.routedBy = undefined;
    for (const batch of batches) {
      if (provesOutcome(refused, batch)) batch.outcomeUnknown = false;
      // With new sequences, it could be written twice.
      else if (batch.outcomeUnknown && batch.sequence !== undefined)
        batch.reject(outcomeUnknownError(this, "partitions were added before it was confirmed", batch.lastError));
    }
    this.#placeAgain(
      batches.filter(({ isSettled }) => !isSettled),
      route,
    );
    // Only now, because free memory admits waiting sends, which must come after these records.
    for (const batch of batches) this.#giveUp(batch);
  }

  /** Gives up the sequence of a batch that is not sent again, and frees its memory. */
  #giveUp(batch: OutgoingBatch): void {
    this.#sequences.giveUp(batch.sequence);
    this.#free(batch);
  }

  #free(batch: OutgoingBatch): void {
    const { buffer, onIdle } = this.#parts;
    if (this.#queue.isEmpty) {
      this.routedBy = undefined;
      this.refusal = undefined;
      onIdle(this);
      this.#leader.endSilence();
    }
    buffer.release(batch.bytes);
  }

  #expire(nowMs: number): void {
    const { options, identity } = this.#parts;
    for (const batch of this.#queue.expire(nowMs)) {
      if (batch.isSettled) continue;
      const isInFlight = this.#queue.inFlight.includes(batch);
      const connectionError = this.#connection?.lastError ?? identity?.error;
      batch.reject(
        deadlineError(this, batch, {
          isInFlight,
          deliveryTimeoutMs: options.deliveryTimeoutMs,
          connectionError,
          refusal: this.refusal,
          openingError: this.#openingError(),
        }),
      );
      if (!isInFlight) this.#giveUp(batch);
    }
  }

  /** Returns the error that keeps the stream to the leader from being opened. */
  #openingError(): QuireError | undefined {
    const leader = this.#leader.known;
    return leader && this.#parts.connectionTo(leader.nodeId, leader.address).lastError;
  }

  #giveUpReplacedLeader(nowMs: number): void {
    const connection = this.#queue.inFlight.length > 0 ? this.#connection : undefined;
    if (!this.#leader.isReplaced(connection?.address, nowMs) || connection === undefined) return;
    connection.forget((attempt) => attempt.partition === this);
    const message = `broker ${connection.nodeId} no longer leads ${this.topic}/${this.partition} and does not answer`;
    for (const batch of [...this.#queue.inFlight])
      this.onOutcomeUnknown(batch, new QuireError("BROKER_UNREACHABLE", message));
  }
}
