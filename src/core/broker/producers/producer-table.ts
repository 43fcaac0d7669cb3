import { isKeyId } from "../../../base/access/producer-owner.ts";
import { assert, assertSafeInteger } from "../../../base/assert.ts";
import { type Offset, offset } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import { BodyFormat } from "../../../base/records/frame.ts";
import { EntryKind, type Frame } from "../../replica/replica-ports.ts";
import { type BatchPart, partsOf } from "../formats/merged-index.ts";
import type { ModuleState } from "../partition/partition-module.ts";
import { kafkaSequenceAfter } from "./kafka-sequences.ts";
import { decodeProducersEntry, type ProducersEntry } from "./producers-entry.ts";
import { RecencyMap } from "./recency-map.ts";

/** The fields of a committed batch that are needed to answer a retry. */
export interface WrittenBatch {
  readonly baseSequence: number;
  readonly recordCount: number;
  readonly baseOffset: Offset;
}

/** The table changes a state in place, so copy what must outlast the next entry. */
export interface ProducerState {
  readonly epoch: number;
  /**
   * The newest batches of this epoch or Kafka instance, oldest first, without a gap: at least one, at most
   * `limits.producerBatchesKept`.
   */
  readonly batches: readonly WrittenBatch[];
  /** The time of the first `producers` entry after the newest batch; 0 before that entry. */
  readonly idleSinceMs: number;
}

interface OwnState extends ProducerState {
  epoch: number;
  batches: WrittenBatch[];
  idleSinceMs: number;
}

/** Returns the sequence with which the producer's next batch begins. */
export const sequenceAfter = ({ baseSequence, recordCount }: Omit<WrittenBatch, "baseOffset">): number =>
  baseSequence + recordCount;

const HEAD_BYTES = 8;
const PRODUCER_BYTES = 8 + 4 + 8 + 1;
const BATCH_BYTES = 4 + 4 + 8;

/**
 * The idempotent producers of a partition. The table takes the time from `producers` entries and not from a clock, so
 * that all replicas have the same table. The table is sorted by idle time: each batch moves its producer to the end.
 */
export class ProducerTable implements ModuleState {
  readonly #producers = new RecencyMap<number, OwnState>();
  #timeMs = 0;
  #keys = 0;

  /** The number of producers that stand for idempotency keys. */
  get keys(): number {
    return this.#keys;
  }

  get size(): number {
    return this.#producers.size;
  }

  get isEmpty(): boolean {
    return this.size === 0 && this.#timeMs === 0;
  }

  /** The latest time in the applied `producers` entries; 0 if there was no such entry. */
  get timeMs(): number {
    return this.#timeMs;
  }

  get(producerId: number): ProducerState | undefined {
    return this.#producers.get(producerId);
  }

  /** Iterates over the producers, beginning with the one that has been idle for the longest time. */
  entries(): Iterable<readonly [producerId: number, state: ProducerState]> {
    return this.#producers;
  }

  apply(frame: Frame): void {
    if (frame.kind !== EntryKind.records) return this.advanceTime(decodeProducersEntry(frame.body));
    let { baseOffset } = frame;
    for (const part of partsOf(frame)) {
      if (part.producerId > 0)
        this.addBatch(part, baseOffset, frame.isTransactional && frame.bodyFormat === BodyFormat.kafkaBatch);
      baseOffset = offset(baseOffset + part.recordCount);
    }
  }

  /**
   * Adds a committed batch. It is not checked here, because the leader has checked it at admission.
   *
   * @param spansEpochs true for a Kafka transaction, which has an epoch of its own but continues the sequences of the
   *   previous one
   */
  addBatch(
    { producerId, producerEpoch, baseSequence, recordCount }: BatchPart,
    baseOffset: Offset,
    spansEpochs = false,
  ): void {
    const known = this.#producers.get(producerId);
    if (known === undefined && isKeyId(producerId)) this.#keys += 1;
    const written: WrittenBatch = { baseSequence, recordCount, baseOffset };
    const continues =
      known?.epoch === producerEpoch ||
      (spansEpochs && known !== undefined && baseSequence === kafkaSequenceAfter(known.batches.at(-1) as WrittenBatch));
    if (!continues)
      return this.#producers.setNewest(producerId, { epoch: producerEpoch, batches: [written], idleSinceMs: 0 });
    // `concat` reserves no spare room, unlike `push`, and a broker may remember millions of producers.
    if (known.batches.length < limits.producerBatchesKept) known.batches = known.batches.concat(written);
    else {
      const { batches } = known;
      for (let at = 1; at < batches.length; at++) batches[at - 1] = batches[at] as WrittenBatch;
      batches[batches.length - 1] = written;
    }
    known.epoch = producerEpoch;
    known.idleSinceMs = 0;
    this.#producers.setNewest(producerId, known);
  }

  advanceTime({ nowMs, forgotten }: ProducersEntry): void {
    for (const id of forgotten) {
      if (isKeyId(id) && this.#producers.get(id) !== undefined) this.#keys -= 1;
      this.#producers.delete(id);
    }
    // The time must not go back when a leader's clock is behind that of its predecessor. Otherwise a producer would
    // seem to have been idle for longer than it was.
    this.#timeMs = Math.max(this.#timeMs, nowMs);
    for (const [, state] of this.#producers) if (state.idleSinceMs === 0) state.idleSinceMs = this.#timeMs;
  }

  clear(): void {
    this.#producers.clear();
    this.#keys = 0;
    this.#timeMs = 0;
  }

  /**
   * Encodes the time, and then for each producer: id, epoch, `idleSinceMs`, number of batches, and the sequence, record
   * count and offset of each batch.
   */
  encode(): Buffer {
    let bytes = HEAD_BYTES;
    for (const [, { batches }] of this.entries()) bytes += PRODUCER_BYTES + batches.length * BATCH_BYTES;
    const into = Buffer.allocUnsafe(bytes);
    let at = into.writeBigInt64LE(BigInt(this.#timeMs), 0);
    for (const [id, { epoch, batches, idleSinceMs }] of this.entries()) {
      at = into.writeBigInt64LE(BigInt(id), at);
      at = into.writeInt32LE(epoch, at);
      at = into.writeBigInt64LE(BigInt(idleSinceMs), at);
      at = into.writeUInt8(batches.length, at);
      for (const { baseSequence, recordCount, baseOffset } of batches) {
        at = into.writeInt32LE(baseSequence, at);
        at = into.writeInt32LE(recordCount, at);
        at = into.writeBigInt64LE(BigInt(baseOffset), at);
      }
    }
    return into;
  }

  decode(from: Buffer): void {
    const int64 = (at: number): number =>
      assertSafeInteger(Number(from.readBigInt64LE(at)), "number in a snapshot's producers");
    this.clear();
    this.#timeMs = int64(0);
    let at = HEAD_BYTES;
    while (at < from.length) {
      const id = int64(at);
      const epoch = from.readInt32LE(at + 8);
      const idleSinceMs = int64(at + 12);
      const count = from.readUInt8(at + 20);
      at += PRODUCER_BYTES;
      assert(count > 0, "a remembered producer has a batch");
      const batches: WrittenBatch[] = [];
      for (let n = 0; n < count; n++, at += BATCH_BYTES) {
        batches.push({
          baseSequence: from.readInt32LE(at),
          recordCount: from.readInt32LE(at + 4),
          baseOffset: offset(int64(at + 8)),
        });
      }
      this.#producers.set(id, { epoch, batches, idleSinceMs });
      if (isKeyId(id)) this.#keys += 1;
    }
  }
}
