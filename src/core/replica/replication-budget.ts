import { Fifo } from "../../base/algorithms/fifo.ts";
import { Slots } from "../../base/algorithms/slots.ts";
import type { NodeId } from "../../base/ids.ts";
import { limits } from "../../base/limits.ts";
import type { FillPace } from "./fill-pace.ts";

/**
 * The maximum number of concurrent reads from disk for followers. Each one reads about half a megabyte, or one larger
 * frame.
 */
const FOLLOWER_READS_MAX = 16;
/**
 * The maximum number of concurrent reads from disk for applying entries. When a broker starts, thousands of replicas
 * may need such a read.
 */
const APPLY_READS_MAX = 16;

interface Destination {
  bytes: number;
  readonly waiting: Fifo<() => void>;
  /**
   * `count` is calling the waiting sends. They call `count` again, but those calls start no further sends, because
   * thousands of nested calls would overflow the stack.
   */
  isServing: boolean;
}

/**
 * Counts the bytes of entries that were sent to other brokers and are not acknowledged yet, and limits them for each
 * receiving broker. The receiver keeps these entries in memory until they are on its disk. Each sender limits only
 * its own entries, so a receiver may have to keep several times the limit.
 */
export class Inflight {
  readonly #bytesMax: number;
  readonly #destinations = new Map<NodeId, Destination>();

  /**
   * @param bytesMax the limit for each receiving broker. The last send may exceed it, and so may bytes that are moved
   *   here from another `Inflight`
   */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /**
   * Calls `send` when there is room for more bytes to the broker: immediately if there is room now, otherwise later, in
   * the order of the calls. `send` must count the bytes that it sends.
   */
  whenRoom(to: NodeId, send: () => void): void {
    const destination = this.#destinations.get(to);
    if (destination === undefined || this.#hasRoom(destination)) send();
    else destination.waiting.push(send);
  }

  hasRoom(to: NodeId): boolean {
    const destination = this.#destinations.get(to);
    return destination === undefined || this.#hasRoom(destination);
  }

  /** Adds bytes, or removes them if `bytes` is negative. Runs waiting sends while there is room. */
  count(to: NodeId, bytes: number): void {
    const destination = this.#destinations.getOrInsertComputed(to, () => ({
      bytes: 0,
      waiting: new Fifo(),
      isServing: false,
    }));
    destination.bytes += bytes;
    if (destination.isServing) return;
    destination.isServing = true;
    try {
      while (destination.waiting.size > 0 && this.#hasRoom(destination)) destination.waiting.shift()?.();
    } finally {
      destination.isServing = false;
    }
  }

  #hasRoom({ bytes }: Destination): boolean {
    return bytes < this.#bytesMax;
  }
}

/**
 * Limits the memory for replication, on this broker and on the receiving brokers, across all replica sets that share
 * the budget.
 *
 * Followers whose entries must be read from disk have a separate limit, so that new records do not wait behind old
 * ones. This limit is half as large as the one for entries in memory, so that a broker that catches up leaves enough
 * processor time and disk bandwidth to producers. It is not lower, because even followers that keep up need reads from
 * disk when thousands of partitions share the tail cache.
 */
export class ReplicationBudget {
  /** The limit for followers that get their entries from memory. */
  readonly cached: Inflight;
  /** The limit for followers that get their entries from disk. */
  readonly catchUp: Inflight;
  /** The limit for large entries, which count in neither of the other limits. It has room for two of the largest. */
  readonly large = new Inflight(limits.largeBatchBytes);
  readonly applyReads = new Slots(APPLY_READS_MAX);
  /** The throttle for learners. Undefined if there is none. */
  readonly fill: FillPace | undefined;
  #reads = 0;

  constructor(bytesMax: number, fill?: FillPace) {
    this.fill = fill;
    this.cached = new Inflight(bytesMax);
    this.catchUp = new Inflight(bytesMax / 2);
  }

  /**
   * Reserves a read for a follower. The caller must call `endRead` after the read. Returns false if too many reads are
   * in progress. The caller then tries again on a later tick.
   */
  tryBeginRead(): boolean {
    if (this.#reads >= FOLLOWER_READS_MAX) return false;
    this.#reads += 1;
    return true;
  }

  endRead(): void {
    this.#reads -= 1;
  }
}
