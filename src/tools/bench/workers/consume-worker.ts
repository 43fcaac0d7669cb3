import { machineMonotonicMs, systemClock } from "../../../base/system-ports.ts";
import { bytes, connect, type Quire, type Reader } from "../../../client/index.ts";
import { stampOf } from "./record-values.ts";
import { WorkerCounters } from "./worker-counters.ts";
import type { ConsumeJob } from "./worker-messages.ts";

/**
 * After `stop`, a consumer checks at this interval whether more records have arrived. If not, it gives up, and the
 * remaining records count as missing.
 */
const SILENCE_MS_MAX = 20_000;

/** Consumes records like a real program: decodes every record and reads its value. */
export class ConsumeWorker {
  readonly counters = new WorkerCounters();
  readonly #quire: Quire;
  readonly #reader: Reader<Uint8Array>;
  readonly #partitions: readonly number[];
  /** The offset after the last received record of each partition. */
  readonly #next = new Map<number, number>();
  /** The end offset of each partition. Undefined until `stop` is called. */
  #ends: ReadonlyMap<number, number> | undefined;

  private constructor(quire: Quire, { topic, partitions, from }: ConsumeJob) {
    this.#quire = quire;
    this.#partitions = partitions;
    this.#reader = quire.topic(topic, { serializer: bytes }).read({ from, partitions, outOfRange: "earliest" });
  }

  /**
   * Connects a consumer. Resolves when its start offsets are fixed. The consumer reads every record that is sent
   * afterwards, even with `from: "latest"`.
   */
  static async open(job: ConsumeJob): Promise<ConsumeWorker> {
    const worker = new ConsumeWorker(await connect(job.connection), job);
    await worker.#reader.started();
    return worker;
  }

  /** Reads records until `stop` ends the consumer. */
  async run(): Promise<void> {
    const startMs = machineMonotonicMs();
    for await (const batch of this.#reader.batches()) {
      let batchBytes = 0;
      const nowMs = machineMonotonicMs();
      for (const record of batch) {
        const value = record.valueBytes;
        if (value === undefined) continue;
        batchBytes += value.length + (record.keyBytes?.length ?? 0);
        const stampMs = stampOf(value);
        // Not every value has a timestamp. A value from before the start of this consumer is not timed, because it had
        // to wait for the consumer.
        if (stampMs >= startMs && stampMs <= nowMs) this.counters.addLatency(stampMs, nowMs);
      }
      this.counters.add(batch.size, batchBytes);
      this.#next.set(batch.partition, batch.to);
      if (this.#isDone) break;
    }
    await this.#quire.close();
  }

  /**
   * Stops the consumer when it has reached the end offset of each of its partitions, or when no more records arrive.
   *
   * @param ends end offsets by partition; may include partitions of other consumers
   */
  stop(ends: Readonly<Record<number, number>>): void {
    this.#ends = new Map(this.#partitions.map((partition) => [partition, ends[partition] ?? 0]));
    if (this.#isDone) return this.#close();
    let before = this.counters.records;
    systemClock.every(SILENCE_MS_MAX, () => {
      if (this.counters.records === before) this.#close();
      before = this.counters.records;
    });
  }

  #close(): void {
    void this.#reader.close();
  }

  get #isDone(): boolean {
    if (this.#ends === undefined) return false;
    for (const [partition, end] of this.#ends) if ((this.#next.get(partition) ?? 0) < end) return false;
    return true;
  }
}
