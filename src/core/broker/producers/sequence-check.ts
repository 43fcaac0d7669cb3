import { isKeyId, isWriterId, ownerMarkOf } from "../../../base/access/producer-owner.ts";
import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import type { RecordBatchHeader } from "../../../base/records/record-batch.ts";
import { type Committed, EntryKind } from "../../replica/replica-ports.ts";
import type { LedPartition, ModuleLeadership, ModuleServices } from "../partition/partition-module.ts";
import { TierState } from "../tiers/state/tier-state.ts";
import { AbortedOffsets } from "../transactions/participant/aborted-offsets.ts";
import { isAtOrBefore, kafkaSequenceAfter } from "./kafka-sequences.ts";
import { type ProducerState, ProducerTable, sequenceAfter, type WrittenBatch } from "./producer-table.ts";
import { encodeProducersEntry } from "./producers-entry.ts";
import { producersToForget } from "./producers-to-forget.ts";

type Outcome = Committed | Error;
type Sequences = Pick<WrittenBatch, "baseSequence" | "recordCount">;

const hasSameSequences = (a: Sequences, b: Sequences): boolean =>
  a.baseSequence === b.baseSequence && a.recordCount === b.recordCount;

/** A batch that this leader has proposed and not applied yet. */
export interface PendingBatch {
  readonly producerId: number;
  readonly epoch: number;
  readonly baseSequence: number;
  readonly recordCount: number;
  /**
   * Whether the batch has its position in the log, or waits in the `BatchMerger`, which places no later batch if this
   * one is refused.
   */
  mayBeFollowed: boolean;
  /** Callbacks of retries that wait for the outcome of this batch. */
  readonly followers: ((outcome: Outcome) => void)[];
}

/** The result of checking a batch of an idempotent producer. */
export type Admission =
  /** The batch has the next sequence. Call `begin` before it is proposed, and `settle` when its outcome is known. */
  | { readonly kind: "next" }
  /** The batch repeats an earlier one that is not committed yet. */
  | { readonly kind: "pending"; readonly original: PendingBatch }
  /** The batch repeats an earlier one that is committed. */
  | { readonly kind: "written"; readonly original: WrittenBatch };

/** The approximate number of `producers` entries per `expireMs` while producers write. */
const TIMES_PER_EXPIRY = 8;
/** The maximum number of producers that one entry removes, which limits the size of the entry. */
const FORGOTTEN_PER_ENTRY_MAX = 10_000;
/**
 * A full table keeps one writer id for each broker, and this share of its size more, because a restart leaves an id
 * behind that may be newer than others.
 */
const FORMER_WRITERS_SHARE = 1 / 10;
/**
 * Each request has a new idempotency key, which takes about 300 bytes in every replica. Keys therefore leave sooner
 * than producers, and the partitions of a topic divide one allowance.
 */
const KEYS = { expireMs: 3_600_000, perTopic: 100_000, perPartitionMin: 100 };

/**
 * Checks the batches of idempotent producers in one partition, during one term of its leader. Each batch is compared
 * with the applied entries and with this leader's own proposals. The log contains no other batches of these producers:
 * a leader accepts their batches only after it has applied an entry of its own term, and all entries of earlier leaders
 * come before that entry. Therefore no sequence of an epoch is written twice while the partition remembers the
 * producer.
 *
 * Based on Kafka's idempotent producer (KIP-98, KIP-360).
 */
export class SequenceCheck implements ModuleLeadership {
  readonly #partition: LedPartition;
  readonly #services: ModuleServices;
  readonly #table: ProducerTable;
  /**
   * The pending batches of each producer, oldest first, without a gap within an epoch. The last remaining list stays in
   * the map even if it is empty, because V8 reallocates a map when its only key is deleted and added again.
   */
  readonly #pending = new Map<number, PendingBatch[]>();
  /** Producers that a pending `producers` entry will remove from the table. */
  readonly #leaving = new Set<number>();

  constructor(partition: LedPartition, services: ModuleServices) {
    this.#partition = partition;
    this.#services = services;
    this.#table = partition.states.stateOf(ProducerTable);
  }

  /** @throws QuireError PRODUCER_FENCED, OUT_OF_ORDER_SEQUENCE, DUPLICATE_SEQUENCE, INVALID_FIELD, NOT_READY */
  admit(batch: RecordBatchHeader): Admission {
    const { producerId, producerEpoch: epoch } = batch;
    const known = this.#table.get(producerId);
    const pending = this.#pending.get(producerId)?.at(-1);
    const current = pending?.epoch ?? known?.epoch;
    // The epoch of an idempotency key is a checksum of its records, so a higher one is no newer.
    if (isKeyId(producerId) && current !== undefined && epoch !== current) throw this.#different(batch);
    // A new instance of a named producer also fences the earlier one in partitions to which the new one has not written
    // yet.
    const named = this.#services.producerEpoch(producerId) ?? 0;
    if (epoch < Math.max(named, current ?? 0)) throw this.#fenced(batch, Math.max(named, current ?? 0));
    const written = known?.epoch === epoch ? known : undefined;
    const last = pending?.epoch === epoch ? pending : written?.batches.at(-1);
    const next = last === undefined ? 0 : sequenceAfter(last);
    if (batch.baseSequence > next) throw this.#gap(batch, next);
    if (batch.baseSequence < next) return this.#repeated(batch, written);
    // The previous batch was proposed in a callback of the replica, and has no position in the log yet. If that
    // proposal failed, this batch would leave a gap.
    if (pending?.mayBeFollowed === false) throw this.#notYet(batch);
    return { kind: "next" };
  }

  /**
   * Like `admit`, by Kafka's rules.
   *
   * @param firstEpoch the epoch in which the producer's sequences have begun: that of the batch, or that of an earlier
   *   transaction of the same instance
   * @param refusedBefore returns the earlier batches that were refused, if any. While the producer retries them, the
   *   gap is not reported as OUT_OF_ORDER_SEQUENCE, after which librdkafka aborts its transaction or begins a new
   *   epoch.
   */
  admitKafka(
    batch: RecordBatchHeader,
    firstEpoch: number,
    refusedBefore: () => { readonly areRetried: boolean } | undefined,
  ): Admission {
    const { producerId, producerEpoch, baseSequence } = batch;
    const known = this.#table.get(producerId);
    const pending = this.#pending.get(producerId)?.at(-1);
    const current = pending?.epoch ?? known?.epoch;
    const newest = Math.max(this.#services.producerEpoch(producerId) ?? 0, current ?? 0);
    if (producerEpoch < newest) throw this.#fenced(batch, newest);
    if (current === undefined) {
      const refused = refusedBefore();
      if (refused?.areRetried) throw this.#notYet(batch);
      if (refused !== undefined)
        throw this.#refusal("OUT_OF_ORDER_SEQUENCE", batch, "an earlier batch was refused; send that one first", {});
      return { kind: "next" };
    }
    const last = current < firstEpoch ? undefined : (pending ?? known?.batches.at(-1));
    const next = last === undefined ? 0 : kafkaSequenceAfter(last);
    if (!isAtOrBefore(baseSequence, next) && refusedBefore()?.areRetried) throw this.#notYet(batch);
    if (baseSequence !== next) return this.#repeatedInKafka(batch, firstEpoch, next);
    if (pending?.mayBeFollowed === false) throw this.#notYet(batch);
    return { kind: "next" };
  }

  /** Registers a batch that was admitted as `next`. Call this before the batch is proposed. */
  begin({ producerId, producerEpoch, baseSequence, recordCount }: RecordBatchHeader): PendingBatch {
    const isNew = this.#table.get(producerId) === undefined && !this.#isPending(producerId);
    if (isNew && isKeyId(producerId)) this.#makeRoomForKey();
    if (isNew) this.#makeRoom();
    const begun: PendingBatch = {
      producerId,
      epoch: producerEpoch,
      baseSequence,
      recordCount,
      mayBeFollowed: false,
      followers: [],
    };
    const batches = this.#pending.get(producerId);
    if (batches === undefined) this.#pending.set(producerId, [begun]);
    else batches.push(begun);
    return begun;
  }

  /** Removes a pending batch, and reports its outcome to the retries that wait for it. */
  settle(pending: PendingBatch, outcome: Outcome): void {
    const batches = this.#pending.get(pending.producerId);
    const at = batches?.indexOf(pending) ?? -1;
    assert(batches !== undefined && at >= 0, "a batch is settled once");
    batches.splice(at, 1);
    if (batches.length === 0 && this.#pending.size > 1) this.#pending.delete(pending.producerId);
    for (const follower of pending.followers) follower(outcome);
  }

  /**
   * Proposes a `producers` entry that removes the expired producers, if there are any. While producers write, also
   * proposes `producers` entries from time to time, because a producer counts as idle from the first `producers` entry
   * after its newest batch.
   */
  tick(): void {
    const { expireMs } = this.#services.settings.producers;
    const { earliestMs, latestMs } = this.#services.time.now();
    const expired: number[] = [];
    let isDue = false;
    for (const [id, { idleSinceMs }] of this.#table.entries()) {
      const keptMs = isKeyId(id) ? Math.min(expireMs, KEYS.expireMs) : expireMs;
      if (idleSinceMs === 0) isDue ||= this.#table.timeMs + keptMs / TIMES_PER_EXPIRY <= earliestMs;
      else if (idleSinceMs + keptMs <= earliestMs && this.#mayLeave(id)) expired.push(id);
    }
    if (isDue || expired.length > 0) this.#propose(latestMs, expired.slice(0, FORGOTTEN_PER_ENTRY_MAX));
  }

  /**
   * Makes room for a new producer: if the table is full, removes idle producers of the users who have the most. The
   * newest ids of the brokers' writers stay, because their clients are promised that a retry writes once.
   */
  #makeRoom(): void {
    const { settings, time, view } = this.#services;
    const { perPartitionMax } = settings.producers;
    let newcomers = 0;
    for (const [id, { length }] of this.#pending) if (length > 0 && this.#table.get(id) === undefined) newcomers += 1;
    if (this.#table.size + newcomers - this.#leaving.size < perPartitionMax) return;
    const ids = Array.from(this.#table.entries(), ([id]) => id);
    const writers = new Set(
      ids.filter(isWriterId).slice(-(view.brokers().length + Math.ceil(perPartitionMax * FORMER_WRITERS_SHARE))),
    );
    const idle = ids.filter((id) => this.#mayLeave(id) && !writers.has(id));
    const forgotten = producersToForget(idle, perPartitionMax, ownerMarkOf).slice(0, FORGOTTEN_PER_ENTRY_MAX);
    if (forgotten.length > 0) this.#propose(time.now().latestMs, forgotten);
  }

  #makeRoomForKey(): void {
    const { time, view } = this.#services;
    const { name } = this.#partition;
    const partitions = view.topic(name.slice(0, name.lastIndexOf("/")))?.partitions ?? 1;
    const keysMax = Math.max(KEYS.perPartitionMin, Math.ceil(KEYS.perTopic / partitions));
    if (this.#table.keys - this.#leaving.size < keysMax) return;
    const idle = Array.from(this.#table.entries(), ([id]) => id).filter((id) => isKeyId(id) && this.#mayLeave(id));
    const forgotten = producersToForget(idle, keysMax, ownerMarkOf);
    if (forgotten.length > 0) this.#propose(time.now().latestMs, forgotten);
  }

  #mayLeave(id: number): boolean {
    return !this.#isPending(id) && !this.#leaving.has(id);
  }

  #isPending(id: number): boolean {
    return (this.#pending.get(id)?.length ?? 0) > 0;
  }

  #propose(nowMs: number, forgotten: readonly number[]): void {
    for (const id of forgotten) this.#leaving.add(id);
    this.#partition.leadership.propose(
      { kind: EntryKind.producers, body: encodeProducersEntry({ nowMs, forgotten }) },
      () => {
        for (const id of forgotten) this.#leaving.delete(id);
      },
    );
  }

  #repeated(batch: RecordBatchHeader, known: ProducerState | undefined): Admission {
    const isSame = (other: Sequences): boolean => hasSameSequences(other, batch);
    const pending = (this.#pending.get(batch.producerId) ?? []).filter(({ epoch }) => epoch === batch.producerEpoch);
    const pendingOriginal = pending.find(isSame);
    if (pendingOriginal !== undefined) return { kind: "pending", original: pendingOriginal };
    const written = known?.batches.find(isSame);
    if (written !== undefined) return { kind: "written", original: written };
    const oldest = known?.batches[0] ?? pending[0];
    if (oldest !== undefined && sequenceAfter(batch) <= oldest.baseSequence)
      throw this.#forgotten(batch, oldest.baseSequence);
    throw this.#different(batch);
  }

  /**
   * Never throws DUPLICATE_SEQUENCE, which Kafka's clients treat as a success. An unknown producer may begin at any
   * sequence, so a batch before the remembered ones may be one that a former leader has lost.
   */
  #repeatedInKafka(batch: RecordBatchHeader, firstEpoch: number, next: number): Admission {
    const known = this.#table.get(batch.producerId);
    const written = known !== undefined && known.epoch >= firstEpoch ? known.batches : [];
    const pending = this.#pending
      .get(batch.producerId)
      ?.find((other) => other.epoch === batch.producerEpoch && hasSameSequences(other, batch));
    if (pending !== undefined) return { kind: "pending", original: pending };
    const original = written.find((other) => hasSameSequences(other, batch));
    // A client may use the sequences of an aborted batch again if it got no answer for it. The offset of the original
    // would hide the loss of the new records.
    if (original !== undefined && !this.#mayBeAborted(original, known?.epoch !== batch.producerEpoch))
      return { kind: "written", original };
    throw this.#gap(batch, next);
  }

  /** A partition forgets which of its compacted or trimmed batches were aborted. */
  #mayBeAborted({ baseOffset }: WrittenBatch, isOfEarlierTransaction: boolean): boolean {
    const { states } = this.#partition;
    if (isOfEarlierTransaction && baseOffset < (states.find(TierState)?.forgottenAborts?.offset ?? 0)) return true;
    return (
      states.find(AbortedOffsets)?.has(baseOffset) === true ||
      (isOfEarlierTransaction && baseOffset < states.firstBatchOffset())
    );
  }

  #fenced(batch: RecordBatchHeader, current: number): QuireError {
    const why =
      `the producer's epoch is now ${current}, because a newer instance of it has started, ` +
      "and this one can no longer write; start it again to take over";
    return this.#refusal("PRODUCER_FENCED", batch, why, { currentEpoch: current });
  }

  #gap(batch: RecordBatchHeader, next: number): QuireError {
    const why =
      `the next sequence is ${next}; a batch before this one is missing, ` +
      "or the producer was idle for so long that the partition has forgotten it; begin a new epoch at sequence 0";
    return this.#refusal("OUT_OF_ORDER_SEQUENCE", batch, why, { nextSequence: next });
  }

  #forgotten(batch: RecordBatchHeader, oldest: number): QuireError {
    const why =
      "the batch was written before, but its offset is no longer known: " +
      `the partition remembers the last ${limits.producerBatchesKept} batches, from sequence ${oldest} on`;
    return this.#refusal("DUPLICATE_SEQUENCE", batch, why, { oldestSequence: oldest });
  }

  #different(batch: RecordBatchHeader): QuireError {
    return this.#refusal(
      "INVALID_FIELD",
      batch,
      "another batch with some of these sequences was written; a retry must send the same records in the same batch",
      {},
    );
  }

  #notYet(batch: RecordBatchHeader): QuireError {
    return this.#refusal("NOT_READY", batch, "the previous batch is not in the log yet; try again in a moment", {}, 5);
  }

  #refusal(
    reason: "PRODUCER_FENCED" | "OUT_OF_ORDER_SEQUENCE" | "DUPLICATE_SEQUENCE" | "INVALID_FIELD" | "NOT_READY",
    { producerId, producerEpoch, baseSequence, recordCount }: RecordBatchHeader,
    why: string,
    details: Readonly<Record<string, number>>,
    retryAfterMs?: number,
  ): QuireError {
    const batch = `sequence ${baseSequence} (${recordCount} records) of producer ${producerId}, epoch ${producerEpoch}`;
    return new QuireError(reason, `${this.#partition.name} refused ${batch}: ${why}`, {
      details: { producerId, producerEpoch, baseSequence, recordCount, ...details },
      ...(retryAfterMs !== undefined && { retryAfterMs }),
      ...(reason === "INVALID_FIELD" && { fields: [{ field: "batch.base_sequence", description: why }] }),
    });
  }

  /** Idle producers can wait for the next leader. They are only remembered for longer. */
  idleUntilMs(): number {
    return Number.POSITIVE_INFINITY;
  }
}
