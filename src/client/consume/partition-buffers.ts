import { Fifo } from "../../base/algorithms/fifo.ts";
import type { FetchedBatch } from "../read/partition-subscription.ts";
import type { ReadSession } from "../read/read-session.ts";

/**
 * The share of each partition, as a fraction of `readAheadBytes`. A partition may have more while no other one needs
 * the room.
 */
const SHARE_PART = 1 / 4;
/**
 * While waiting batches hold less than this fraction of `readAheadBytes`, every broker has credit or gets some
 * (`GRANT_PART` of its connection).
 */
const HELD_PART = 1 / 2;
/**
 * The maximum total size of batches whose credit was returned before they were handled, as a multiple of
 * `readAheadBytes`.
 */
const RELEASED_WINDOWS_MAX = 4;
/**
 * After a drop, memory counts as tight until this many windows are handled. Buffers that empty at the same time would
 * otherwise overflow in every round.
 */
const TIGHT_WINDOWS = 64;

/** The received batches of one partition. Apart from `take`, only `PartitionBuffers` changes it. */
export class PartitionBuffer {
  readonly partition: number;
  readonly waiting = new Fifo<FetchedBatch>();
  handling: FetchedBatch | undefined;
  /** The newest batches, which still hold their credit. Like `bytes`, this can include `handling`. */
  readonly holding = new Fifo<FetchedBatch>();
  bytes = 0;
  /** Whether the partition is paused until half of its share is left. */
  isFull = false;
  /** Whether the program has paused the partition. */
  isPaused = false;

  constructor(partition: number) {
    this.partition = partition;
  }

  take(): FetchedBatch | undefined {
    this.handling = this.waiting.shift();
    return this.handling;
  }
}

/**
 * Divides the flow-control credit of a session among its partitions, so that a slow handler delays only its own
 * partition. While every partition has work, the credit alone limits the buffers. When one has none and the others hold
 * the credit, these steps follow, each only if it is still needed:
 *
 * 1. Partitions beyond their share are paused, and the credit of waiting batches is returned early.
 * 2. When half of the memory for such batches is used, a partition asks for no more than the rest of its share.
 *    Otherwise it would take all free credit.
 * 3. Batches beyond a share are dropped, and read again later.
 *
 * If even the shares exceed `RELEASED_WINDOWS_MAX`, slow handlers delay the other partitions that the same broker
 * leads.
 */
export class PartitionBuffers {
  readonly #session: Pick<ReadSession, "release" | "pause" | "rewind">;
  readonly #windowBytes: number;
  readonly #shareBytes: number;
  /** The buffers that wait for batches, those that hold credit, and those with at least a share. */
  readonly #empty = new Set<PartitionBuffer>();
  readonly #holding = new Set<PartitionBuffer>();
  readonly #large = new Set<PartitionBuffer>();
  #bytes = 0;
  #heldBytes = 0;
  #tightForBytes = 0;

  constructor(session: Pick<ReadSession, "release" | "pause" | "rewind">, windowBytes: number) {
    this.#session = session;
    this.#windowBytes = windowBytes;
    this.#shareBytes = windowBytes * SHARE_PART;
  }

  /** Must also be called for a new buffer. */
  setPaused(buffer: PartitionBuffer, isPaused: boolean): void {
    buffer.isPaused = isPaused;
    this.#changed(buffer, 0);
  }

  push(buffer: PartitionBuffer, batch: FetchedBatch): void {
    buffer.waiting.push(batch);
    buffer.holding.push(batch);
    this.#heldBytes += bytesOf(batch);
    this.#changed(buffer, bytesOf(batch));
  }

  handled(buffer: PartitionBuffer, batch: FetchedBatch): void {
    buffer.handling = undefined;
    this.#tightForBytes -= bytesOf(batch);
    if (buffer.holding.at(0) === batch) this.#returnCredit(buffer.holding.shift());
    this.#changed(buffer, -bytesOf(batch));
  }

  /** Returns all credit of a buffer, which must not be used again. */
  remove(buffer: PartitionBuffer): void {
    while (buffer.holding.size > 0) this.#returnCredit(buffer.holding.shift());
    this.#bytes -= buffer.bytes;
    for (const set of [this.#empty, this.#holding, this.#large]) set.delete(buffer);
  }

  /**
   * Frees credit for the partitions that wait for batches. Must be called after changes, when the session has no
   * undistributed batch.
   */
  makeRoom(): void {
    if (!this.#lacksCredit) return;
    for (const buffer of this.#large) {
      buffer.isFull = true;
      this.#changed(buffer, 0);
    }
    this.#returnCreditEarly();
    for (const buffer of this.#large) {
      if (!this.#lacksCredit) return;
      this.#dropBeyondShare(buffer);
      this.#returnCreditEarly();
    }
  }

  /** Returns the number of bytes that a partition with `bytes` in its buffer may ask for, or undefined for no limit. */
  roomBeside(bytes: number): number | undefined {
    return this.#isTight ? Math.max(1, Math.ceil(this.#shareBytes - bytes)) : undefined;
  }

  get #isTight(): boolean {
    return this.#tightForBytes > 0 || this.#bytes - this.#heldBytes >= (RELEASED_WINDOWS_MAX * this.#windowBytes) / 2;
  }

  get #lacksCredit(): boolean {
    return this.#empty.size > 0 && this.#heldBytes >= this.#windowBytes * HELD_PART;
  }

  #returnCreditEarly(): void {
    for (const buffer of this.#holding) {
      for (let batch = buffer.holding.at(0); batch !== undefined; batch = buffer.holding.at(0)) {
        if (this.#bytes - this.#heldBytes + bytesOf(batch) > RELEASED_WINDOWS_MAX * this.#windowBytes) return;
        this.#returnCredit(buffer.holding.shift());
      }
      this.#holding.delete(buffer);
    }
  }

  #dropBeyondShare(buffer: PartitionBuffer): void {
    const { waiting, holding } = buffer;
    for (let last = waiting.at(waiting.size - 1); last !== undefined; last = waiting.at(waiting.size - 1)) {
      const previous = waiting.at(waiting.size - 2) ?? buffer.handling;
      if (previous === undefined || buffer.bytes - bytesOf(last) < this.#shareBytes) return;
      // Not `last.from`: an empty batch, which passes aborted records, would not be sent again.
      if (!this.#session.rewind(buffer.partition, previous.to)) return;
      this.#tightForBytes = TIGHT_WINDOWS * this.#windowBytes;
      waiting.pop();
      this.#returnCredit(holding.pop());
      this.#changed(buffer, -bytesOf(last));
    }
  }

  #returnCredit(batch: FetchedBatch | undefined): void {
    if (batch === undefined) return;
    this.#heldBytes -= bytesOf(batch);
    this.#session.release(batch);
  }

  #changed(buffer: PartitionBuffer, addedBytes: number): void {
    buffer.bytes += addedBytes;
    this.#bytes += addedBytes;
    buffer.isFull = (buffer.isFull || this.#isTight) && buffer.bytes > this.#shareBytes / 2;
    include(this.#empty, buffer, buffer.bytes === 0 && !buffer.isPaused);
    include(this.#holding, buffer, buffer.holding.size > 0);
    include(this.#large, buffer, buffer.bytes >= this.#shareBytes);
    this.#session.pause(buffer.partition, buffer.isFull || buffer.isPaused);
  }
}

const bytesOf = ({ batch }: FetchedBatch): number => batch.body.length;

function include(set: Set<PartitionBuffer>, buffer: PartitionBuffer, isMember: boolean): void {
  if (isMember) set.add(buffer);
  else set.delete(buffer);
}
