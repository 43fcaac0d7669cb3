import { InFlightMap } from "../../../../base/algorithms/in-flight-map.ts";
import { InvariantError, unreachable } from "../../../../base/assert.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { KIB, limits, writeLimits } from "../../../../base/limits.ts";
import type { Timer } from "../../../../base/ports.ts";
import { overflowOf } from "../../../../base/queues/overflow.ts";
import { stranded } from "../../../../base/refusals.ts";
import { Backoff } from "../../../../base/retry.ts";
import { AppendPlace } from "../../../../base/scheduler/append-place.ts";
import { isFencedOff } from "../../../../base/topics/key-routing.ts";
import { filledBatchBytesOf, isLarge } from "../../../../base/topics/size-limits.ts";
import type { ProduceRequest } from "../../../../core/broker/data-plane-port.ts";
import type { Slot } from "../../../../core/broker/partition/deadlines.ts";
import { fullAdmissionFor, type ProduceAdmission } from "../../../../core/broker/write/produce-admission.ts";
import type { BrokerInfo, PartitionLeader, TopicPartition } from "../../../../core/cluster/view.ts";
import type { WrittenRecords } from "../../plain-record.ts";
import { otherBroker } from "../../remote-broker.ts";
import type { Outcome, Part, PartTerms } from "./part.ts";
import { divideResult, dropRecords, type EncodedPart, joinParts } from "./shared-batch.ts";
import { verdictOn } from "./verdict.ts";
import { earlierWriteFailed } from "./write-chain.ts";
import { notWritten, outcomeUnknown, topicDeleted } from "./write-errors.ts";
import type { ProducerEpoch } from "./write-producer.ts";
import type { QueueServices } from "./writer.ts";

/** Exists only while it may reach the log: during an attempt, or in doubt. */
interface Batch {
  readonly parts: readonly Part[];
  readonly request: ProduceRequest;
  isInDoubt: boolean;
  slot: Slot | undefined;
  expire(): void;
}

interface Attempt {
  readonly leader: PartitionLeader;
  /** The view has changed since the attempt began, so its refusal may be out of date. */
  isOvertaken: boolean;
  readonly leaveRound: (() => void) | undefined;
  cancel(): void;
}

/** The memory of a part apart from its records. */
const PART_BYTES = KIB;
/**
 * A queue is full when it is larger than this share of the broker's free memory, so that many stalled queues together
 * leave room for the others.
 */
const FREE_SHARE = 1 / 4;
/** The pause between two attempts doubles from the minimum to the maximum. A change of the leader ends it. */
const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 320;

/**
 * The records that the connections of a broker write to one partition. One batch is in flight, and the parts that
 * arrive meanwhile form the next one.
 *
 * A batch in doubt is repeated unchanged until a leader confirms it. If it is given up, the next batch has a higher
 * epoch of the same id. The old one is then stored before that batch or never.
 */
export class WriteQueue {
  /** Set by `add`, and cleared by the search for idle queues. */
  wasUsed = false;
  readonly #services: QueueServices;
  readonly #at: TopicPartition;
  /** Unlike the name, it tells a deleted topic from its successor. */
  readonly #replicaSetId: ReplicaSetId;
  /** The parts without an outcome by their serial numbers, oldest first. */
  readonly #parts = new InFlightMap<number, Part>();
  #lastSerial = 0;
  #bytes = 0;
  /** Limits the next batch while the queue looks for the part that the leader refuses. */
  #partsMax = Number.POSITIVE_INFINITY;
  #epoch: ProducerEpoch | undefined;
  /** The epoch of the last batch that was given up, until the partition has a higher one. */
  #unfenced: ProducerEpoch | undefined;
  #batch: Batch | undefined;
  #attempt: Attempt | undefined;
  #pause: Timer | undefined;
  readonly #backoff = new Backoff(PAUSE_MS_MIN, PAUSE_MS_MAX);
  #lastError: QuireError | undefined;
  /** Each attempt needs it. Parts that arrive during the wait still join the batch. */
  readonly #place = new AppendPlace(() => this.#placeGranted());
  #isSending = false;
  /** Whether all parts since the queue was last empty may wait for a round. */
  #sharesRounds = false;
  #routedBy: number | undefined;

  constructor(services: QueueServices, at: TopicPartition, replicaSetId: ReplicaSetId) {
    this.#services = services;
    this.#at = at;
    this.#replicaSetId = replicaSetId;
  }

  get isFull(): boolean {
    const { bytesMax, memory } = this.#services;
    return this.#bytes >= Math.min(writeLimits.queueBytes, (bytesMax - memory.bytes) * FREE_SHARE);
  }

  get isEmpty(): boolean {
    return this.#parts.size === 0 && this.#batch === undefined;
  }

  /** The lowest `routedBy` since the queue was last empty. All batches carry it. */
  get routedBy(): number | undefined {
    return this.isEmpty ? undefined : this.#routedBy;
  }

  /** A new queue would not know which id fences the batch that this one has given up. */
  get mayBeFreed(): boolean {
    return (
      this.isEmpty &&
      (this.#unfenced === undefined || this.#services.view.partitionOf(this.#replicaSetId) === undefined)
    );
  }

  /** Calls `done` once, and later. */
  add({ batch, jobs, bytes }: EncodedPart, terms: PartTerms, done: Part["done"]): Part {
    const { lane, link, timeoutMs, onOverflow, routedBy, placeAgain, endsIfStranded } = terms;
    const expire = (): void => this.#endWait(part, notWritten(this.#at, this.#lastError, timeoutMs));
    const part: Part = {
      serial: ++this.#lastSerial,
      batch,
      jobs,
      bytes,
      lane,
      link,
      onOverflow,
      placeAgain,
      endsIfStranded,
      done,
      slot: undefined,
      isSent: false,
      expire,
    };
    part.slot = this.#services.deadlines.add(part, timeoutMs);
    this.#sharesRounds = terms.sharesRounds === true && (this.#sharesRounds || this.#parts.size === 0);
    const before = this.routedBy;
    this.#routedBy = routedBy === undefined ? before : Math.min(routedBy, before ?? routedBy);
    this.#parts.set(part.serial, part);
    this.#count(part, 1);
    this.wasUsed = true;
    if (this.#attempt === undefined) this.#services.schedule(this);
    return part;
  }

  /** Refuses a part, unless it is sent. */
  withdraw(part: Part, why: QuireError): void {
    if (!part.isSent) this.#settle(part, why);
  }

  /** Ends a pause. Gives up waiting for a leader that has been replaced, because it may be frozen or cut off. */
  wake(): void {
    const term = this.#services.view.leader(this.#replicaSetId)?.term ?? 0;
    if (this.#batch !== undefined && this.#attempt !== undefined && term > this.#attempt.leader.term) {
      this.#batch.isInDoubt = true;
      this.#endAttempt();
    }
    if (this.#attempt !== undefined) this.#attempt.isOvertaken = true;
    this.#pause?.cancel();
    this.#pause = undefined;
    if (!this.isEmpty) this.#services.schedule(this);
  }

  /** Returns whether the queue waits for the next round of its topic, which schedules it again. */
  awaitsRound(): boolean {
    return this.#sharesRounds && this.#services.rounds.holds(this.#at.topic, this);
  }

  /** Begins an attempt if one is due. */
  send(): void {
    this.#isSending = true;
    this.#send();
    this.#isSending = false;
    const hasAttempt = this.#attempt !== undefined;
    if (!hasAttempt) this.#place.leave(false);
  }

  #placeGranted(): void {
    if (!this.#isSending) this.#services.schedule(this);
  }

  #takePlace(): boolean {
    for (const { lane } of this.#batch?.parts ?? this.#parts.values()) {
      if (this.#place.isSaturated) break;
      this.#place.ask(lane);
    }
    return this.#place.isHeld;
  }

  #send(): void {
    const { view, dataPlane } = this.#services;
    if (this.#attempt !== undefined || this.#pause !== undefined || this.isEmpty) return;
    const topic = view.partitionOf(this.#replicaSetId)?.topic;
    // The metadata lacks topics while its log is applied again after a rollback.
    if (topic === undefined) return view.ready ? this.failAll(topicDeleted(this.#at)) : this.#awaitLeader();
    // A batch in doubt may be before the fence, so it must get its answer first.
    if (this.#batch === undefined && isFencedOff(topic, this.#at.partition, this.#routedBy ?? topic.partitions))
      return this.#crossFence();
    const leader = view.seekLeader(this.#replicaSetId);
    const remote = otherBroker(view, leader?.nodeId);
    if (leader === undefined || (remote === undefined && leader.nodeId !== view.self)) return this.#awaitLeader();
    // A large part is always a batch of its own.
    const next = this.#batch?.parts[0] ?? this.#parts.values().next().value;
    const full = remote === undefined ? fullAdmissionFor(dataPlane, next?.batch.body.length ?? 0) : undefined;
    if (full !== undefined) return this.#awaitMemory(full);
    if (!this.#takePlace()) return;
    this.#batch ??= this.#nextBatch();
    if (this.#batch !== undefined) this.#begin(this.#batch, leader, remote);
    else if (!this.isEmpty) this.#pauseAfter(this.#services.producer.failure);
  }

  /** Waits for a leader. Before the pauses have grown to their maximum, the leadership may only be changing hands. */
  #awaitLeader(): void {
    const { view } = this.#services;
    const isHopeless = this.#backoff.isAtMax && view.endsWaits;
    this.#pauseAfter(this.#lastError);
    if (isHopeless) this.endStrandedWaits();
  }

  /** Gives an outcome to the parts whose clients can try another broker. */
  endStrandedWaits(): void {
    const { view } = this.#services;
    for (const part of [...this.#parts.values()])
      if (part.endsIfStranded === true) this.#endWait(part, stranded(view.self));
    // A later attempt would store the batch after the records that its clients send through other brokers.
    if (this.#batch?.parts.every((part) => !this.#parts.has(part.serial)) === true) this.#giveUp();
  }

  #endWait(part: Part, refusal: QuireError): void {
    this.#settle(part, part.isSent ? this.#unknown() : refusal);
  }

  /** Places the parts with keys again. All parts keep their order in each partition. */
  #crossFence(): void {
    const parts = [...this.#parts.values()];
    this.#parts.clear();
    this.#routedBy = undefined;
    this.#backoff.reset();
    for (const part of parts) {
      if (part.placeAgain === undefined) this.#parts.set(part.serial, part);
      else {
        part.slot?.delete(part);
        this.#count(part, -1);
        part.placeAgain(part);
      }
    }
    this.#services.schedule(this);
  }

  /** Refuses the parts that are not sent. The outcome of the others is unknown. */
  failAll(why: QuireError): void {
    this.#lastError = why;
    this.#giveUp();
    this.#pause?.cancel();
    this.#pause = undefined;
    for (const part of this.#parts.values()) this.#settle(part, why);
  }

  /** Returns undefined if no part is left, or the producer has no id yet. */
  #nextBatch(): Batch | undefined {
    const { view, producer, deadlines, timeoutMs } = this.#services;
    if (this.#epoch === undefined || this.#epoch.nextSequence > limits.sequenceMax - limits.batchRecords)
      this.#epoch = producer.newEpoch(this.#unfenced);
    const parts = this.#epoch === undefined ? [] : this.#nextParts();
    if (this.#epoch === undefined || parts.length === 0) return undefined;
    const { identity, epoch: producerEpoch, nextSequence: baseSequence } = this.#epoch;
    const { producerId } = identity;
    const { batch: records, jobs } = joinParts(parts);
    const { topic, partition } = this.#at;
    const topicId = view.partitionOf(this.#replicaSetId)?.topic.topicId;
    const request: ProduceRequest = {
      topic,
      topicId,
      partition,
      routedBy: this.#routedBy,
      acks: "quorum",
      timeoutMs,
      batch: { ...records, producerId, producerEpoch, baseSequence },
      jobs,
    };
    const batch: Batch = { parts, request, isInDoubt: false, slot: undefined, expire: () => this.#giveUp() };
    batch.slot = deadlines.add(batch, timeoutMs);
    for (const part of parts) part.isSent = true;
    return batch;
  }

  #nextParts(): Part[] {
    const { view, limits: broker } = this.#services;
    const bytesMax = Math.min(
      writeLimits.sharedBatchBytes,
      filledBatchBytesOf(broker, view.topic(this.#at.topic)?.settings ?? broker),
    );
    const parts: Part[] = [];
    let bytes = 0;
    for (const part of this.#parts.values()) {
      if (parts.length >= this.#partsMax || (parts.length > 0 && bytes + part.bytes > bytesMax)) break;
      if (part.link?.isRefused() === true) this.#settle(part, earlierWriteFailed(this.#at.topic));
      else {
        parts.push(part);
        bytes += part.bytes;
      }
    }
    return parts;
  }

  #begin(batch: Batch, leader: PartitionLeader, remote: BrokerInfo | undefined): void {
    const { relay, dataPlane, rounds } = this.#services;
    const leaveRound = this.#sharesRounds ? rounds.begin(this.#at.topic, batch.parts.length) : undefined;
    const attempt: Attempt = { leader, isOvertaken: false, leaveRound, cancel() {} };
    this.#attempt = attempt;
    const done = (outcome: WrittenRecords | Error): void => {
      if (this.#attempt !== attempt) return;
      this.#attempt = undefined;
      leaveRound?.();
      this.#place.leave(!(outcome instanceof Error));
      if (outcome instanceof Error) this.#failed(batch, toQuireError(outcome), remote === undefined);
      else this.#written(batch, outcome);
      if (attempt.isOvertaken && outcome instanceof QuireError && outcome.reason === "NOT_READY") this.wake();
    };
    try {
      if (remote === undefined) dataPlane.produce(batch.request, done);
      else attempt.cancel = relay.produce(remote, batch.request, done);
    } catch (thrown) {
      if (thrown instanceof InvariantError) throw thrown;
      done(toQuireError(thrown));
    }
  }

  #written({ parts, request }: Batch, result: WrittenRecords): void {
    (this.#epoch as ProducerEpoch).nextSequence += request.batch.recordCount;
    this.#unfenced = undefined;
    this.#partsMax *= 2;
    this.#backoff.reset();
    this.#lastError = undefined;
    const results = divideResult(parts, result);
    for (const [at, part] of parts.entries()) this.#settle(part, results[at] as WrittenRecords);
    this.#endBatch();
  }

  #failed(batch: Batch, error: QuireError, isLocal: boolean): void {
    const { parts, isInDoubt, request } = batch;
    const overflow = isInDoubt ? undefined : overflowOf(error, request.batch.recordCount);
    if (overflow !== undefined) return this.#removeOverflow(parts, overflow, error);
    const verdict = verdictOn({ error, isInDoubt, isShared: parts.length > 1, isLocal });
    if (error.reason === "PRODUCER_FENCED") {
      this.#services.producer.retire(request.batch.producerId);
      // The partition refuses the earlier batches too, and perhaps every epoch that the id has left.
      this.#epoch = undefined;
      this.#unfenced = undefined;
    }
    switch (verdict) {
      case "repeat":
        batch.isInDoubt = true;
        return this.#pauseAfter(error);
      case "unknown":
        // The error may be about the records of another client.
        this.#lastError = undefined;
        return this.#giveUp();
      case "retry":
      case "restart":
        if (verdict === "restart") this.#epoch = undefined;
        this.#pauseAfter(error);
        return this.#endBatch();
      case "split":
        this.#partsMax = Math.ceil(parts.length / 2);
        return this.#endBatch();
      case "refuse":
        for (const part of parts) this.#settle(part, error);
        return this.#endBatch();
      default:
        return unreachable(verdict);
    }
  }

  /** The remaining records keep their places at the head of the queue. */
  #removeOverflow(parts: readonly Part[], overflow: Uint8Array, error: QuireError): void {
    let first = 0;
    for (const part of parts) {
      const flags = overflow.subarray(first, first + part.batch.recordCount);
      first += flags.length;
      if (!flags.includes(1) || !this.#parts.has(part.serial)) continue;
      if (part.onOverflow === undefined || !flags.includes(0)) this.#settle(part, error);
      else part.onOverflow(dropRecords(part, flags), error);
    }
    this.#endBatch();
  }

  /**
   * Abandons the running batch, and its producer's sequence with it. The batch may still reach the log. If the next one
   * had the same sequence, the partition could take it for a repetition and drop its records.
   */
  #giveUp(): void {
    if (this.#batch === undefined) return;
    this.#unfenced = this.#epoch;
    const unknown = this.#unknown();
    for (const part of this.#batch.parts) this.#settle(part, unknown);
    this.#epoch = undefined;
    this.#endAttempt();
    this.#endBatch();
  }

  #endAttempt(): void {
    this.#attempt?.cancel();
    this.#attempt?.leaveRound?.();
    this.#attempt = undefined;
    this.#place.leave(false);
  }

  /** Parts without an outcome are still the first of the queue. */
  #endBatch(): void {
    const batch = this.#batch as Batch;
    this.#batch = undefined;
    batch.slot?.delete(batch);
    for (const part of batch.parts) part.isSent = false;
    if (this.isEmpty) this.#partsMax = Number.POSITIVE_INFINITY;
    else this.#services.schedule(this);
  }

  #pauseAfter(error: QuireError | undefined): void {
    this.#lastError = error;
    this.#pause = this.#services.clock.after(this.#backoff.next(), () => this.wake());
  }

  /**
   * Waits in line with the Produce streams. They take freed memory at once, so an attempt after a pause would seldom
   * find any.
   */
  #awaitMemory(full: ProduceAdmission): void {
    const { relay } = this.#services;
    const cancel = full.onDrain(() => {
      this.#pause = undefined;
      this.send();
      relay.flush();
    });
    this.#pause = { cancel };
  }

  /** Does nothing if the part has an outcome already. */
  #settle(part: Part, outcome: Outcome): void {
    if (!this.#parts.delete(part.serial)) return;
    part.slot?.delete(part);
    this.#count(part, -1);
    if (outcome instanceof QuireError) part.link?.fail();
    part.done(outcome);
  }

  #count(part: Part, sign: 1 | -1): void {
    const { memory } = this.#services;
    const bytes = sign * (part.bytes + PART_BYTES);
    this.#bytes += bytes;
    // Not the size of the body, which shrinks if a length limit refuses some of its records.
    if (isLarge(part.bytes)) memory.largeBytes += bytes;
    else memory.bytes += bytes;
  }

  #unknown(): QuireError {
    return outcomeUnknown(this.#at, this.#lastError);
  }
}
