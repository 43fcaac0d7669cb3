import { partitionOfKey } from "../../base/murmur2.js";
import type { Random } from "../../base/ports.js";

/**
 * A partition that keeps up stays sticky for at least this time. Each change splits a batch in two small ones, and at a high fixed rate these would be a third
 * of all batches. A longer time would leave the consumers of the other partitions idle.
 */
export const STICKY_MS_MIN = 100;

interface StickyRecord {
  /** The size at which a batch is full. */
  readonly batchBytes: number;
  /** Monotonic. */
  readonly sentMs: number;
}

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
  /** The time at which the first of these records was sent. */
  #sinceMs = 0;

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
   * Counts the bytes of a record in the sticky partition, and chooses another partition after `batchBytes`.
   *
   * @param keepsUp whether the partition answers its batches before the next one is full
   */
  add(bytes: number, partitions: number, { batchBytes, sentMs }: StickyRecord, keepsUp: boolean): void {
    if (this.#bytes === 0) this.#sinceMs = sentMs;
    this.#bytes += bytes;
    if (this.#bytes >= batchBytes && (!keepsUp || sentMs - this.#sinceMs >= STICKY_MS_MIN)) this.move(partitions);
  }

  /** Chooses another sticky partition, if there is one. */
  move(partitions: number): void {
    this.#bytes = 0;
    if (this.#sticky < 0 || partitions < 2) return;
    const [one, two] = [this.#other(partitions), this.#other(partitions)];
    this.#sticky = this.#pendingBatches(two) < this.#pendingBatches(one) ? two : one;
  }

  #other(partitions: number): number {
    const other = this.#random.below(partitions - 1);
    return other < this.#sticky ? other : other + 1;
  }
}
