import { Slots } from "../../base/algorithms/slots.ts";
import type { QuireError } from "../../base/errors.ts";
import type { ReadSessionParts } from "../read/read-session.ts";
import type { Serializer } from "../shared/serializers.ts";
import type { StartOffset } from "./claim-partitions.ts";
import type { ResolvedConsumeOptions } from "./consume-options.ts";
import type { HandlerRunner } from "./handler-runner.ts";
import type { PartitionCommits } from "./partition-commits.ts";
import { PartitionProcessor } from "./partition-processor.ts";
import { PartitionedReader } from "./partitioned-reader.ts";
import type { TransactionalCommits } from "./transactional-commits.ts";

export interface PartitionProcessorsParts extends ReadSessionParts {
  /** Undefined unless the consumer is transactional. */
  readonly transactional: TransactionalCommits | undefined;
}

interface PartitionName {
  readonly topic: string;
  readonly partition: number;
}

const keyOf = ({ topic, partition }: PartitionName): string => `${topic}/${partition}`;

/**
 * Starts the partition processors of one consumer and remembers which partitions are paused. All processors share the
 * limit `concurrency`. The processors of one topic share a reader.
 */
export class PartitionProcessors {
  readonly #options: ResolvedConsumeOptions;
  readonly #parts: PartitionProcessorsParts;
  readonly #serializer: Serializer<unknown>;
  readonly #runner: HandlerRunner<unknown>;
  readonly #onReadFailure: (topic: string, error: QuireError) => void;
  readonly #slots: Slots;
  /** Keyed by topic. */
  readonly #readers = new Map<string, PartitionedReader>();
  #isPaused = false;
  readonly #pausedPartitions = new Set<string>();

  constructor(
    options: ResolvedConsumeOptions,
    parts: PartitionProcessorsParts,
    serializer: Serializer<unknown>,
    runner: HandlerRunner<unknown>,
    onReadFailure: (topic: string, error: QuireError) => void,
  ) {
    this.#options = options;
    this.#parts = parts;
    this.#serializer = serializer;
    this.#runner = runner;
    this.#onReadFailure = onReadFailure;
    this.#slots = new Slots(options.concurrency);
  }

  /** @param onFailure called with an error that must end the consumer */
  start(
    commits: PartitionCommits,
    start: StartOffset,
    onFailure: (error: unknown) => void,
  ): PartitionProcessor<unknown> {
    const { owned } = commits;
    const { ports, options, transactional } = this.#parts;
    const reader = this.#reader(owned.topic);
    const isPaused = this.isPaused(owned);
    const position = start.position.position === "offset" ? start.position.offset : -1;
    const processor = new PartitionProcessor<unknown>(
      {
        options: this.#options,
        ports,
        logger: options.logger,
        serializer: this.#serializer,
        runner: this.#runner,
        slots: this.#slots,
        reader,
        commits,
        transactional,
      },
      isPaused,
      position,
      start.highWatermark,
    );
    processor.run().catch(onFailure);
    reader.add(owned.partition, start.position, isPaused, processor.onChange);
    return processor;
  }

  /** Stops reading a partition. Closes the reader of the topic if no other partition uses it. */
  stopReading({ topic, partition }: PartitionName): void {
    const reader = this.#readers.get(topic);
    reader?.remove(partition);
    if (reader?.isEmpty !== true) return;
    reader.close();
    this.#readers.delete(topic);
  }

  isPaused(partition: PartitionName): boolean {
    return this.#isPaused || this.#pausedPartitions.has(keyOf(partition));
  }

  /**
   * Marks the given partitions as paused or resumed. If `partitions` is undefined, marks all partitions, including
   * those that are assigned later.
   */
  setPaused(partitions: readonly PartitionName[] | undefined, isPaused: boolean): void {
    if (partitions === undefined) {
      this.#isPaused = isPaused;
      if (!isPaused) this.#pausedPartitions.clear();
    }
    for (const partition of partitions ?? []) {
      if (isPaused) this.#pausedPartitions.add(keyOf(partition));
      else this.#pausedPartitions.delete(keyOf(partition));
    }
  }

  close(): void {
    for (const reader of this.#readers.values()) reader.close();
  }

  #reader(topic: string): PartitionedReader {
    const known = this.#readers.get(topic);
    if (known !== undefined) return known;
    const { from: outOfRange, isUncommitted: uncommitted, filter } = this.#options;
    const reader = new PartitionedReader({ ...this.#parts, topic, outOfRange, uncommitted, filter }, (error) =>
      this.#onReadFailure(topic, error),
    );
    this.#readers.set(topic, reader);
    return reader;
  }
}
