import { limits } from "../../base/limits.ts";
import { withBody } from "../../base/records/record-batch.ts";
import type { ReleasedNumbers } from "./released-numbers.ts";

/** A producer id, and the epochs that this client may use with it. */
export interface ProducerEpochs {
  readonly producerId: number;
  readonly firstEpoch: number;
  readonly lastEpoch: number;
}

/** Identifies a batch of an idempotent producer, so that brokers recognise retries of the batch. */
export interface BatchSequence {
  readonly epochs: ProducerEpochs;
  readonly epoch: number;
  readonly baseSequence: number;
}

/**
 * Numbers the records that an idempotent producer sends to one partition. A batch that the client gives up may leave a
 * gap in the sequences, and the broker refuses all sequences after a gap. The next batch therefore begins a new epoch
 * at sequence 0. The new epoch also prevents the broker from writing the given-up batch later (KIP-360).
 */
export class SequenceCounter {
  readonly #released: ReleasedNumbers;
  #epochs: ProducerEpochs | undefined;
  #epoch = 0;
  #next = 0;
  #isBroken = false;
  /** The latest sequence that was given up although no attempt had written its batch. */
  #gap: BatchSequence | undefined;

  constructor(released: ReleasedNumbers) {
    this.#released = released;
  }

  /** Whether the next batch needs a new epoch and `epochs` has none left. */
  isExhausted(epochs: ProducerEpochs): boolean {
    if (this.#epochs !== epochs) return this.#released.firstEpoch(epochs) > epochs.lastEpoch;
    return this.#epoch === epochs.lastEpoch && this.#needsEpoch();
  }

  /**
   * Returns a new sequence for a batch with this number of records. Begins a new epoch if one is needed. `isExhausted`
   * must be false.
   */
  next(epochs: ProducerEpochs, records: number): BatchSequence {
    if (this.#epochs !== epochs) this.#begin(epochs, this.#released.firstEpoch(epochs));
    else if (this.#needsEpoch()) this.#begin(epochs, this.#epoch + 1);
    const baseSequence = this.#next;
    this.#next += records;
    return { epochs, epoch: this.#epoch, baseSequence };
  }

  /** Gives up a sequence that is not sent again. If it has the current epoch, the next batch begins a new epoch. */
  giveUp(sequence: BatchSequence | undefined): void {
    if (sequence !== undefined && this.isCurrent(sequence)) this.#isBroken = true;
  }

  /** Like `giveUp`, for a batch that was certainly not written. */
  leaveGap(sequence: BatchSequence | undefined): void {
    this.giveUp(sequence);
    this.#gap = sequence;
  }

  /** Whether no broker can accept the sequence, because an earlier one of its epoch is never written. */
  followsGap({ epochs, epoch, baseSequence }: BatchSequence): boolean {
    const gap = this.#gap;
    return gap?.epochs === epochs && gap.epoch === epoch && gap.baseSequence < baseSequence;
  }

  /** Whether the sequence has the newest epoch that this client has used in the partition. */
  isCurrent({ epochs, epoch }: BatchSequence): boolean {
    return epochs === this.#epochs && epoch === this.#epoch;
  }

  /** Makes later counters begin in a higher epoch. This counter must not be used again. */
  release(): void {
    if (this.#epochs !== undefined) this.#released.addEpoch(this.#epochs, this.#epoch);
  }

  #needsEpoch(): boolean {
    return this.#isBroken || this.#next > limits.sequenceMax - limits.batchRecords;
  }

  #begin(epochs: ProducerEpochs, epoch: number): void {
    this.#epochs = epochs;
    this.#epoch = epoch;
    this.#next = 0;
    this.#isBroken = false;
  }
}

type BatchMessage = ReturnType<typeof withBody>;

/**
 * Returns the message of a batch with its sequence added. Without idempotence, `sequence` is undefined and the message
 * is unchanged.
 */
export const withSequence = (message: BatchMessage, sequence: BatchSequence | undefined): BatchMessage =>
  sequence === undefined
    ? message
    : withBody(message, message.body, {
        producerId: sequence.epochs.producerId,
        producerEpoch: sequence.epoch,
        baseSequence: sequence.baseSequence,
      });
