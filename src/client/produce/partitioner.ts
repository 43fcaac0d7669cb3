import { partitionOfKey } from "../../base/algorithms/murmur2.ts";
import type { Random } from "../../base/ports.ts";

const HANDOVER_MS_MAX = 5;
/**
 * A partition or leader gets no further records while it has this many more unanswered batches than it would have at
 * the pace of the fastest one.
 */
export const SURPLUS_BATCHES_MAX = 4;

/** The leader of each partition. */
type Leaders = readonly { readonly nodeId: number }[];

/**
 * Chooses a partition for each record of a topic. A record with a key goes to the same partition as with Kafka's
 * default partitioner. Records without a key go to one partition until they fill a batch, which makes batches large,
 * and then to another one (the sticky partitioner of KIP-480, as improved by KIP-794).
 *
 * The next sticky partition is chosen from two random ones: the one with fewer unanswered batches (Mitzenmacher, The
 * Power of Two Choices in Randomized Load Balancing). Partitions of equal speed therefore get about the same number of
 * records. Both choices can be slow, however, and even a small share of the records would fill the send buffer behind a
 * very slow broker. A partition or leader with a backlog is therefore passed over.
 */
export class Partitioner {
  readonly #random: Random;
  readonly #pendingBatches: (partition: number) => number;
  readonly #leadersUnderLoad: () => Leaders | undefined;
  #sticky = -1;
  /** The size in bytes of the records without a key since the sticky partition was chosen. */
  #bytes = 0;
  /** Whether these records have reached the size of a batch. */
  #hasShare = false;
  #batchBeganMs = 0;

  /**
   * @param pendingBatches returns how many batches of a partition are not answered yet
   * @param leadersUnderLoad returns undefined while too few bytes are unanswered for a backlog, which saves a visit to
   *   every partition
   */
  constructor(
    random: Random,
    pendingBatches: (partition: number) => number,
    leadersUnderLoad: () => Leaders | undefined = () => undefined,
  ) {
    this.#random = random;
    this.#pendingBatches = pendingBatches;
    this.#leadersUnderLoad = leadersUnderLoad;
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
   * Must be called before a record without a key begins a batch, because another partition then makes no batch smaller.
   * An idle partition is left once it has got a record, which spreads the records of a slow producer.
   *
   * Returns how long the batch should wait for more records, in milliseconds. In a busy partition, it would have waited
   * for the batch in flight. It waits about as long in the next one, because each change would otherwise cost a round
   * of replication for a few records.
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
   * Counts the bytes of a record in the sticky partition. After `batchBytes`, another partition is chosen: with the
   * next batch if this one has room and leaves next, and otherwise at once.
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
    const one = this.#other(partitions);
    const two = this.#other(partitions);
    const chosen = this.#pendingBatches(two) < this.#pendingBatches(one) ? two : one;
    const leaders = this.#leadersUnderLoad();
    this.#sticky = leaders === undefined ? chosen : this.#withoutBacklog(chosen, leaders.slice(0, partitions));
  }

  /**
   * Returns `chosen`, or the partition with the fewest batches among those without a backlog. That can be the current
   * one.
   */
  #withoutBacklog(chosen: number, leaders: Leaders): number {
    const loads = new Map<number, { partitions: number; batches: number }>();
    const partitions = leaders.map(({ nodeId }, partition) => {
      const batches = this.#pendingBatches(partition);
      const leader = loads.getOrInsertComputed(nodeId, () => ({ partitions: 0, batches: 0 }));
      leader.partitions += 1;
      leader.batches += batches;
      return { partition, batches, leader };
    });
    const fewest = partitions.reduce((min, { batches }) => Math.min(min, batches), Number.POSITIVE_INFINITY);
    // Leaders count too, because one batch in each of many partitions can fill the buffer.
    const meanMin = Math.min(...[...loads.values()].map((leader) => leader.batches / leader.partitions));
    const free = partitions.filter(
      ({ batches, leader }) =>
        Math.max(batches - fewest, leader.batches - leader.partitions * meanMin) < SURPLUS_BATCHES_MAX,
    );
    if (free.length === 0 || free.some(({ partition }) => partition === chosen)) return chosen;
    const freeFewest = free.reduce((min, { batches }) => Math.min(min, batches), Number.POSITIVE_INFINITY);
    const best = free.filter(({ batches }) => batches === freeFewest);
    return best[this.#random.below(best.length)]?.partition ?? chosen;
  }

  #other(partitions: number): number {
    const other = this.#random.below(partitions - 1);
    return other < this.#sticky ? other : other + 1;
  }
}
