import type { QuireError } from "../../base/errors.js";
import { Fifo } from "../../base/fifo.js";
import type { PositionMessage } from "../../wire/messages.js";
import type { FetchedBatch } from "../read/partition-subscription.js";
import { ReadSession, type ReadSessionParts } from "../read/read-session.js";

/** If the consumer has several partitions of a topic, a partition is paused when its unhandled batches reach this fraction of `readAheadBytes`. */
const PARTITION_PART = 1 / 4;
/** The maximum total size of batches whose flow-control credit was returned before they were handled, as a multiple of `readAheadBytes`. */
const RELEASED_WINDOWS_MAX = 4;

/** A batch that waits for the handler of its partition. */
export interface BufferedBatch extends FetchedBatch {
  /** Whether the flow-control credit of the batch was returned before the batch was handled. */
  isReleased: boolean;
}

interface PartitionBuffer {
  readonly partition: number;
  readonly onChange: () => void;
  readonly batches: Fifo<BufferedBatch>;
  bytes: number;
  isFull: boolean;
  isPaused: boolean;
  /** The offset at which reading last continued after the requested offset was out of range; -1 if no offset was out of range. */
  skippedTo: number;
}

export interface PartitionedReaderParts extends ReadSessionParts {
  readonly topic: string;
  readonly outOfRange: "earliest" | "latest";
  readonly uncommitted: boolean;
}

/**
 * Reads several partitions of one topic into separate buffers, so that a slow handler delays only its own partition. When a buffer is full, its partition is
 * paused. The flow-control credit of its batches is then returned before they are handled, so that the broker can send batches of other partitions. The total
 * size of such batches is limited. At the limit, a slow handler can delay the other partitions of the topic that the same broker leads.
 */
export class PartitionedReader {
  readonly #session: ReadSession;
  readonly #windowBytes: number;
  readonly #onFailure: (error: QuireError) => void;
  /** Keyed by partition number. */
  readonly #buffers = new Map<number, PartitionBuffer>();
  /** The total size in bytes of the batches whose flow-control credit was returned before they were handled. */
  #releasedBytes = 0;
  #hasFailed = false;

  /** @param onFailure called at most once, with the first error that no retry can resolve */
  constructor({ topic, outOfRange, uncommitted, options, ports, metadata, connections }: PartitionedReaderParts, onFailure: (error: QuireError) => void) {
    this.#windowBytes = options.readAheadBytes;
    this.#onFailure = onFailure;
    const plan = {
      topic,
      startPositions: new Map<number, PositionMessage>(),
      endOffsets: new Map<number, number>(),
      includesNewPartitions: false,
      outOfRange,
      uncommitted,
      onSkip: (partition: number, offset: number) => this.#skipped(partition, offset),
    };
    this.#session = new ReadSession(plan, { options, ports, metadata, connections }, () => this.#distribute());
  }

  get isEmpty(): boolean {
    return this.#buffers.size === 0;
  }

  /** Starts to read a partition. @param onChange called when `peek` or `skippedTo` may return a new value */
  add(partition: number, position: PositionMessage, isPaused: boolean, onChange: () => void): void {
    this.#buffers.set(partition, { partition, onChange, batches: new Fifo(), bytes: 0, isFull: false, isPaused, skippedTo: -1 });
    // A partition that was alone may hold all the credit, and then gets no further batch that would mark it as full.
    if (this.#buffers.size === 2) for (const buffer of this.#buffers.values()) this.#checkFull(buffer);
    this.#session.add(partition, position);
    if (isPaused) this.#session.pause(partition, true);
  }

  remove(partition: number): void {
    const buffer = this.#buffers.get(partition);
    if (buffer === undefined) return;
    this.#session.remove(partition);
    this.#buffers.delete(partition);
    for (let batch = buffer.batches.shift(); batch !== undefined; batch = buffer.batches.shift()) this.#release(batch);
  }

  pause(partition: number, isPaused: boolean): void {
    const buffer = this.#buffers.get(partition);
    if (buffer === undefined) return;
    buffer.isPaused = isPaused;
    this.#updatePause(buffer);
  }

  peek(partition: number): BufferedBatch | undefined {
    return this.#buffers.get(partition)?.batches.at(0);
  }

  /** Removes and returns the oldest batch of a partition. Call `release` after the batch is handled. */
  shift(partition: number): BufferedBatch | undefined {
    return this.#buffers.get(partition)?.batches.shift();
  }

  /**
   * Returns the offset at which reading last continued after the requested offset was out of range, usually because its record was deleted; -1 if no offset was
   * out of range. The buffer can contain batches from before and after the returned offset.
   */
  skippedTo(partition: number): number {
    return this.#buffers.get(partition)?.skippedTo ?? -1;
  }

  /** Releases a batch that was handled, so that the broker can send more. */
  release(batch: BufferedBatch): void {
    this.#release(batch);
    const buffer = this.#buffers.get(batch.partition);
    if (buffer === undefined) return;
    buffer.bytes -= batch.batch.body.length;
    if (buffer.isFull && buffer.bytes <= (this.#windowBytes * PARTITION_PART) / 2) buffer.isFull = false;
    this.#updatePause(buffer);
  }

  close(): void {
    this.#buffers.clear();
    this.#session.close();
  }

  #distribute(): void {
    for (let batch = this.#session.shift(); batch !== undefined; batch = this.#session.shift()) {
      const buffer = this.#buffers.get(batch.partition);
      if (buffer === undefined) {
        this.#session.release(batch);
        continue;
      }
      buffer.batches.push({ ...batch, isReleased: false });
      buffer.bytes += batch.batch.body.length;
      this.#checkFull(buffer);
      buffer.onChange();
    }
    const { failure } = this.#session;
    if (failure === undefined || this.#hasFailed) return;
    this.#hasFailed = true;
    this.#onFailure(failure);
  }

  #skipped(partition: number, offset: number): void {
    const buffer = this.#buffers.get(partition);
    if (buffer === undefined) return;
    buffer.skippedTo = offset;
    buffer.onChange();
  }

  /** A single partition cannot delay others, so only the flow-control credit limits its buffer. */
  #checkFull(buffer: PartitionBuffer): void {
    if (this.#buffers.size > 1 && buffer.bytes >= this.#windowBytes * PARTITION_PART) this.#markFull(buffer);
  }

  /** Pauses the partition and returns the flow-control credit of its waiting batches, within the limit `RELEASED_WINDOWS_MAX`. */
  #markFull(buffer: PartitionBuffer): void {
    buffer.isFull = true;
    this.#updatePause(buffer);
    for (let at = 0; at < buffer.batches.size; at++) {
      const batch = buffer.batches.at(at) as BufferedBatch;
      if (batch.isReleased) continue;
      const { length } = batch.batch.body;
      if (this.#releasedBytes + length > RELEASED_WINDOWS_MAX * this.#windowBytes) return;
      batch.isReleased = true;
      this.#releasedBytes += length;
      this.#session.release(batch);
    }
  }

  #updatePause(buffer: PartitionBuffer): void {
    this.#session.pause(buffer.partition, buffer.isFull || buffer.isPaused);
  }

  #release(batch: BufferedBatch): void {
    if (batch.isReleased) this.#releasedBytes -= batch.batch.body.length;
    else this.#session.release(batch);
  }
}
