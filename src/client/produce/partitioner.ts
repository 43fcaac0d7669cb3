import { partitionOfKey } from "../../base/murmur2.js";
import type { Random } from "../../base/ports.js";

const HANDOVER_MS_MAX = 5;

/**
 * Chooses a partition for each record of a topic. A record with a key goes to the same partition as with Kafka's default partitioner. Records without a key go
 * to one partition until they fill a batch, which makes batches large, and then to another one (the sticky partitioner of KIP-480, as improved by KIP-794).
 *
 * The next sticky partition is chosen from two random ones: the one with fewer unanswered batches (Mitzenmacher, The Power of Two Choices in Randomized Load
 * Balancing). Partitions of equal speed therefore get about the same number of records. A slow partition gets fewer, so it cannot fill the send buffer while
 * the others are idle.
 */
export class Partitioner {
  readonly #random: Random;
  readonly #pendingBatches: (partition: number) => number;
  #sticky = -1;
  /** The size in bytes of the records without a key since the sticky partition was chosen. */
  #bytes = 0;
  /** Whether these records have reached the size of a batch. */
  #hasShare = false;
  #batchBeganMs = 0;

  /** @param pendingBatches returns how many batches of a partition are not answered yet */
  constructor(random: Random, pendingBatches: (partition: number) => number) {
    this.#random = random;
    this.#pendingBatches = pendingBatches;
  }

  /** The current partition of records without a key; -1 before the first such record. */
  get sticky(): number {
    return this.#sticky;
  }

  /** @param partitions the number of partitions of the topic, at least 1 */
  choose(key: Uint8Array | undefined, partitions: number): number {
    if (key !== undefined) return partitionOfKey(key, partitions);
    if (this.#sticky < 0 || this.#sticky >= partitions) this.#sticky = this.#random.below(partitions);
    return this.#sticky;
  }

  /**
   * Must be called before a record without a key begins a batch, because another partition then makes no batch smaller. An idle partition is left
   * once it has got a record, which spreads the records of a slow producer.
   *
   * Returns how long the batch should wait for more records, in milliseconds. In a busy partition, it would have waited for the batch in flight. It waits about
   * as long in the next one, because each change would otherwise cost a round of replication for a few records.
   */
  beginBatch(partitions: number, nowMs: number): number {
    const lastBatchMs = nowMs - this.#batchBeganMs;
    this.#batchBeganMs = nowMs;
    // `add` has just chosen this partition. Leaving it for being idle would send the records to the busy ones.
    if (this.#bytes === 0) return 0;
    const isIdle = this.#pendingBatches(this.#sticky) === 0;
    if (!isIdle && !this.#hasShare) return 0;
    this.#move(partitions);
    return isIdle || partitions < 2 ? 0 : Math.min(lastBatchMs, HANDOVER_MS_MAX);
  }

  /**
   * Counts the bytes of a record in the sticky partition. After `batchBytes`, another partition is chosen: with the next batch if this one has room and leaves
   * next, and otherwise at once.
   */
  add(bytes: number, partitions: number, batchBytes: number, hasOpenBatch: boolean): void {
    this.#bytes += bytes;
    this.#hasShare = this.#bytes >= batchBytes;
    if (this.#hasShare && (!hasOpenBatch || this.#pendingBatches(this.#sticky) > 2)) this.#move(partitions);
  }

  /** Chooses another sticky partition, if there is one. */
  #move(partitions: number): void {
    this.#bytes = 0;
    this.#hasShare = false;
    if (this.#sticky < 0 || partitions < 2) return;
    const [one, two] = [this.#other(partitions), this.#other(partitions)];
    this.#sticky = this.#pendingBatches(two) < this.#pendingBatches(one) ? two : one;
  }

  #other(partitions: number): number {
    const other = this.#random.below(partitions - 1);
    return other < this.#sticky ? other : other + 1;
  }
}
