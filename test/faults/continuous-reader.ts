import { setTimeout as sleep } from "node:timers/promises";
import type { ReceivedRecord, Topic } from "../../src/client/index.ts";
import { type ReadRecord, readRecord } from "./read-record.ts";

const POLL_MS = 20;
/** Enough time for a reader to notice a silent stream, which takes two and a half heartbeats, and to reconnect. */
const CATCH_UP_MS = 20_000;

export interface ReceivedOffset {
  readonly partition: number;
  readonly offset: number;
  readonly number: number;
}

/** Reads a topic from its start through all faults, and remembers the received records. */
export class ContinuousReader {
  /** By partition and offset, the numbers of the received records. */
  readonly #received: number[][];
  readonly #close: () => Promise<void>;
  readonly #reading: Promise<void>;
  readonly #problems: string[] = [];

  constructor(records: AsyncIterable<ReceivedOffset>, partitions: number, close: () => Promise<void>) {
    this.#received = Array.from({ length: partitions }, () => []);
    this.#close = close;
    this.#reading = this.#read(records).catch((error: unknown) => {
      this.#problems.push(`the continuous reader has ended: ${error instanceof Error ? error.message : String(error)}`);
    });
  }

  static of(topic: Topic<Uint8Array>, partitions: number): ContinuousReader {
    const reader = topic.read({ from: "earliest" });
    return ContinuousReader.from(reader, partitions, () => reader.close());
  }

  /** @param reader a reader of all partitions from their start, or the only member of a new consumer group */
  static from(
    reader: AsyncIterable<ReceivedRecord<Uint8Array>>,
    partitions: number,
    close: () => Promise<void>,
  ): ContinuousReader {
    async function* records(): AsyncGenerator<ReceivedOffset> {
      for await (const record of reader) yield { ...readRecord(record), partition: record.partition };
    }
    return new ContinuousReader(records(), partitions, close);
  }

  async stop(): Promise<void> {
    await this.#close();
    await this.#reading;
  }

  /** Waits until the reader has received all of these records, and compares them. Returns each error once. */
  async check(
    partition: number,
    read: readonly Pick<ReadRecord, "offset" | "number">[],
    patience: number,
  ): Promise<string[]> {
    const received = this.#received[partition] ?? [];
    const deadlineMs = performance.now() + CATCH_UP_MS * patience;
    while (received.length < read.length && this.#problems.length === 0 && performance.now() < deadlineMs)
      await sleep(POLL_MS);
    const problems = this.#problems.splice(0);
    if (received.length < read.length)
      problems.push(
        `partition ${partition}: the continuous reader has received ${received.length} of ${read.length} records`,
      );
    const differing = read.find(({ offset, number }) => offset < received.length && received[offset] !== number);
    if (differing === undefined) return problems;
    const { offset, number } = differing;
    return [
      ...problems,
      `partition ${partition}: offset ${offset} has record ${number}, and the continuous reader received record ${received[offset]}`,
    ];
  }

  async #read(records: AsyncIterable<ReceivedOffset>): Promise<void> {
    for await (const { partition, offset, number } of records) {
      const received = this.#received[partition] ?? [];
      if (offset !== received.length)
        this.#problems.push(
          `partition ${partition}: the continuous reader received offset ${offset} instead of ${received.length}`,
        );
      received[offset] = number;
    }
  }
}
