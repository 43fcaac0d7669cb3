import type { QuireError, Reason } from "../../base/errors.ts";
import type { Filter } from "../../base/filters/filter.ts";
import type { Growth } from "../../base/topics/growth.ts";
import type { PositionMessage } from "../../wire/messages/messages.ts";
import type { FetchedBatch } from "../read/partition-subscription.ts";
import { ReadSession, type ReadSessionParts } from "../read/read-session.ts";
import { PartitionBuffer, PartitionBuffers } from "./partition-buffers.ts";

interface ReadPartition {
  readonly buffer: PartitionBuffer;
  readonly onChange: () => void;
  /**
   * The offset at which reading last continued after the requested offset was out of range; -1 if no offset was out of
   * range.
   */
  skippedTo: number;
}

export interface PartitionedReaderParts extends ReadSessionParts {
  readonly topic: string;
  readonly outOfRange: "earliest" | "latest";
  readonly uncommitted: boolean;
  readonly filter?: Filter | undefined;
}

/**
 * Reads several partitions of one topic into separate buffers, so that a slow handler delays only its own partition.
 */
export class PartitionedReader {
  readonly #session: ReadSession;
  readonly #buffers: PartitionBuffers;
  readonly #growths: () => readonly Growth[] | undefined;
  readonly #onFailure: (error: QuireError) => void;
  /** Keyed by partition number. */
  readonly #partitions = new Map<number, ReadPartition>();
  readonly #reportedReasons = new Set<Reason>();

  /** @param onFailure called with errors that no retry can resolve, once for each reason */
  constructor(
    { topic, outOfRange, uncommitted, filter, options, ports, metadata, connections }: PartitionedReaderParts,
    onFailure: (error: QuireError) => void,
  ) {
    this.#onFailure = onFailure;
    this.#growths = () => metadata.cache.topic(topic)?.growths;
    const plan = {
      topic,
      startPositions: new Map<number, PositionMessage>(),
      endOffsets: new Map<number, number>(),
      includesNewPartitions: false,
      outOfRange,
      uncommitted,
      filter,
      isInGroup: true,
      bytesMaxOf: (partition: number) => this.#buffers.roomBeside(this.#partitions.get(partition)?.buffer.bytes ?? 0),
      isBuffered: (batch: FetchedBatch) => {
        const waiting = this.#partitions.get(batch.partition)?.buffer.waiting;
        return waiting?.at(waiting.size - 1) === batch;
      },
      onSkip: (partition: number, offset: number) => this.#skipped(partition, offset),
      onFailure: (error: QuireError) => this.#failed(error),
    };
    this.#session = new ReadSession(plan, { options, ports, metadata, connections }, () => this.#distribute());
    this.#buffers = new PartitionBuffers(this.#session, options.readAheadBytes);
  }

  get isEmpty(): boolean {
    return this.#partitions.size === 0;
  }

  /** Starts to read a partition. @param onChange called when `peek` or `skippedTo` may return a new value */
  add(partition: number, position: PositionMessage, isPaused: boolean, onChange: () => void): void {
    this.remove(partition);
    this.#partitions.set(partition, { buffer: new PartitionBuffer(partition), onChange, skippedTo: -1 });
    this.#session.add(partition, position);
    this.pause(partition, isPaused);
  }

  remove(partition: number): void {
    const read = this.#partitions.get(partition);
    if (read === undefined) return;
    this.#session.remove(partition);
    this.#partitions.delete(partition);
    this.#buffers.remove(read.buffer);
    this.#makeRoom();
  }

  pause(partition: number, isPaused: boolean): void {
    const read = this.#partitions.get(partition);
    if (read === undefined) return;
    this.#buffers.setPaused(read.buffer, isPaused);
    this.#makeRoom();
  }

  peek(partition: number): FetchedBatch | undefined {
    return this.#partitions.get(partition)?.buffer.waiting.at(0);
  }

  /**
   * Removes and returns the oldest batch of a partition. Call `release` after the batch is handled, before the next
   * `shift`.
   */
  shift(partition: number): FetchedBatch | undefined {
    return this.#partitions.get(partition)?.buffer.take();
  }

  /**
   * Returns the offset at which reading last continued after the requested offset was out of range, usually because its
   * record was deleted; -1 if no offset was out of range. The buffer can contain batches from before and after the
   * returned offset.
   */
  skippedTo(partition: number): number {
    return this.#partitions.get(partition)?.skippedTo ?? -1;
  }

  /** Whether a partition is known to have a fence after `offset`, or is about to get one. */
  hasFenceAfter(partition: number, offset: number): boolean {
    return (
      this.#growths()?.some(({ fences }) => fences[partition] === null || (fences[partition] ?? 0) > offset) === true
    );
  }

  /**
   * Releases a batch that was handled, so that the broker can send more. Has no effect if its partition was removed
   * meanwhile.
   */
  release(batch: FetchedBatch): void {
    const read = this.#partitions.get(batch.partition);
    if (read?.buffer.handling !== batch) return;
    this.#buffers.handled(read.buffer, batch);
    this.#makeRoom();
  }

  close(): void {
    this.#session.close();
    for (const { buffer } of this.#partitions.values()) this.#buffers.remove(buffer);
    this.#partitions.clear();
  }

  #distribute(): void {
    for (let batch = this.#session.shift(); batch !== undefined; batch = this.#session.shift()) {
      const read = this.#partitions.get(batch.partition);
      if (read === undefined) this.#session.release(batch);
      else this.#buffers.push(read.buffer, batch);
      read?.onChange();
    }
    this.#makeRoom();
  }

  /**
   * The first error is not enough, because the reader can outlast a deleted topic and read a new one of the same name.
   */
  #failed(error: QuireError): void {
    if (this.#reportedReasons.has(error.reason)) return;
    this.#reportedReasons.add(error.reason);
    this.#onFailure(error);
  }

  /** A batch that is still in the session would follow a gap if its predecessors were dropped. */
  #makeRoom(): void {
    if (this.#session.first === undefined) this.#buffers.makeRoom();
  }

  #skipped(partition: number, offset: number): void {
    const read = this.#partitions.get(partition);
    if (read === undefined) return;
    read.skippedTo = offset;
    read.onChange();
  }
}
