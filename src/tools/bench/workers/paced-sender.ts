import { machineMonotonicMs } from "../../../base/system-ports.ts";
import type { Topic } from "../../../client/index.ts";
import type { RecordValues } from "./record-values.ts";
import type { DueRecords, SendSchedule } from "./send-schedule.ts";
import type { WorkerCounters } from "./worker-counters.ts";

/**
 * The highest rate, in records per second, at which a process times every record. At a higher rate, it times only some
 * of them.
 */
const SAMPLES_PER_SECOND = 20_000;

export interface PacedRecords {
  /**
   * The source of values. Each sender needs its own, because the memory of values is reused: a value may wait for room
   * in the client's buffer while other senders create theirs.
   */
  readonly values: RecordValues;
  readonly nextKey: () => Buffer | undefined;
  /** The size of a record's key and value. */
  readonly bytes: number;
  /** Records per second of all senders in this process. */
  readonly rate: number;
}

/** Selects every nth record as a sample, where n is `every`. */
class Sampler {
  readonly #every: number;
  #passed = 0;

  constructor(every: number) {
    this.#every = every;
  }

  /** Counts `records` further records, and returns the number of samples among them. */
  take(records: number): number {
    this.#passed += records;
    const samples = Math.floor(this.#passed / this.#every);
    this.#passed -= samples * this.#every;
    return samples;
  }
}

/**
 * Sends records at a fixed rate. Records that are due at the same time are sent and counted together. With a promise
 * and a new value for each record, the benchmark itself would take most of the producer's CPU time, and would need more
 * memory the further it fell behind.
 */
export class PacedSender {
  readonly #topic: Topic<Uint8Array>;
  readonly #schedule: SendSchedule;
  readonly #records: PacedRecords;
  readonly #counters: WorkerCounters;
  readonly #stamped: Sampler;
  readonly #timed: Sampler;
  /**
   * Whether `sendAll` has not taken all values yet, usually because the client's buffer is full. Records that become
   * due in the meantime are sent later.
   */
  #isBlocked = false;

  constructor(topic: Topic<Uint8Array>, schedule: SendSchedule, records: PacedRecords, counters: WorkerCounters) {
    this.#topic = topic;
    this.#schedule = schedule;
    this.#records = records;
    this.#counters = counters;
    const every = Math.max(1, Math.ceil(records.rate / SAMPLES_PER_SECOND));
    this.#stamped = new Sampler(every);
    this.#timed = new Sampler(every);
  }

  /**
   * Sends the records that are due. The latency of a late record counts from the time at which it was due, so the
   * figures contain the full length of a stall (no coordinated omission). The returned promises resolve when the
   * records are acknowledged or have failed. They never reject.
   */
  sendDue(nowMs: number): Promise<void>[] {
    const sending: Promise<void>[] = [];
    if (this.#isBlocked) return sending;
    for (const due of this.#schedule.takeDue(nowMs)) {
      sending.push(this.#send(due));
      if (this.#isBlocked) break;
    }
    return sending;
  }

  async #send({ atMs, records }: DueRecords): Promise<void> {
    let acknowledged = 0;
    const onProgress = (total: number, partition: number): void => {
      const nowMs = machineMonotonicMs();
      this.#counters.add(total - acknowledged, (total - acknowledged) * this.#records.bytes);
      this.#counters.acknowledged(partition, nowMs);
      this.#counters.addLatency(atMs, nowMs, this.#timed.take(total - acknowledged));
      acknowledged = total;
    };
    try {
      await this.#topic.sendAll(this.#values(atMs, records), { key: this.#records.nextKey, onProgress });
    } catch (thrown) {
      this.#counters.addFailure(thrown, records - acknowledged);
    }
  }

  /**
   * Yields the values of records that are due. While the client's buffer is full, the client takes no further values,
   * and `#isBlocked` stays true.
   */
  *#values(atMs: number, records: number): Generator<Uint8Array> {
    this.#isBlocked = true;
    try {
      for (let at = 0; at < records; at++) yield this.#records.values.next(this.#stamped.take(1) === 1 ? atMs : 0);
    } finally {
      this.#isBlocked = false;
    }
  }
}
