import { machineMonotonicMs, systemClock } from "../../../base/system-ports.ts";
import { bytes, connect, type Quire, QuireError, type Topic } from "../../../client/index.ts";
import { PacedSender } from "./paced-sender.ts";
import { jsonPool, RecordValues } from "./record-values.ts";
import { SendSchedule } from "./send-schedule.ts";
import { WorkerCounters } from "./worker-counters.ts";
import type { ProduceJob } from "./worker-messages.ts";

/**
 * In a bulk send, about one record in this many bytes is sent separately and timed, but at most every second record.
 */
const BULK_BYTES_PER_SAMPLE = 20_000;
/** The number of records after which a bulk send checks whether it has to stop. */
const STOP_CHECK_RECORDS = 64;
const TICK_MS = 1;

/** Producers that send as fast as possible, with a fixed number of records in flight, or at a fixed rate. */
export class ProduceWorker {
  readonly counters = new WorkerCounters();
  readonly #job: ProduceJob;
  readonly #clients: readonly { readonly quire: Quire; readonly topic: Topic<Uint8Array> }[];
  readonly #events: Buffer | undefined;
  readonly #values: RecordValues;
  readonly #keys: readonly Buffer[];
  readonly #keyBytes: number;
  #keyAt = 0;
  #isStopped = false;
  readonly #inFlight = new Set<Promise<void>>();

  private constructor(job: ProduceJob, clients: readonly Quire[]) {
    this.#job = job;
    this.#clients = clients.map((quire) => ({ quire, topic: quire.topic(job.topic, { serializer: bytes }) }));
    this.#events = job.isJson ? jsonPool(job.recordBytes) : undefined;
    this.#values = new RecordValues(job.recordBytes, this.#events);
    this.#keys = Array.from({ length: job.keys }, (_, at) => Buffer.from(`key-${String(at).padStart(8, "0")}`));
    this.#keyBytes = this.#keys[0]?.length ?? 0;
  }

  static async open(job: ProduceJob): Promise<ProduceWorker> {
    const options = { ...job.connection, ...job.client };
    return new ProduceWorker(job, await Promise.all(Array.from({ length: job.producers }, () => connect(options))));
  }

  /**
   * Sends records until `stop` is called. A bulk send also ends after its first failure. Resolves when all records are
   * acknowledged or have failed.
   */
  async run(): Promise<void> {
    const { rate, inFlight, producers } = this.#job;
    const startMs = machineMonotonicMs();
    await Promise.all(
      this.#clients.map(({ topic }, at) => {
        // Each producer starts a little later than the previous one, so that their records are spread evenly.
        if (rate > 0) return this.#sendAtRate(topic, new SendSchedule(startMs + (at * 1e3) / rate, rate / producers));
        if (inFlight > 0) return Promise.all(Array.from({ length: inFlight }, () => this.#sendOneByOne(topic)));
        return this.#sendInBulk(topic);
      }),
    );
    await Promise.all(this.#inFlight);
    await Promise.all(this.#clients.map(({ quire }) => quire.close()));
  }

  stop(): void {
    this.#isStopped = true;
  }

  #nextKey(): Buffer | undefined {
    this.#keyAt = (this.#keyAt + 1) % Math.max(1, this.#keys.length);
    return this.#keys[this.#keyAt];
  }

  /** The size of a record's key and value. */
  get #recordBytes(): number {
    return this.#job.recordBytes + this.#keyBytes;
  }

  /** Keeps `sending` until it is settled, so that `run` can wait for it. @param sending must not reject */
  #track(sending: Promise<void>): void {
    this.#inFlight.add(sending);
    void sending.then(() => this.#inFlight.delete(sending));
  }

  /** Sends and times one record. Never rejects. */
  async #sendTimed(topic: Topic<Uint8Array>): Promise<void> {
    const startMs = machineMonotonicMs();
    try {
      const value = this.#values.create(startMs);
      const { partition } = await topic.send(value, { key: this.#nextKey() });
      const nowMs = machineMonotonicMs();
      this.counters.add(1, this.#recordBytes);
      this.counters.acknowledged(partition, nowMs);
      this.counters.addLatency(startMs, nowMs);
    } catch (thrown) {
      this.counters.addFailure(thrown);
    }
  }

  async #sendOneByOne(topic: Topic<Uint8Array>): Promise<void> {
    while (!this.#isStopped) await this.#sendTimed(topic);
  }

  async #sendAtRate(topic: Topic<Uint8Array>, schedule: SendSchedule): Promise<void> {
    const { rate, recordBytes } = this.#job;
    const records = {
      values: new RecordValues(recordBytes, this.#events),
      nextKey: () => this.#nextKey(),
      bytes: this.#recordBytes,
      rate,
    };
    const sender = new PacedSender(topic, schedule, records, this.counters);
    await new Promise<void>((resolve) => {
      const timer = systemClock.every(TICK_MS, () => {
        if (!this.#isStopped) for (const sending of sender.sendDue(machineMonotonicMs())) this.#track(sending);
        else {
          timer.cancel();
          resolve();
        }
      });
    });
  }

  async #sendInBulk(topic: Topic<Uint8Array>): Promise<void> {
    const recordBytes = this.#recordBytes;
    let acknowledged = 0;
    const onProgress = (total: number): void => {
      this.counters.add(total - acknowledged, (total - acknowledged) * recordBytes);
      acknowledged = total;
    };
    const key = this.#keys.length === 0 ? {} : { key: () => this.#nextKey() };
    await topic.sendAll(this.#bulkValues(topic), { ...key, onProgress }).catch((thrown: unknown) => {
      const lost = thrown instanceof QuireError ? Number(thrown.details["notAcknowledged"] ?? 1) : 1;
      this.counters.addFailure(thrown, lost);
    });
  }

  *#bulkValues(topic: Topic<Uint8Array>): Generator<Uint8Array> {
    const sampleEvery = Math.max(2, Math.round(BULK_BYTES_PER_SAMPLE / this.#job.recordBytes));
    for (let at = 1; ; at++) {
      if (at % STOP_CHECK_RECORDS === 0 && this.#isStopped) return;
      if (at % sampleEvery === 0) this.#track(this.#sendTimed(topic));
      else yield this.#values.next();
    }
  }
}
